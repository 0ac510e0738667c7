//! Requests that change something: in whose name they go into the log, and what the audit trail tells of them.

use baton_node::audit::Who;
use baton_node::cluster::asker::Asker;
use baton_node::transport::grpc::Caller;
use baton_proto::admin as proto;
use migration::NodeId;
use prost::Message;
use std::net::{Ipv4Addr, SocketAddr};

/// A request that changes something.
pub(crate) trait ChangeRequest {
    /// What the command line calls it.
    const ACTION: &'static str;

    /// Returns the name that it gives; empty if it gives none.
    fn actor(&self) -> &str;

    /// Returns of what it asks that, in the words of the log.
    fn object(&self) -> String;

    /// Returns why, in the words of whoever asks.
    fn reason(&self) -> &str;

    /// Returns whether nothing is to change.
    fn is_dry_run(&self) -> bool;
}

/// A request, and who makes it: whoever's certificate was shown, or else whom the request names.
#[derive(Clone, Debug)]
pub(crate) struct Vouched<T> {
    pub(crate) who: Who,
    pub(crate) request: T,
}

impl<T: ChangeRequest> Vouched<T> {
    pub(crate) fn of(request: tonic::Request<T>) -> Self {
        let caller = request.extensions().get::<Caller>();
        // Requests without one never come through the guard.
        let nowhere = || Who::at(SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)));
        let mut who = caller.map_or_else(nowhere, Who::from);
        let request = request.into_inner();
        if !who.certified {
            request.actor().clone_into(&mut who.actor);
        }
        Self { who, request }
    }

    /// Returns in whose name it is asked of `node`.
    pub(crate) fn asker(&self, node: NodeId) -> Asker {
        Asker::of(&self.who, node, self.request.reason())
    }
}

/// What the audit trail tells of a request that was refused before anybody looked at it.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct Asked {
    pub(crate) object: String,
    pub(crate) reason: String,
    pub(crate) is_dry_run: bool,
}

impl Asked {
    fn of<T: ChangeRequest>(request: &T) -> Self {
        let (object, reason) = (request.object(), request.reason().to_owned());
        Self { object, reason, is_dry_run: request.is_dry_run() }
    }
}

macro_rules! change_requests {
    ($($request:ident: $action:literal, |$it:ident| $object:expr, $actor:expr, $reason:expr, $dry_run:expr;)*) => {
    $(
        impl ChangeRequest for proto::$request {
            const ACTION: &'static str = $action;

            fn actor(&self) -> &str {
                let $it = self;
                let _ = $it;
                &$actor
            }

            fn object(&self) -> String {
                let $it = self;
                let _ = $it;
                $object
            }

            fn reason(&self) -> &str {
                let $it = self;
                let _ = $it;
                &$reason
            }

            fn is_dry_run(&self) -> bool {
                let $it = self;
                let _ = $it;
                $dry_run
            }
        }
    )*

        /// Returns what a request to `method` asks for; nothing if the method changes nothing, or is asked for nonsense.
        pub(crate) fn asked(method: &str, message: &[u8]) -> Option<Asked> {
            $(if stringify!($request).strip_suffix("Request") == Some(method) {
                return proto::$request::decode(message).ok().as_ref().map(Asked::of);
            })*
            None
        }
    };
}

change_requests! {
    CordonNodeRequest: "node cordon", |it| node(it.node), it.actor, it.reason, it.dry_run;
    UncordonNodeRequest: "node uncordon", |it| node(it.node), it.actor, it.reason, it.dry_run;
    DrainNodeRequest: "node drain", |it| node(it.node), it.actor, it.reason, it.dry_run;
    AddNodeRequest: "node add", |it| newcomer(it), it.actor, it.reason, it.dry_run;
    RemoveNodeRequest: "node remove", |it| node(it.node), it.actor, it.reason, it.dry_run;
    SetLogLevelRequest: "node log-level", |it| node(it.node), it.actor, it.reason, it.dry_run;
    LabelSwitchRequest: "switch label", |it| switch(&it.dpid), it.actor, it.reason, it.dry_run;
    PinSwitchRequest: "switch pin", |it| switch(&it.dpid), it.actor, it.reason, it.dry_run;
    ForgetSwitchRequest: "switch forget", |it| switch(&it.dpid), it.actor, it.reason, it.dry_run;
    DeclareRequest: "declare", |it| switch(&it.dpid), it.actor, it.reason, it.dry_run;
    ConnectHostsRequest: "connect", |it| format!("{} connections", it.changes.len()), it.actor, it.reason, it.dry_run;
    RemoveFlowsRequest: "flow remove", |it| switch(&it.dpid), it.actor, it.reason, it.dry_run;
    MigrateRequest: "migrate", |it| switch(&it.dpid), it.actor, it.reason, it.dry_run;
    MigrateGroupRequest: "migrate group", |it| format!("{} switches", it.moves.len()), it.actor, it.reason, it.dry_run;
    SetPlacementRequest: "placement", |it| String::new(), it.actor, it.reason, it.dry_run;
    BalanceRequest: "balance", |it| format!("{} moves", it.moves), it.actor, it.reason, it.dry_run;
    CancelMigrationRequest: "migration cancel", |it| format!("migration {}", it.id), it.actor, it.reason, it.dry_run;
    SaveSnapshotRequest: "snapshot save", |it| String::new(), it.actor, it.reason, false;
}

fn node(id: u64) -> String {
    format!("node {id}")
}

fn switch(dpid: &str) -> String {
    format!("switch {dpid}")
}

fn newcomer(request: &proto::AddNodeRequest) -> String {
    let proto::AddNodeRequest { node, address, replaces, .. } = request;
    let instead = replaces.map(|replaced| format!(" instead of node {replaced}"));
    format!("node {node} at {address}{}", instead.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_pki::tls::{Identity, Role};

    #[test]
    fn a_certificate_overrules_the_name_in_the_request() {
        let asked_by = |identity: Option<Identity>| {
            let wish = proto::DrainNodeRequest {
                actor: "bob".to_owned(),
                reason: "new disk".to_owned(),
                ..Default::default()
            };
            let mut request = tonic::Request::new(wish);
            let address = "10.0.0.9:4711".parse().expect("an address");
            request.extensions_mut().insert(Caller { address, identity });
            let Asker { actor, reason, origin, .. } = Vouched::of(request).asker(NodeId(2));
            let origin = origin.expect("somebody outside asks");
            assert_eq!((origin.node, origin.address.as_str()), (NodeId(2), "10.0.0.9:4711"));
            assert_eq!(reason, "new disk");
            (actor, origin.certified)
        };
        let ann = Identity::Person { name: "ann".to_owned(), role: Role::Operator, tenant: None };
        assert_eq!(asked_by(Some(ann)), ("ann".to_owned(), true));
        assert_eq!(asked_by(None), ("bob".to_owned(), false));
    }

    #[test]
    fn a_request_is_read_by_the_name_of_its_method() {
        let wish = proto::RemoveNodeRequest {
            node: 2,
            reason: "sold".to_owned(),
            dry_run: true,
            ..Default::default()
        };
        let (object, reason) = ("node 2".to_owned(), "sold".to_owned());
        let expected = Asked { object, reason, is_dry_run: true };
        assert_eq!(asked("RemoveNode", &wish.encode_to_vec()), Some(expected));
        assert_eq!(asked("RemoveNode", b"nonsense"), None);
        assert_eq!(asked("ListNodes", &[]), None);
    }
}
