//! What people see and change whose certificate belongs to a tenant: that tenant's switches, and nothing else.
//!
//! ```text
//!   guard    ──> refuses methods that are not in OF_TENANTS
//!   service  ──> `check`: may it be this switch?   operation   `limit`: what the answer may tell
//! ```

use super::Node;
use baton_node::transport::grpc::Caller;
use baton_pki::tls::Identity;
use baton_proto::admin as proto;
use migration::ownership::Ownership;
use openflow::Dpid;
use tonic::{Request, Response, Status};

/// Whose switches somebody may see.
pub(super) struct Scope {
    node: Node,
    /// The only tenant; everything if there is none.
    tenant: Option<String>,
}

/// An answer that tells of switches.
pub(super) trait Tells {
    /// Keeps what concerns switches that may be seen.
    fn limit(&mut self, sees: &dyn Fn(&str) -> bool);
}

impl Scope {
    /// Returns what whoever makes a request may see.
    pub(super) fn of<T>(request: &Request<T>, node: &Node) -> Self {
        let identity = request.extensions().get().and_then(|it: &Caller| it.identity.as_ref());
        let tenant = match identity {
            Some(Identity::Person { tenant, .. }) => tenant.clone(),
            _ => None,
        };
        Self { node: node.clone(), tenant }
    }

    /// Refuses what concerns a switch of others, with the words for one that does not exist.
    pub(super) fn check(&self, dpid: &str) -> Result<(), Status> {
        let Some(tenant) = &self.tenant else { return Ok(()) };
        let is_own = self.node.consensus.read(|state| is_of(state, dpid, tenant));
        is_own.then_some(()).ok_or_else(|| {
            Status::not_found(format!(
                "tenant {tenant} has no switch {}",
                super::operations::clip(dpid)
            ))
        })
    }

    /// Refuses a group migration that has a switch of others, with the words for one that does not exist.
    pub(super) fn check_group(&self, group: &proto::GroupMigration) -> Result<(), Status> {
        let all = group.moves.iter().try_for_each(|it| self.check(&it.dpid));
        all.map_err(|_| Status::not_found(format!("no group migration {}", group.id)))
    }

    /// Returns a response without what may not be seen.
    pub(super) fn answer<T: Tells>(&self, answer: T) -> Response<T> {
        Response::new(self.limit(answer))
    }

    /// Returns an answer without what may not be seen.
    pub(super) fn limit<T: Tells>(&self, mut answer: T) -> T {
        if let Some(tenant) = &self.tenant {
            self.node.consensus.read(|state| answer.limit(&|dpid| is_of(state, dpid, tenant)));
        }
        answer
    }
}

fn is_of(state: &Ownership, dpid: &str, tenant: &str) -> bool {
    let switch = dpid.parse::<Dpid>().ok().and_then(|dpid| state.switches().get(&dpid));
    switch.is_some_and(|switch| switch.tenant == tenant)
}

impl Tells for proto::StatusReply {
    fn limit(&mut self, sees: &dyn Fn(&str) -> bool) {
        // These are sentences about any switch.
        self.problems.clear();
        self.notes.clear();
        self.alarms.clear();
        self.guests.clear();
        self.orphans.retain(|dpid| sees(dpid));
        self.unreachable.retain(|dpid| sees(dpid));
        self.migrations.retain(|it| sees(&it.dpid));
    }
}

impl Tells for proto::WatchReply {
    fn limit(&mut self, sees: &dyn Fn(&str) -> bool) {
        self.switches.retain(|it| sees(&it.dpid));
        self.gone_switches.clear();
        self.migrations.retain(|it| sees(&it.dpid));
        self.new_links.retain(|it| sees(&it.from) && sees(&it.to));
        self.gone_links.retain(|it| sees(&it.from) && sees(&it.to));
        self.declared.retain(|it| sees(&it.dpid));
        if let Some(hosts) = &mut self.hosts {
            hosts.hosts.retain(|it| sees(&it.dpid));
            hosts.gone.retain(|it| sees(&it.dpid));
        }
        self.loads.retain(|it| sees(&it.dpid));
        self.raised.clear();
        self.cleared.clear();
        self.links = None;
    }
}

impl Tells for proto::ListLinksReply {
    fn limit(&mut self, sees: &dyn Fn(&str) -> bool) {
        self.links.retain(|it| sees(&it.from) && sees(&it.to));
    }
}

macro_rules! lists {
    ($($reply:ident . $list:ident;)*) => { $(
        impl Tells for proto::$reply {
            fn limit(&mut self, sees: &dyn Fn(&str) -> bool) {
                self.$list.retain(|it| sees(&it.dpid));
            }
        }
    )* };
}

lists! {
    ListSwitchesReply.switches;
    ListLoadsReply.loads;
    ListHostsReply.hosts;
    ListMigrationsReply.migrations;
}

/// Methods for people of a tenant. All others concern the cluster as a whole, or the switches of several tenants.
pub(super) const OF_TENANTS: [&str; 21] = [
    "Status",
    "ListNodes",
    "ShowNode",
    "ListSwitches",
    "ShowSwitch",
    "History",
    "ListLoads",
    "DumpSwitch",
    "ListHosts",
    "ListLinks",
    "ListDeclared",
    "ListMigrations",
    "ShowMigration",
    "WatchMigrations",
    "Watch",
    "Declare",
    "RemoveFlows",
    "Migrate",
    "CancelMigration",
    "MigrateGroup",
    "ShowGroupMigration",
];
