//! ERC by checkpoint: a failover that the owner announces. 6 hops, and a window of 2.
//!
//! ```text
//!       S                      W                      T
//!       |--------------- start, local_state ---------->|   S proposes the commit, and goes on answering
//!       |                      |<- BARRIER_REQ --------|   the probe; T stays a slave
//!       |                      |-- BARRIER_REPLY ----->|
//!       |<------------------- ready -------------------|   a race is decided and committed only here
//!       |<------------------- taken -------------------|   once T has the commit and the state
//!       |-- PACKET_OUT(last) ->|                       |   S stops; this checkpoint follows its last answer
//!       |--------------- changes, end_migration ------>|
//!       |                      |-- PACKET_IN(last) --->|
//!       |                      |<- ROLE_REQ(MASTER,t+1)|   one write: the role, a barrier, and the answers to T's copies
//! ```
//!
//! OpenFlow orders nothing across connections, so T must learn from the switch that it has carried out the last answer of S. That takes
//! two hops, and packet-ins wait for nothing else. A target without copies goes on as in [`precopy`](super::precopy).

use super::precopy::{DEMOTED, DRAIN, END, LEAVE, OFFER, PROBE, READY, WITHDRAW};
use super::{Barrier, Fact, Rule, Step, Table, precopy};
use crate::gate::Order;

pub(super) const TABLE: Table = Table {
    source: &[
        Rule { needs: &[Fact::Opened], steps: &[Step::TellStart, Step::ChooseSole] },
        OFFER,
        Rule {
            needs: &[Fact::Chosen, Fact::Taken],
            steps: &[Step::Gate(Order::Shadow), Step::TellLast],
        },
        WITHDRAW,
        DEMOTED,
        DRAIN,
        END,
        LEAVE,
    ],
    target: &[
        PROBE,
        READY,
        Rule { needs: &[Fact::Fenced, Fact::Committed, Fact::Handed], steps: &[Step::CheckCopies] },
        Rule { needs: &[Fact::Copied], steps: &[Step::Gate(Order::Buffer), Step::TellTaken] },
        Rule {
            needs: &[Fact::Copied, Fact::Marked, Fact::Ended],
            steps: &[
                Step::AskMaster,
                Step::SendBarrier(Barrier::Fence),
                Step::Gate(Order::Release),
                Step::Finish,
            ],
        },
        Rule { needs: &[Fact::Uncopied], steps: precopy::MARK },
        Rule { needs: &[Fact::Uncopied, Fact::Marked], steps: &[Step::Gate(Order::Cut)] },
        Rule { needs: &[Fact::Uncopied, Fact::Marked, Fact::Ended], steps: precopy::TAKE_OVER },
        Rule { needs: &[Fact::Uncopied, Fact::Granted], steps: &[Step::Finish] },
    ],
    ..precopy::TABLE
};
