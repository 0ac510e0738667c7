//! Which table each stage has.
//!
//! A stage leaves its usual table to a declared flow, and no other stage follows. A packet that returns from the tracker during the move
//! goes on in the former table, so that must never become another stage's.

use super::Stage;
use super::inner::{Table, stage_of_step};
use crate::declared::Setup;
use openflow::TableId;

use tables::layout::tables::{PIPELINE, STEPS};

/// The tables of the inner steps, and then those of the stages.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) struct Placement([u8; COUNT]);

const COUNT: usize = (PIPELINE.last - STEPS.first + 1) as usize;
const STEP_COUNT: u8 = STEPS.last - STEPS.first + 1;

impl Placement {
    pub(super) fn of(setup: &Setup) -> Self {
        let is_taken =
            |table| table == setup.table.0 || setup.flows.tables.contains(&TableId(table));

        let mut spares = (1..STEPS.first).rev().filter(|table| !is_taken(*table));
        // Tracked packets return to this stage before they are judged.
        let of_select = spares.next();
        Self(std::array::from_fn(|index| match STEPS.first + index as u8 {
            usual if !is_taken(usual) => usual,
            usual if index == index_of(Stage::Select) => of_select.unwrap_or(usual),
            usual => spares.next().unwrap_or(usual),
        }))
    }

    pub(super) fn table(&self, table: Table) -> TableId {
        TableId(match table {
            Table::Stage(Stage::Entry) => 0,
            Table::Stage(stage) => self.0[index_of(stage)],
            Table::Inner(step) => self.0[step as usize],
        })
    }

    /// Returns whether a flow with the cookie of `stage` may be in `table`.
    pub(crate) fn has(&self, stage: Stage, table: TableId) -> bool {
        let mut steps = (0..STEP_COUNT).zip(self.0);
        stage == Stage::Entry
            || self.table(stage.into()) == table
            || steps.any(|(step, own)| (stage_of_step(step), own) == (stage, table.0))
    }
}

fn index_of(stage: Stage) -> usize {
    usize::from(STEP_COUNT + stage as u8 - 1)
}
