//! The guest that decides for all switches. A key in the state of applications names its node.

use super::{AppWrite, Level, Op, Ownership};
use migration::NodeId;

/// The node whose guest decides for all switches.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Decider {
    /// The node.
    pub node: NodeId,
    /// The key's revision. Owners refuse the writes of any other term.
    pub term: u64,
}

impl Decider {
    /// The application whose state has the key, and the guest's REST calls.
    pub const APP: &str = "baton-guest";
    const KEY: &str = "decider";

    /// Returns the command that names a node, or none, unless `before` has been replaced.
    pub fn replace(before: Option<Self>, node: Option<NodeId>) -> Op {
        let write = AppWrite {
            app: Self::APP.to_owned(),
            key: Self::KEY.to_owned(),
            value: node.map(|it| it.to_string()),
            expects: Some(before.map_or(0, |it| it.term)),
        };
        Op::SetApp { write, reason: "the deciding guest".to_owned() }
    }
}

impl Ownership {
    /// Returns whose guest decides for all switches, if one does.
    pub fn decider(&self) -> Option<Decider> {
        let item = self.apps().get(Decider::APP)?.get(Decider::KEY)?;
        // An operator may have set anything. No node has the number 0, so another one takes over.
        let node = NodeId(item.value.parse().unwrap_or(0));
        (self.level() >= Level::FIFTH).then_some(Decider { node, term: item.revision })
    }
}
