//! Baton's fixed pipeline on Open vSwitch: pure functions that compile the policy and the state of a switch to flows.
//!
//! ```text
//!  table 0 ──unchecked──> Vlan, Mark, Track ──> Select ──> Rules ──allowed──┐        with rules
//!     │ <───────────────────────────────────────────────────────────────────┘
//!     │ users' flows
//!  table miss ──> Port ──> Source ──> Destination ──> Path ──> Egress                switched mode
//!                                       │   ^  └────> Flood ──> Outputs
//!                                       └> Route
//! ```
//!
//! Rules come before users' flows, unless those have a priority of 60,000 or more. A frame is unchanged until it leaves, so users' flows
//! and the controller see it as it came; its VLAN is in a register. `Copy` and `Tag` are called just before a frame leaves.
//!
//! The stages take the highest 15 tables in a row that no declared flow uses. A flow's cookie is a digest of all of it, so the
//! reconciler compares cookies only.
//!
//! Other switches get their rules as flows of table 0 ([`flat`]).

pub mod flat;
pub(crate) mod floods;
pub(crate) mod found;
pub(crate) mod hosts;
pub(crate) mod ports;
pub(crate) mod registers;
pub(crate) mod routes;
pub(crate) mod rules;

pub use rules::rule_at;
pub use tables::{Stage, removal};

use crate::declared::Setup;
use crate::policy::cube::Cube;
use crate::policy::rules::digest;
use openflow::nicira::{ControllerProperty, ShortPort};
use openflow::{Action, FlowMod, FlowModFlags, MeterId, NiciraAction, PortNo, TableId};
use tables::layout::{self, meters};
use tables::{Section, standard};

/// Where the pipeline is at one switch.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) struct Layout {
    /// The table of [`Stage::Vlan`].
    first: u8,
    /// The table in which forwarding begins.
    own: TableId,
    has_meters: bool,
    has_standard_copy: bool,
}

/// A section while it is written.
#[derive(Debug, Default)]
pub(crate) struct Flows(Vec<FlowMod>);

/// The meter of what the pipeline sends to the controller, and its packets a second.
pub(crate) const COPY_METER: (MeterId, u32) = (meters::COPIES, 5_000);
/// The meter of floods, which limits a storm until the controller has found its loop.
pub(crate) const FLOOD_METER: (MeterId, u32) = (meters::FLOODS, 20_000);
pub(crate) const METERS: [(MeterId, u32); 2] = [COPY_METER, FLOOD_METER];
/// Moves the priorities of stages away from round numbers, by which scripts find their own flows in a dump.
const PRIORITY_SHIFT: u16 = 7_123;

impl Layout {
    pub(crate) fn new(setup: &Setup, has_meters: bool) -> Self {
        let highest = layout::tables::PIPELINE.first;
        let span = layout::tables::PIPELINE.last - highest;
        let is_taken =
            |table| table == setup.table.0 || setup.flows.tables.contains(&TableId(table));
        let free = (1..=highest).rev().find(|first| !(*first..=first + span).any(is_taken));
        Self {
            first: free.unwrap_or(highest),
            own: setup.table,
            has_meters,
            has_standard_copy: setup.has_standard_copy,
        }
    }

    /// Returns a flow of a stage, which lacks its cookie until it is in [`Flows`].
    fn flow(
        self,
        stage: Stage,
        priority: u16,
        fields: &Cube,
        actions: impl IntoIterator<Item = Action>,
    ) -> FlowMod {
        let is_shifted = priority > 0 && !matches!(stage, Stage::Entry | Stage::Rules);
        let priority = if is_shifted { priority + PRIORITY_SHIFT } else { priority };
        let flow = FlowMod::add().with_table(self.table(stage)).with_priority(priority);
        let actions: Vec<Action> = actions.into_iter().map(|it| self.in_version(it)).collect();
        let flow = if actions.is_empty() { flow } else { flow.with_actions(actions) };
        flow.with_match(fields.to_match())
            .with_cookie(stage.cookie(0))
            .with_flags(FlowModFlags::SEND_FLOW_REM)
    }

    /// Returns an action as the switch's version of OpenFlow has it.
    fn in_version(self, mut action: Action) -> Action {
        if self.has_standard_copy {
            standard::rewrite(&mut action);
        }
        action
    }

    fn table(self, stage: Stage) -> TableId {
        TableId(if stage == Stage::Entry { 0 } else { self.first + (stage as u8 - 1) })
    }

    /// Returns the action that runs a stage, and then returns.
    pub(crate) fn run(self, stage: Stage) -> Action {
        resubmit(self.table(stage))
    }

    /// Returns the actions that prepare a frame for leaving.
    fn leave(self) -> [Action; 2] {
        [self.run(Stage::Copy), self.run(Stage::Tag)]
    }

    /// Returns the action that sends a frame to the controller, at a limited rate.
    fn ask_controller(self) -> Action {
        if !self.has_meters {
            return Action::output(PortNo::CONTROLLER);
        }
        nicira(NiciraAction::Controller2(vec![ControllerProperty::MeterId(COPY_METER.0.0)]))
    }
}

impl Flows {
    fn add(&mut self, mut flow: FlowMod) {
        if let Some(stage) = Stage::of(flow.cookie) {
            flow.cookie = stage.cookie(digest(&flow));
        }
        self.0.push(flow);
    }

    fn finish(self) -> Section {
        self.0.into()
    }
}

fn nicira(action: NiciraAction) -> Action {
    Action::Nicira(Box::new(action))
}

pub(crate) fn resubmit(table: TableId) -> Action {
    nicira(NiciraAction::ResubmitTable { in_port: short(PortNo::IN_PORT), table })
}

/// Returns a port's number in the 16 bits that Open vSwitch has for it.
fn short(port: PortNo) -> ShortPort {
    ShortPort(port.0 as u16)
}
