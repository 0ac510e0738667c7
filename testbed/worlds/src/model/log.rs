//! The log: the real [`Ownership`], and what each node can read of it.

use super::scenario::Scenario;
use crate::fixtures::{BOOT, command, connected, register, set};
use migration::delivery::Delivery;
use migration::engine::Standing;
use migration::report::Report;
use migration::{Migration, MigrationId, MoveRequest, NodeId, Protocol, Rule, State, Token};
use openflow::{Dpid, GenerationId};
use state::{Done, Level, Op, Ownership, Setting};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// The switch of every model.
pub(crate) const SWITCH: Dpid = Dpid(7);

/// Who owns the switch, entry by entry.
#[derive(Clone, Debug)]
pub(crate) struct Log {
    ownership: Arc<Ownership>,
    entries: Arc<Vec<View>>,
    /// The state before the first entry, and after each.
    states: Arc<Vec<Arc<Ownership>>>,
    /// The migration that every model is about.
    pub(crate) id: MigrationId,
    /// The token that was reserved for it.
    pub(crate) reserved: Token,
    /// Stands for the state and the entries where states are compared: they are long, and change seldom.
    digest: u64,
}

/// What a node that has read so far knows of the switch.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) struct View {
    pub(crate) standing: Standing,
    pub(crate) owner: Option<NodeId>,
    pub(crate) token: Token,
    /// Nodes that are to be `EQUAL`, a bit each.
    pub(crate) equals: u8,
}

impl PartialEq for Log {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
    }
}

impl Eq for Log {}

impl Hash for Log {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.digest.hash(state);
    }
}

impl Log {
    /// Returns a log that holds an open migration from node 0 to the others, and what led up to it: the
    /// roles that the protocol begins with.
    pub(crate) fn new(scenario: &Scenario) -> Self {
        let &Scenario { protocol, rule, candidates, .. } = scenario;
        let mut past = Past(Ownership::default());
        past.apply(Op::Raise(Level::NEWEST));
        // Copies have a model of their own, which also brings candidates in step.
        past.apply(set(Setting::Delivery(Delivery::BestEffort)));
        past.apply(set(Setting::Standbys(state::StandbyLimit::All)));
        let exchange = protocol.table().exchange;
        let nodes: Vec<NodeId> = (0..=candidates).map(node_id).collect();
        let first = if exchange.target_was_equal || exchange.target_is_equal { 1 } else { 0 };
        past.register(&nodes, nodes[first]);
        if exchange.target_was_equal {
            for to in (2..nodes.len()).chain([0]) {
                past.migrate(Protocol::ErcM2eS2m, nodes[to]);
            }
        }
        if exchange.target_is_equal {
            past.migrate(Protocol::ErcE2sS2e, nodes[0]);
        }
        let before = Arc::new(past.0.clone());
        let finishes = scenario.backlog == Some(super::Backlog::IsFinished);
        let open = if finishes { Op::OpenFinishing } else { Op::Open };
        let id = past.open(open, protocol, rule, nodes[1..].to_vec());
        let reserved = past.0.migrations()[&id].token;
        let (ownership, entries) = (Arc::new(past.0), Arc::default());
        let states = Arc::new(vec![before]);
        let mut log = Self { ownership, entries, states, id, reserved, digest: 0 };
        log.note();
        log
    }

    pub(crate) fn migration(&self) -> &Migration {
        &self.ownership.migrations()[&self.id]
    }

    pub(crate) fn state(&self) -> &State {
        &self.migration().state
    }

    pub(crate) fn owner(&self) -> Option<NodeId> {
        self.ownership.switches()[&SWITCH].owner
    }

    /// Returns whether no entry is the source's commit.
    pub(crate) fn skipped_commit(&self) -> bool {
        let is_commit =
            |view: &View| matches!(view.standing, Standing::Committed { planned: true, .. });
        !self.entries.iter().any(is_commit)
    }

    pub(crate) fn entries(&self) -> &[View] {
        &self.entries
    }

    /// Returns the state as a node sees it that has read so many entries.
    pub(crate) fn state_after(&self, entries: usize) -> &Arc<Ownership> {
        &self.states[entries]
    }

    pub(crate) fn last(&self) -> View {
        self.entries[self.entries.len() - 1]
    }

    /// Carries a command out; a refusal is as good as an answer: the entry that it lost against is here.
    pub(crate) fn apply(&mut self, op: Op) {
        let _ = Arc::make_mut(&mut self.ownership).apply(command(op));
        self.note();
    }

    /// Tells of a node that nobody has heard of for longer than a lease.
    pub(crate) fn node_down(&mut self, node: usize) {
        self.apply(Op::NodesDown { nodes: vec![(node_id(node), BOOT)] });
    }

    /// Tells of a session that went and did not come back within the grace time.
    pub(crate) fn session_down(&mut self, node: usize) {
        let (node, down) = (node_id(node), vec![SWITCH]);
        self.apply(Op::Connected { node, boot: BOOT, up: Vec::new(), down });
    }

    /// Tells of a session that came back after all.
    pub(crate) fn session_up(&mut self, node: usize, seen: GenerationId) {
        self.apply(connected(node_id(node), SWITCH, seen));
    }

    fn note(&mut self) {
        let switch = &self.ownership.switches()[&SWITCH];
        let equals = switch.equals.iter().map(|node| 1 << number(*node)).sum();
        let standing = Standing::of(self.migration());
        let view = View { standing, owner: switch.owner, token: switch.token, equals };
        let states = Arc::make_mut(&mut self.states);
        if self.entries.last() != Some(&view) {
            Arc::make_mut(&mut self.entries).push(view);
            states.push(Arc::clone(&self.ownership));
        } else if let Some(last) = states.last_mut() {
            // It changes nothing for hand-overs, and is read with the one before.
            *last = Arc::clone(&self.ownership);
        }
        let mut hasher = DefaultHasher::new();
        (&*self.ownership, &*self.entries).hash(&mut hasher);
        self.digest = hasher.finish();
    }
}

/// Returns the id of a node by its number: the source is 0.
pub(crate) fn node_id(number: usize) -> NodeId {
    NodeId(number as u64 + 1)
}

/// Returns the number of a node by its id.
pub(crate) fn number(node: NodeId) -> usize {
    node.0 as usize - 1
}

/// What happened before the migration that the model is about.
struct Past(Ownership);

impl Past {
    fn apply(&mut self, op: Op) -> Done {
        self.0.apply(command(op)).result.expect("what happened before was allowed")
    }

    /// Registers `nodes`, all with a session, and gives the switch to `owner`.
    fn register(&mut self, nodes: &[NodeId], owner: NodeId) {
        let others = nodes.iter().copied().filter(|node| *node != owner);
        for node in [owner].into_iter().chain(others) {
            self.apply(register(node));
            self.apply(connected(node, SWITCH, GenerationId(0)));
        }
    }

    fn open(
        &mut self,
        op: fn(MoveRequest) -> Op,
        protocol: Protocol,
        rule: Rule,
        candidates: Vec<NodeId>,
    ) -> MigrationId {
        let request =
            MoveRequest { dpid: SWITCH, candidates, protocol, rule, ..MoveRequest::default() };
        match self.apply(op(request)) {
            Done::Opened(id) => id,
            done => unreachable!("opening opens: {done:?}"),
        }
    }

    fn migrate(&mut self, protocol: Protocol, to: NodeId) {
        let id = self.open(Op::Open, protocol, Rule::First, vec![to]);
        let token = self.0.migrations()[&id].token;
        self.apply(Op::Commit { id, token, winner: to });
        self.apply(Op::Finish { id, winner: to, report: Report::default() });
    }
}
