//! Asks the owners of switches for the states of declared objects.

use super::query::{Peer, connect, peer_of};
use baton_proto::peer::{DeclaredRequest, DeclaredStates};
use baton_registry::{Registry, own_states};
use baton_transport::security::Security;
use consensus::Consensus;
use futures_util::future::join_all;
use futures_util::stream::{self, BoxStream, StreamExt};
use migration::NodeId;
use openflow::Dpid;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::OnceCell;

/// Switches that are asked at the same time.
const AT_ONCE: usize = 32;
/// Time that the owner of a switch has to report the states of its objects.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The owners, as one node reaches them. It tries to connect to each of them once, so one that is cut off costs one timeout.
pub struct Owners<'a> {
    me: NodeId,
    consensus: &'a Consensus,
    security: &'a Security,
    registry: &'a Registry,
    peers: BTreeMap<NodeId, OnceCell<Option<Peer>>>,
}

impl<'a> Owners<'a> {
    /// Returns the owners for the node `me`. It connects to each at the first question.
    pub fn new(
        me: NodeId,
        consensus: &'a Consensus,
        security: &'a Security,
        registry: &'a Registry,
    ) -> Self {
        let unconnected = |node: &NodeId| (*node, OnceCell::new());
        let peers = consensus.read(|state| state.nodes().keys().map(unconnected).collect());
        Self { me, consensus, security, registry, peers }
    }

    /// Returns the state of each declared object, for each of these switches in turn. A switch whose owner does not answer has none.
    pub fn states<'b>(
        &'b self,
        switches: Vec<Dpid>,
        asked: impl Fn(Dpid) -> DeclaredRequest + Send + 'b,
    ) -> BoxStream<'b, Option<DeclaredStates>> {
        // No question is open while the caller takes its time over an answer.
        let ask_all =
            move |some: Vec<Dpid>| join_all(some.into_iter().map(|it| self.ask(it, asked(it))));
        stream::iter(switches).chunks(AT_ONCE).then(ask_all).flat_map(stream::iter).boxed()
    }

    /// Asks the owner of one switch.
    pub async fn ask(&self, dpid: Dpid, mut asked: DeclaredRequest) -> Option<DeclaredStates> {
        asked.dpid = dpid.to_string();
        let owner = self.consensus.read(|state| peer_of(state, state.owner_of(dpid)?))?;
        if owner.0 == self.me {
            return own_states(self.registry, dpid, asked).await.ok();
        }
        let connecting = || async { connect(self.security, &owner, TIMEOUT).await.ok() };
        let mut peer = self.peers.get(&owner.0)?.get_or_init(connecting).await.clone()?;
        Some(peer.show_declared(asked).await.ok()?.into_inner())
    }
}
