//! ERC with pre-copy: the race, the commit and most of the state come before the cut. 16 messages, 12 hops, a window of 3.
//!
//! ```text
//!       S                      W                      T
//!       |-------------------- start ------------------>|        S goes on answering
//!       |                      |<- BARRIER_REQ --------|        the probe; T stays a slave
//!       |                      |-- BARRIER_REPLY ----->|
//!       |<------------------- ready -------------------|        S chooses, and proposes the commit
//!       |------------------ local_state x k ---------->|
//!       |                      |<- ROLE_REQ(EQUAL) ----|        once T has the commit and the state
//!       |                      |<- PACKET_OUT(nonce) --|
//!       |<- PACKET_IN(nonce) --|-- PACKET_IN(nonce) -->|        the cut
//!       |-- BARRIER_REQ ------>|                       |
//!       |<- BARRIER_REPLY -----|                       |
//!       |--------------- changes, end_migration ------>|        T processes what it held back
//!       |                      |<- ROLE_REQ(MASTER,t+1)|
//! ```
//!
//! Packet-ins wait for one round trip to the switch and one hop between nodes, and for no disk. Until the cut the source is the only
//! node that holds or answers anything, so a winner that dies before it costs nothing. The marker proves the commit to the source,
//! which may not have read of it yet.

use super::erc::{CUT, PUBLISHED};
use super::{Barrier, Fact, Probe, Rule, Step, Table};
use crate::gate::Order;

pub(super) const TABLE: Table = Table {
    source: &[
        Rule { needs: &[Fact::Opened], steps: &[Step::TellStart] },
        OFFER,
        WITHDRAW,
        DEMOTED,
        DRAIN,
        END,
        LEAVE,
    ],
    target: &[
        PROBE,
        READY,
        Rule { needs: &[Fact::Committed, Fact::Handed], steps: MARK },
        CUT,
        Rule { needs: &[Fact::Marked, Fact::Ended], steps: TAKE_OVER },
        Rule { needs: &[Fact::Granted], steps: &[Step::Finish] },
    ],
    probe: Probe::Ready,
    ..PUBLISHED
};

pub(super) const OFFER: Rule = Rule {
    needs: &[Fact::Chosen],
    steps: &[Step::Learn(Fact::Copying), Step::Commit, Step::TellState],
};
/// A slave would not hear the marker that follows a commit.
pub(super) const WITHDRAW: Rule =
    Rule { needs: &[Fact::Demoted], steps: &[Step::Learn(Fact::Withdrawn)] };
/// If the commit may be made already, the source's stream ends here instead.
pub(super) const DEMOTED: Rule =
    Rule { needs: &[Fact::Chosen, Fact::Demoted], steps: &[Step::Learn(Fact::Marked)] };
pub(super) const DRAIN: Rule = Rule {
    needs: &[Fact::Marked],
    steps: &[Step::Gate(Order::Shadow), Step::SendBarrier(Barrier::Drain)],
};
pub(super) const END: Rule =
    Rule { needs: &[Fact::Chosen, Fact::Drained], steps: &[Step::TellEnd] };
pub(super) const LEAVE: Rule = Rule { needs: &[Fact::Done], steps: &[Step::Gate(Order::Drop)] };

pub(super) const PROBE: Rule =
    Rule { needs: &[Fact::Started], steps: &[Step::SendBarrier(Barrier::Fence)] };
pub(super) const READY: Rule = Rule { needs: &[Fact::Fenced], steps: &[Step::TellReady] };
pub(super) const MARK: &[Step] = &[Step::Gate(Order::Buffer), Step::AskEqual, Step::SendMarker];
pub(super) const TAKE_OVER: &[Step] = &[Step::Gate(Order::Release), Step::AskMaster];
