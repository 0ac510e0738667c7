//! A migration, as the cluster knows it: one record from the request to the result.

use crate::protocol::{Protocol, UnknownName, find};
use crate::report::{Message, Phases, Report};
use crate::{NodeId, Token};
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// One hand-over of one switch.
///
/// ```text
/// Open --Commit--> Committed --Finish--> Done
///   \---Abort----> Aborted        (after Committed only by GiveBack: a failure rolls forward)
/// ```
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Migration {
    /// The switch that moves.
    pub dpid: Dpid,
    /// How it moves.
    pub protocol: Protocol,
    /// How the winner is chosen among several candidates.
    pub rule: Rule,
    /// Owner when the migration opened.
    pub source: NodeId,
    /// Nodes that it may move to, the preferred one first.
    pub candidates: Vec<NodeId>,
    /// Token that the winner will claim the switch with; newer than the reserved one once a party was lost.
    pub token: Token,
    /// Token that was reserved when the migration opened.
    pub reserved: Token,
    /// How far it has come.
    pub state: State,
    /// Node that the switch moved, or is moving, to.
    pub winner: Option<NodeId>,
    /// After the commit: the source, as long as it serves and is not the winner itself. It holds back the
    /// packet-ins since the cut.
    pub keeper: Option<NodeId>,
    /// What the marker carries, so that nobody else's packet can be taken for it.
    pub nonce: u64,
    /// Who asked for it.
    pub actor: String,
    /// Why, in the words of whoever asked.
    pub reason: String,
    /// Time that it has, in milliseconds from when it opened.
    pub deadline_ms: u64,
    /// When it was requested, by the leader's clock, in milliseconds since 1970.
    pub started_at_ms: u64,
    /// What the winner measured, once it is done.
    pub report: Option<Report>,
}

/// A request to move a switch.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename = "Wish")]
pub struct MoveRequest {
    /// The switch.
    pub dpid: Dpid,
    /// Nodes that it may move to, the preferred one first.
    pub candidates: Vec<NodeId>,
    /// How it moves.
    pub protocol: Protocol,
    /// How the winner is chosen.
    pub rule: Rule,
    /// Why, in the words of whoever asks.
    pub reason: String,
    /// Time that it has, in milliseconds.
    pub deadline_ms: u64,
    /// What its markers carry: a number that nobody can guess.
    pub nonce: u64,
}

impl Migration {
    /// Returns the record of a migration that has just opened.
    pub fn open(
        request: MoveRequest,
        source: NodeId,
        token: Token,
        actor: String,
        at_ms: u64,
    ) -> Self {
        let MoveRequest { dpid, candidates, protocol, rule, reason, deadline_ms, nonce } = request;
        Self {
            dpid,
            protocol,
            rule,
            source,
            candidates,
            token,
            reserved: token,
            state: State::Open,
            winner: None,
            keeper: None,
            nonce,
            actor,
            reason,
            deadline_ms,
            started_at_ms: at_ms,
            report: None,
        }
    }

    /// Returns the state that users are told. The log also ends a committed migration as `Done` if the switch has left all nodes,
    /// because the ownership stands. Nobody has taken the switch over then, and there is no report.
    pub fn outcome(&self) -> State {
        match (&self.state, &self.report, self.winner) {
            (State::Done, None, Some(winner)) => State::Aborted(AbortReason::ChannelLost(winner)),
            (state, ..) => state.clone(),
        }
    }

    /// Returns where the time since the request went, once it is done.
    pub fn phases(&self) -> Option<Phases> {
        let report = self.report.as_ref()?;
        // The request is known to the millisecond.
        let requested_us = self.started_at_ms.saturating_mul(1_000).saturating_add(500);
        let open_us = report.began_us(self.source).unwrap_or_default().saturating_sub(requested_us);
        // It would have missed its deadline, so the clocks differ.
        let is_credible = open_us / 1_000 <= self.deadline_ms;
        let mut phases = report.phases(self.source, self.winner?).opened_after(if is_credible {
            open_us
        } else {
            0
        });
        if self.token != self.reserved || self.keeper.is_none() {
            phases.window_us = phases
                .window_us
                .max(report.outage_us(self.source).unwrap_or(phases.total_us).min(phases.total_us));
        }
        Some(phases)
    }

    /// Returns how many messages of each kind it has cost, those of the losers included.
    pub fn messages(&self) -> Vec<(Message, u64)> {
        let Some(report) = &self.report else { return Vec::new() };
        let losers = self.candidates.iter().copied().filter(|node| Some(*node) != self.winner);
        self.protocol.table().messages_with(report, losers, self.rule != Rule::First)
    }
}

/// How far a migration has come.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum State {
    /// The source still owns the switch; a failure aborts.
    Open,
    /// The winner owns the switch; a failure rolls forward.
    Committed,
    /// The winner is the switch's master and has processed what it held back; but see [`Migration::outcome`].
    Done,
    /// Nothing moved.
    Aborted(AbortReason),
}

impl State {
    /// Returns whether nothing more will happen.
    pub fn is_final(&self) -> bool {
        matches!(self, Self::Done | Self::Aborted(_))
    }

    /// Returns the word that commands and metrics use for it.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Committed => "committed",
            Self::Done => "done",
            Self::Aborted(_) => "aborted",
        }
    }
}

/// Why a migration moved nothing.
#[derive(
    Clone, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize, thiserror::Error,
)]
pub enum AbortReason {
    /// An operator cancelled it before the commit.
    #[error("cancelled by {0}")]
    Cancelled(String),
    /// It was not committed within its deadline.
    #[error("not committed within its deadline")]
    Deadline,
    /// No candidate's marker came back in time.
    #[error("no candidate answered in time")]
    NoAnswer,
    /// A party declined.
    #[error("node {0} refused: {1}")]
    Refused(NodeId, String),
    /// A party died or restarted.
    #[error("node {0} died or restarted")]
    NodeLost(NodeId),
    /// A party lost its session with the switch.
    #[error("node {0} lost its session with the switch")]
    ChannelLost(NodeId),
    /// More packet-ins were held back than the bound allows.
    #[error("more packet-ins were held back at node {0} than its bound allows")]
    Overflow(NodeId),
    /// The cluster was restored from a snapshot that shows it unfinished.
    #[error("unfinished in the snapshot that the cluster was restored from")]
    Restored,
}

/// How the source chooses among candidates.
#[derive(
    Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize,
)]
pub enum Rule {
    /// The candidate whose answer comes home first.
    #[default]
    First,
    /// The first candidate that says that it has seen its own marker.
    ReadyFirst,
    /// The best of those that answer soon, weighted by the load that they report.
    Score,
}

impl Rule {
    /// Every rule, in the order in which help texts list them.
    pub const ALL: [Self; 3] = [Self::First, Self::ReadyFirst, Self::Score];

    /// Returns the name that commands and metrics use.
    pub fn name(self) -> &'static str {
        match self {
            Self::First => "first",
            Self::ReadyFirst => "ready-first",
            Self::Score => "score",
        }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Rule {
    type Err = UnknownName;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        find("rule", name, &Self::ALL, Self::name)
    }
}
