//! Parses a long list of rules on another thread, so that the session goes on serving.

use crate::dependencies::Dependencies;
use consensus::Tasks;
use migration::Token;
use network::Policy;
use network::declared::Target;
use openflow::Dpid;
use platform::spawn_blocking;
use std::sync::Arc;
use tokio::sync::Mutex;

/// What a session has asked another thread to parse.
#[derive(Debug, Default)]
pub(crate) struct Preparation {
    /// The switch's token at the last call.
    token: Option<Token>,
    /// The revision of the policy that another thread prepares.
    preparing: Option<u64>,
}

/// Rules that a session parses by itself.
const FEW_RULES: usize = 100;
/// Most switches share their list, so one thread at a time is enough.
static PREPARING: Mutex<()> = Mutex::const_new(());

impl Preparation {
    /// Returns whether the session keeps its `last` target, because the rules of `policy` are still being parsed.
    ///
    /// A new token ends that wait: the former owner may have installed the list already.
    pub(crate) fn is_awaited(
        &mut self,
        last: &Target,
        policy: &Arc<Policy>,
        dpid: Dpid,
        token: Option<Token>,
        node: &Dependencies,
    ) -> bool {
        let is_same_term = std::mem::replace(&mut self.token, token) == token && token.is_some();
        let is_known = policy.revision == last.setup.policy.revision;
        if !is_same_term || is_known || policy.unprepared(dpid) <= FEW_RULES {
            return false;
        }
        if self.preparing.replace(policy.revision) != Some(policy.revision) {
            let (policy, registry) = (Arc::clone(policy), Arc::clone(&node.registry));
            node.log.spawn("parsing of rules", async move {
                let _turn = PREPARING.lock().await;
                Tasks::join(spawn_blocking(move || policy.prepare(dpid))).await;
                registry.nudge(dpid);
            });
        }
        true
    }
}
