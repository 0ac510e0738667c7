//! Owners that die in the middle of a hand-over: only counted, never timed.

use super::cell::Cell;
use super::draw::Draw;
use super::measure::{Bench, DPID};
use crate::harness::{Failure, LONG, SwitchState};
use serde::Serialize;
use std::fmt;
use std::time::Duration;
use tokio::time::sleep;
use worlds::seeded::Seeded;

/// What killed owners came to.
#[derive(Clone, Debug, Default, Eq, PartialEq, Serialize)]
pub struct Crashes {
    /// Owners killed.
    pub killed: u64,
    /// Hand-overs that had come, or yet came, to their end.
    pub done: u64,
    /// Hand-overs that did not.
    pub not_done: u64,
    /// Packet-ins that only the dead owner had received.
    pub lost: u64,
    /// Packet-ins answered twice: allowed after a crash, and counted.
    pub twice: u64,
}

impl fmt::Display for Crashes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { killed, done, not_done, lost, twice } = self;
        write!(
            f,
            "owners killed: {killed}; hand-overs done {done}, not done {not_done}; {lost} lost / {twice} twice"
        )
    }
}

impl Bench {
    /// Kills the owner at a random point of a hand-over, and records the result.
    pub(super) async fn crash(
        &mut self,
        cell: &Cell,
        number: u64,
        seed: u64,
        book: &mut Crashes,
    ) -> Result<(), Failure> {
        let seen = self.runner.cluster.switch(DPID).await?;
        let owner = seen.owner.ok_or_else(|| Failure("the switch has no owner".to_owned()))?;
        let others: Vec<u64> = self.runner.cluster.ids().filter(|&node| node != owner).collect();
        let draw = Draw::of(seed, number, &cell.conditions, &others);
        let (protocol, rule) = (cell.protocol.name(), &cell.conditions.rule);
        self.runner.switches.set_rate(cell.conditions.rate);
        self.answers(20, cell.conditions.rate).await?;
        let point = Duration::from_millis(40).mul_f64(Seeded::of(seed, &[POINT, number]).unit());
        let kill = async {
            sleep(point).await;
            self.runner.cluster.kill_at_once(owner)
        };
        let (moved, killed) = tokio::join!(self.move_to(&draw.candidates, protocol, rule), kill);
        killed?;
        // Waits for the process's end, too.
        self.runner.cluster.kill(owner).await?;
        book.killed += 1;
        *(if moved.is_ok() { &mut book.done } else { &mut book.not_done }) += 1;
        let is_new = |state: &SwitchState| state.owner.is_some_and(|next| next != owner);
        self.runner.cluster.wait_for_switch(DPID, "at a live owner", LONG, is_new).await?;
        self.answers(20, cell.conditions.rate).await?;
        self.runner.cluster.run(owner)?;
        self.runner.cluster.healthy().await?;
        self.settled().await?;
        let trouble = self.count_anomalies(cell).await;
        book.lost += trouble.lost;
        book.twice += trouble.twice;
        Ok(())
    }
}

/// Separates this random stream from the others of the same seed.
const POINT: u64 = 4;
