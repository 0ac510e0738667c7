//! What a seat knows of its switch and of the cluster. Every part may read it, and only the seat changes it.

use super::{Guarantees, Io, SwitchStatus};
use migration::delivery::Delivery;
use migration::gate::Mode;
use migration::{Migration, MigrationId, NodeId, Token};
use network::declared::Target;
use network::{Context, Directory, Keyring, PortTable, Station, Topology};
use openflow::channel::SwitchInfo;
use openflow::{Dpid, GenerationId, Role, Version};
use state::{Cause, Level, Ownership};
use std::sync::Arc;
use std::time::Duration;

/// What the switch, the log and the node have told a seat.
#[derive(Clone, Debug)]
pub(super) struct View {
    pub(super) dpid: Dpid,
    pub(super) status: SwitchStatus,
    pub(super) log: LogView,
    /// Whether this node was not the owner at some time since this session began. An owner whose session begins anew
    /// may face a switch that has restarted.
    pub(super) stood_by: bool,
    /// Whether a replay has continued the last owner's answers. Some session has then lasted, so the switch has not restarted.
    pub(super) has_continued: bool,
    /// When this node learnt of the running migration, by [`Io::leader_us`].
    pub(super) running_since_us: u64,
    /// The nodes that followed the switch when it last had a standby. They may still have its packet-ins and state.
    holders: Vec<NodeId>,
    pub(super) ports: PortTable,
    pub(super) topology: Arc<Topology>,
    /// Where hosts are. Between calls, the seat may have let go of its snapshot.
    pub(super) directory: Option<Arc<Directory>>,
    /// The hosts that had left their ports at a standby's last tick.
    pub(super) unplugged: Vec<Arc<[Station]>>,
    /// Keys for discovery frames, as of the last tick.
    pub(super) keys: Arc<Keyring>,
}

/// What the log said of one switch, when last looked at.
#[derive(Clone, Debug, Default)]
pub(super) struct LogView {
    pub(super) owner: Option<NodeId>,
    /// Whether the owner is up and connected.
    pub(super) is_served: bool,
    pub(super) token: Token,
    /// The token with which the owner has got the switch.
    pub(super) owned_since: Token,
    pub(super) delivery: Delivery,
    /// Whether every node runs this release.
    pub(super) is_upgraded: bool,
    pub(super) has_one_node: bool,
    /// Whether at most one node is connected with the switch.
    pub(super) has_one_session: bool,
    /// How many switches the cluster has.
    pub(super) switches: usize,
    /// Whether this node is to be `EQUAL`.
    pub(super) is_equal: bool,
    /// Nodes that are up, and follow the switch's packet-ins and state.
    pub(super) followers: Vec<NodeId>,
    /// Nodes that are in step with the owner.
    pub(super) standbys: Vec<NodeId>,
    /// Whether this node is to follow.
    pub(super) follows: bool,
    /// Whether the log waits for this node to get in step.
    pub(super) is_catching_up: bool,
    /// The candidates of the running migration that are not in step yet.
    pub(super) late: Vec<NodeId>,
    /// Whether no other node can serve the switch.
    pub(super) is_alone: bool,
    /// Whether an owner has probed the ports.
    pub(super) probed: bool,
    /// The newest migration of any switch.
    pub(super) last: Option<MigrationId>,
    /// The running migration.
    pub(super) running: Option<(MigrationId, Migration)>,
    /// The migration that this node is a party of, which may be over.
    pub(super) ours: Option<Migration>,
}

/// Switches of the cluster for each of which routine questions are asked once less often, and the most that they are slowed.
const SLOWER_EVERY: usize = 500;
const MAX_SLOWNESS: usize = 10;

impl View {
    pub(super) fn new(out: &impl Io, info: SwitchInfo) -> Self {
        Self {
            dpid: info.dpid,
            status: SwitchStatus::of(&info),
            log: LogView::default(),
            stood_by: false,
            has_continued: false,
            running_since_us: 0,
            holders: Vec::new(),
            ports: PortTable::new(info.ports, out.now()),
            topology: out.topology(),
            directory: None,
            unplugged: Vec::new(),
            keys: out.keys(),
        }
    }

    /// Reads the log again. `ours` is the migration that this node is a party of.
    pub(super) fn follow_log(&mut self, out: &mut impl Io, ours: Option<MigrationId>) {
        self.topology = out.topology();
        let running = |log: &LogView| log.running.as_ref().map(|(id, _)| *id);
        let before = running(&self.log);
        self.log = out.read(|state| LogView::of(state, self.dpid, out.me(), ours));
        if running(&self.log) != before {
            self.running_since_us = out.leader_us();
        }
        self.stood_by |= self.log.owner != Some(out.me());
        if !self.log.standbys.is_empty() {
            self.holders.clone_from(&self.log.followers);
        }
    }

    /// Returns whether the running migration has spent three quarters of its time.
    pub(super) fn nears_deadline(&self, out: &impl Io) -> bool {
        let spent_ms = || out.leader_us().saturating_sub(self.running_since_us) / 1_000;
        self.log.running.as_ref().is_some_and(|(_, it)| spent_ms() > it.deadline_ms / 4 * 3)
    }

    /// Returns the other holders that are declared dead, and may only be cut off.
    pub(super) fn absent_holders(&self, out: &impl Io) -> Vec<NodeId> {
        self.holders.iter().copied().filter(|&node| is_absent(out, node)).collect()
    }

    /// Returns whether the log, which this view has yet to follow, has given the switch from its dead owner to a node that held nothing.
    pub(super) fn is_passed_over(&self, out: &impl Io) -> bool {
        self.holders.contains(&out.me())
            && out.read(|state| {
                let changes = state
                    .switches()
                    .get(&self.dpid)
                    .into_iter()
                    .flat_map(|it| it.history.iter().rev());
                changes
                    .take_while(|it| it.token > self.log.token)
                    .any(|it| it.cause == Cause::OwnerDied && !self.holders.contains(&it.to))
            })
    }

    #[inline]
    pub(super) fn follow_directory(&mut self, out: &mut impl Io) {
        if let Some(directory) = out.new_directory() {
            self.directory = Some(directory);
        }
    }

    /// Returns whether this node is `EQUAL`, or may have asked for that. A new master does not fence it then.
    pub(super) fn is_unfenced(&self) -> bool {
        self.status.role == Role::Equal || self.log.is_equal
    }

    /// Changes the status, and publishes it if it differs.
    pub(super) fn show(&mut self, out: &mut impl Io, change: impl FnOnce(&mut SwitchStatus)) {
        let before = self.status;
        change(&mut self.status);
        if self.status != before {
            out.show(&self.status);
        }
    }

    /// Returns the inputs of a call to the application.
    #[inline]
    pub(super) fn context<'a>(&'a self, now: Duration, declared: &'a Target) -> Context<'a> {
        Context {
            dpid: self.dpid,
            now,
            ports: &self.ports,
            probed: (self.stood_by || self.has_continued) && self.log.probed,
            topology: &self.topology,
            directory: self.directory.as_deref(),
            vlans: &declared.vlans,
            setup: &declared.setup,
            keys: &self.keys,
        }
    }
}

/// Returns whether another member is declared dead, and may only be cut off.
pub(super) fn is_absent(out: &impl Io, node: NodeId) -> bool {
    let is_down = out.read(|state| state.nodes().get(&node).is_some_and(|it| !it.is_up()));
    node != out.me() && is_down && !out.has_ended(node)
}

impl LogView {
    /// Returns the factor of the time between routine questions to the switch. In a large cluster they would outnumber the packet-ins.
    pub(super) fn slowness(&self) -> u32 {
        self.switches.div_ceil(SLOWER_EVERY).clamp(1, MAX_SLOWNESS) as u32
    }

    /// Returns whether this node may become a party of `id` once its log has got there.
    pub(super) fn may_yet_join(&self, id: MigrationId) -> bool {
        let running = self.running.as_ref().is_some_and(|(running, _)| *running == id);
        running || self.last.is_none_or(|last| id > last)
    }

    fn of(state: &Ownership, dpid: Dpid, me: NodeId, ours: Option<MigrationId>) -> Self {
        let switch = state.switches().get(&dpid);
        let owner = switch.and_then(|switch| switch.owner);
        let running = switch.and_then(|switch| switch.migration);
        let arrival = switch.and_then(|it| it.history.iter().rfind(|it| it.from != Some(it.to)));
        let last = state.migrations().last_key_value().map(|(&id, _)| id);
        mark!(invitation_overtakes_dismissal, ours > last && !state.follows(me, dpid));
        let record = |id: MigrationId| state.migrations().get(&id).cloned();
        let up = state.nodes().iter().filter(|(_, node)| node.is_up());
        let moving = state.migration_of(dpid);
        let candidates = moving.into_iter().flat_map(|moving| &moving.candidates);
        // A loser stops following at the end. A report under the winner's token could arrive later, and count for the next race.
        let has_lost = moving.is_some_and(|moving| moving.winner.is_some() && moving.source != me)
            && !state.next_standbys_of(dpid).contains(&me);
        let needs_master = moving.is_some_and(|it| {
            it.source == me && it.winner.is_none() && it.protocol.table().commits_before_cut()
        });
        Self {
            owner,
            delivery: state.delivery_of(dpid),
            is_upgraded: state.level() == Level::NEWEST,
            has_one_node: state.nodes().len() == 1,
            has_one_session: switch.is_none_or(|it| it.connected.len() <= 1),
            switches: state.switches().len(),
            is_served: owner.is_some_and(|owner| state.can_serve(owner, dpid)),
            token: switch.map(|switch| switch.token).unwrap_or_default(),
            owned_since: arrival.map(|it| it.token).unwrap_or_default(),
            is_equal: state.is_equal(me, dpid) && !needs_master,
            followers: up.map(|(id, _)| *id).filter(|node| state.follows(*node, dpid)).collect(),
            standbys: switch.map(|switch| switch.standbys.clone()).unwrap_or_default(),
            // An invitation may overtake the entry that has dismissed this node.
            follows: state.follows(me, dpid) || ours > last,
            is_catching_up: state.is_catching_up(me, dpid) && !has_lost,
            late: candidates.copied().filter(|node| state.is_catching_up(*node, dpid)).collect(),
            is_alone: switch.is_none_or(|switch| switch.connected.keys().all(|node| *node == me)),
            probed: switch.is_some_and(|switch| switch.probed),
            last,
            running: running.and_then(|id| Some((id, record(id)?))),
            ours: ours.and_then(record),
        }
    }
}

impl SwitchStatus {
    /// Returns whether the switch has shown this standby that it would refuse a former master.
    pub fn fences(&self) -> bool {
        let Guarantees { roles, generations, .. } = self.guarantees;
        roles && generations && self.generation != GenerationId::UNDEFINED
    }

    /// Returns what a switch shows when it greets.
    pub fn of(info: &SwitchInfo) -> Self {
        let generation = info.generation_id.unwrap_or(GenerationId::UNDEFINED);
        Self { n_ports: info.ports.len(), ..Self::new(info.version, info.role, generation) }
    }

    /// Returns the same for a switch without ports.
    pub fn new(version: Version, role: Role, generation: GenerationId) -> Self {
        let generations = version > Version::V1_0;
        Self {
            role,
            generation,
            gate: Mode::Discard,
            n_ports: 0,
            probed: false,
            is_open_vswitch: false,
            lacks_port_translation: false,
            delivery: Delivery::BestEffort,
            limitation: None,
            is_in_step: false,
            waits_for: None,
            guarantees: Guarantees { roles: true, generations, role_status: false },
        }
    }
}
