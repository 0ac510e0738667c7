//! Requests that change something: their caller, and their description in the audit trail.

use baton_log::audit::Principal;
use baton_node::cluster::proposal::Requester;
use baton_proto::admin as proto;
use baton_transport::grpc::Caller;
use migration::NodeId;
use prost::Message;
use std::net::{Ipv4Addr, SocketAddr};

/// A request that changes something.
pub(crate) trait ChangeRequest {
    /// What the command line calls it.
    const ACTION: &'static str;

    /// Returns the caller's claimed name, which may be empty.
    fn actor(&self) -> &str;

    /// Returns its target, as the log names it.
    fn object(&self) -> String;

    /// Returns the caller's reason.
    fn reason(&self) -> &str;

    /// Returns whether nothing is to change.
    fn is_dry_run(&self) -> bool;
}

/// A request and its caller. The name comes from the certificate, or else from the request.
#[derive(Clone, Debug)]
pub(crate) struct Attributed<T> {
    pub(crate) who: Principal,
    pub(crate) request: T,
}

impl<T: ChangeRequest> Attributed<T> {
    pub(crate) fn of(request: tonic::Request<T>) -> Self {
        let caller = request.extensions().get::<Caller>();
        // The guard refuses requests without a caller.
        let unknown = || Principal::at(SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)));
        let mut who = caller.map_or_else(unknown, Principal::from);
        let request = request.into_inner();
        if !who.certified {
            request.actor().clone_into(&mut who.actor);
        }
        Self { who, request }
    }

    /// Returns the caller and the reason, as received by `node`.
    pub(crate) fn requester(&self, node: NodeId) -> Requester {
        Requester::of(&self.who, node, self.request.reason())
    }
}

/// The audit trail's description of a request that failed authorization.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct Summary {
    pub(crate) object: String,
    pub(crate) reason: String,
    pub(crate) is_dry_run: bool,
}

impl Summary {
    fn of<T: ChangeRequest>(request: &T) -> Self {
        let (object, reason) = (request.object(), request.reason().to_owned());
        Self { object, reason, is_dry_run: request.is_dry_run() }
    }
}

macro_rules! change_requests {
    ($($request:ident: $action:literal, |$it:ident| $object:expr, $dry_run:expr;)*) => {
    $(
        impl ChangeRequest for proto::$request {
            const ACTION: &'static str = $action;

            fn actor(&self) -> &str {
                &self.actor
            }

            fn object(&self) -> String {
                let $it = self;
                let _ = $it;
                $object
            }

            fn reason(&self) -> &str {
                &self.reason
            }

            fn is_dry_run(&self) -> bool {
                let $it = self;
                let _ = $it;
                $dry_run
            }
        }
    )*

        /// Summarizes an encoded request, unless it is malformed or `method` changes nothing.
        pub(crate) fn summarize(method: &str, message: &[u8]) -> Option<Summary> {
            $(if stringify!($request).strip_suffix("Request") == Some(method) {
                return proto::$request::decode(message).ok().as_ref().map(Summary::of);
            })*
            None
        }
    };
}

change_requests! {
    CordonNodeRequest: "node cordon", |it| node(it.node), it.dry_run;
    UncordonNodeRequest: "node uncordon", |it| node(it.node), it.dry_run;
    DrainNodeRequest: "node drain", |it| node(it.node), it.dry_run;
    AddNodeRequest: "node add", |it| newcomer(it), it.dry_run;
    LeadNodeRequest: "node lead", |it| node(it.node), it.dry_run;
    RemoveNodeRequest: "node remove", |it| node(it.node), it.dry_run;
    SetLogLevelRequest: "node log-level", |it| node(it.node), it.dry_run;
    ChangeSettingsRequest: "set", |it| it.dpid.as_deref().map(switch).unwrap_or_default(), it.dry_run;
    SetAppStateRequest: "app set", |it| format!("{} {}", it.app, it.key), it.dry_run;
    ReloadAppRequest: "app reload", |it| format!("{} at node {}", it.app, it.node), it.dry_run;
    LabelSwitchRequest: "switch label", |it| switch(&it.dpid), it.dry_run;
    PinSwitchRequest: "switch pin", |it| switch(&it.dpid), it.dry_run;
    ForgetSwitchRequest: "switch forget", |it| switch(&it.dpid), it.dry_run;
    ApplyRequest: "apply", |it| String::new(), it.dry_run;
    DeclareRequest: "declare", |it| switch(&it.dpid), it.dry_run;
    ConnectHostsRequest: "connect", |it| format!("{} connections", it.changes.len()), it.dry_run;
    SetPolicyRequest: "policy", |it| String::new(), it.dry_run;
    ForgetLinkRequest: "link forget", |it| format!("port {} of {}", it.port, switch(&it.dpid)), it.dry_run;
    ForgetHostRequest: "host forget", |it| format!("host {}", it.host), it.dry_run;
    RemoveFlowsRequest: "flow remove", |it| switch(&it.dpid), it.dry_run;
    MigrateRequest: "migrate", |it| switch(&it.dpid), it.dry_run;
    MigrateGroupRequest: "migrate group", |it| format!("{} switches", it.moves.len()), it.dry_run;
    SetPlacementRequest: "placement", |it| String::new(), it.dry_run;
    BalanceRequest: "balance", |it| format!("{} moves", it.moves), it.dry_run;
    CancelMigrationRequest: "migration cancel", |it| format!("migration {}", it.id), it.dry_run;
    SaveSnapshotRequest: "snapshot save", |it| String::new(), false;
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
        let caller_of = |identity: Option<Identity>| {
            let message = proto::DrainNodeRequest {
                actor: "bob".to_owned(),
                reason: "new disk".to_owned(),
                ..Default::default()
            };
            let mut request = tonic::Request::new(message);
            let address = "10.0.0.9:4711".parse().expect("an address");
            request.extensions_mut().insert(Caller { address, identity });
            let Requester { actor, reason, origin, .. } =
                Attributed::of(request).requester(NodeId(2));
            let origin = origin.expect("somebody outside asks");
            assert_eq!((origin.node, origin.address.as_str()), (NodeId(2), "10.0.0.9:4711"));
            assert_eq!(reason, "new disk");
            (actor, origin.certified)
        };
        let ann = Identity::Person { name: "ann".to_owned(), role: Role::Operator, tenant: None };
        assert_eq!(caller_of(Some(ann)), ("ann".to_owned(), true));
        assert_eq!(caller_of(None), ("bob".to_owned(), false));
    }

    #[test]
    fn a_request_is_read_by_the_name_of_its_method() {
        let message = proto::RemoveNodeRequest {
            node: 2,
            reason: "sold".to_owned(),
            dry_run: true,
            ..Default::default()
        };
        let (object, reason) = ("node 2".to_owned(), "sold".to_owned());
        let expected = Summary { object, reason, is_dry_run: true };
        assert_eq!(summarize("RemoveNode", &message.encode_to_vec()), Some(expected));
        assert_eq!(summarize("RemoveNode", b"nonsense"), None);
        assert_eq!(summarize("ListNodes", &[]), None);
    }
}
