//! Who may ask what of the admin port, and in whose name it goes into the log.
//!
//! In TLS both are what the certificate says. In plain text everybody may do everything, under the name that they give.

use crate::log_target;
use crate::operations::{Asked, asked};
use crate::tenancy::OF_TENANTS;
use baton_node::audit::{Audit, Who};
use baton_node::transport::grpc::Caller;
use baton_pki::tls::{Identity, Role};
use baton_proto::MAX_REQUEST;
use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::codegen::{Body as _, BoxFuture, Service};
use tonic::server::NamedService;

/// Lets a request through to a service if whoever asks has the role for it, and tells the audit trail if not.
#[derive(Clone, Debug)]
pub(crate) struct Guard<S> {
    pub(super) audit: Audit,
    pub(super) service: S,
}

impl<S> Service<Request<Body>> for Guard<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Response<Body>, Infallible>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.service.poll_ready(cx)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let method = request.uri().path().rsplit('/').next().unwrap_or_default();
        let caller = request.extensions().get();
        match check(caller, method) {
            Ok(()) => Box::pin(self.service.call(request)),
            Err(status) => {
                let (who, method) = (caller.map(Who::from), method.to_owned());
                let audit = self.audit.clone();
                Box::pin(async move {
                    if let Some(who) = who {
                        let asked = read(&method, request.into_body()).await;
                        refuse(&audit, &who, &method, asked, &status);
                    }
                    Ok(status.into_http())
                })
            }
        }
    }
}

impl<S: NamedService> NamedService for Guard<S> {
    const NAME: &'static str = S::NAME;
}

/// Reads what is asked for, if all of it comes soon: who is refused shall not keep us.
async fn read(method: &str, mut body: Body) -> Asked {
    let mut bytes = Vec::new();
    let all = async {
        while let Some(Ok(frame)) = poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)).await {
            bytes.extend_from_slice(frame.data_ref().map_or(&[][..], |data| &data[..]));
            if bytes.len() > MAX_REQUEST {
                return;
            }
        }
    };
    // What has come by then may be enough.
    let _ = timeout(PATIENCE, all).await;
    // A message has a flag and its length before it (gRPC over HTTP/2, Length-Prefixed-Message).
    bytes.get(5..).and_then(|message| asked(method, message)).unwrap_or_default()
}

/// Lets a request to `method` through if whoever asks has the role for it, and tells the audit trail if not.
pub(crate) fn permit(
    audit: &Audit,
    caller: Option<&Caller>,
    method: &str,
    asked: impl FnOnce() -> Asked,
) -> Result<(), Status> {
    check(caller, method).inspect_err(|status| {
        if let Some(who) = caller.map(Who::from) {
            refuse(audit, &who, method, asked(), status);
        }
    })
}

fn refuse(audit: &Audit, who: &Who, method: &str, asked: Asked, status: &Status) {
    let Asked { object, reason, is_dry_run } = asked;
    let (_, action) = known(method);
    let dry_run = if is_dry_run { " --dry-run" } else { "" };
    audit.refused_because(who, &format!("{action}{dry_run}"), object, &reason, status.message());
}

fn check(caller: Option<&Caller>, method: &str) -> Result<(), Status> {
    let nobody = || Status::permission_denied("nothing is known of whoever asks");
    let Caller { address, identity } = caller.ok_or_else(nobody)?;
    let (needed, _) = known(method);
    let why = match identity {
        None => return Ok(()),
        Some(Identity::Person { name, tenant: Some(tenant), .. })
            if !OF_TENANTS.contains(&method) =>
        {
            format!("{name} belongs to tenant {tenant}, and {method} concerns the whole cluster")
        }
        Some(Identity::Person { role, .. }) if *role >= needed => return Ok(()),
        Some(Identity::Person { name, role, .. }) => format!(
            "{name} is {} {role}; {method} needs {} {needed}: ask one, or get a certificate of that role, under another name: \
             baton pki issue person {name}-{needed} --role {needed}",
            article(*role),
            article(needed)
        ),
        Some(other) => format!("{other} is no person, and {method} is for people"),
    };
    tracing::warn!(target: log_target::GUARD, %address, method, %why, "refused a request");
    Err(Status::permission_denied(why))
}

/// Returns what a method needs, and what it is called; one that is not in the table needs all there is.
fn known(method: &str) -> (Role, &'static str) {
    let known = NEEDS.iter().find(|(known, ..)| *known == method);
    known.map_or((Role::Admin, "unknown"), |&(_, role, action)| (role, action))
}

fn article(role: Role) -> &'static str {
    match role {
        Role::Viewer => "a",
        Role::Operator | Role::Admin => "an",
    }
}

/// How long a request may take to come that is refused anyway.
const PATIENCE: Duration = Duration::from_secs(1);

/// Every method, the least role for it, and what the command line calls it.
const NEEDS: [(&str, Role, &str); 39] = [
    ("Status", Role::Viewer, "status"),
    ("ListNodes", Role::Viewer, "node list"),
    ("ShowNode", Role::Viewer, "node show"),
    ("ListSwitches", Role::Viewer, "switch list"),
    ("ShowSwitch", Role::Viewer, "switch show"),
    ("History", Role::Viewer, "switch history"),
    ("ListLoads", Role::Viewer, "top"),
    ("DumpSwitch", Role::Viewer, "switch dump"),
    ("ListHosts", Role::Viewer, "host list"),
    ("ListLinks", Role::Viewer, "link list"),
    ("ShowPaths", Role::Viewer, "path"),
    ("Why", Role::Viewer, "why"),
    ("ListDeclared", Role::Viewer, "flow list"),
    ("ListConnections", Role::Viewer, "connection list"),
    ("ListMigrations", Role::Viewer, "migration list"),
    ("ShowMigration", Role::Viewer, "migration show"),
    ("ShowGroupMigration", Role::Viewer, "migration group"),
    ("ShowPlacement", Role::Viewer, "placement"),
    ("WatchMigrations", Role::Viewer, "migration watch"),
    ("ListAudit", Role::Viewer, "audit list"),
    ("Watch", Role::Viewer, "events"),
    ("CordonNode", Role::Operator, "node cordon"),
    ("UncordonNode", Role::Operator, "node uncordon"),
    ("DrainNode", Role::Operator, "node drain"),
    ("SetLogLevel", Role::Operator, "node log-level"),
    ("Declare", Role::Operator, "declare"),
    ("ConnectHosts", Role::Operator, "connect"),
    ("RemoveFlows", Role::Operator, "flow remove"),
    ("Migrate", Role::Operator, "migrate"),
    ("MigrateGroup", Role::Operator, "migrate group"),
    ("SetPlacement", Role::Operator, "placement"),
    ("Balance", Role::Operator, "balance"),
    ("CancelMigration", Role::Operator, "migration cancel"),
    ("LabelSwitch", Role::Operator, "switch label"),
    ("ForgetSwitch", Role::Operator, "switch forget"),
    ("PinSwitch", Role::Admin, "switch pin"),
    ("AddNode", Role::Admin, "node add"),
    ("RemoveNode", Role::Admin, "node remove"),
    ("SaveSnapshot", Role::Admin, "snapshot save"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use migration::NodeId;
    use tonic::Code;

    fn caller(identity: Option<Identity>) -> Caller {
        Caller { address: "10.0.0.9:4711".parse().unwrap(), identity }
    }

    fn person(role: Role) -> Caller {
        caller(Some(Identity::Person { name: "ann".to_owned(), role, tenant: None }))
    }

    #[test]
    fn the_table_names_every_method_of_the_service_and_no_other() {
        let proto = include_str!("../../../proto/admin.proto").lines();
        let methods = proto.filter_map(|line| line.trim().strip_prefix("rpc ")?.split('(').next());
        let mut methods: Vec<&str> = methods.collect();
        let mut known = NEEDS.map(|(method, ..)| method);
        methods.sort_unstable();
        known.sort_unstable();
        assert_eq!(methods, known);
    }

    #[test]
    fn each_role_may_do_what_the_lesser_may_and_its_own() {
        for (method, needed, _) in NEEDS.into_iter().chain([("Unheard", Role::Admin, "")]) {
            for role in Role::ALL {
                let allowed = check(Some(&person(role)), method).is_ok();
                assert_eq!(allowed, role >= needed, "{role} {method}");
            }
        }
        let refused = check(Some(&person(Role::Viewer)), "DrainNode").unwrap_err();
        assert_eq!(refused.code(), Code::PermissionDenied);
        assert_eq!(
            refused.message(),
            "ann is a viewer; DrainNode needs an operator: ask one, or get a certificate of that role, under another name: \
             baton pki issue person ann-operator --role operator"
        );
    }

    #[test]
    fn people_of_a_tenant_are_kept_from_the_rest_of_the_cluster() {
        let tenant = Some("blue".to_owned());
        let bob = Identity::Person { name: "bob".to_owned(), role: Role::Admin, tenant };
        for (method, ..) in NEEDS {
            let allowed = check(Some(&caller(Some(bob.clone()))), method);
            assert_eq!(allowed.is_ok(), OF_TENANTS.contains(&method), "{method}");
        }
    }

    #[test]
    fn only_people_and_plain_text_are_let_through() {
        assert!(check(Some(&caller(None)), "RemoveNode").is_ok());
        assert!(check(None, "Status").is_err());
        let switch = Identity::Switch { name: "s1".to_owned(), dpids: vec![] };
        for other in [Identity::Node(NodeId(1)), switch] {
            let refused = check(Some(&caller(Some(other))), "Status").unwrap_err();
            assert_eq!(refused.code(), Code::PermissionDenied);
        }
    }
}
