//! What the nodes of a run do at their switches, and the counts that prove that they did it.

use serde::Serialize;

/// What the nodes of a run do at their switches.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, clap::ValueEnum)]
pub enum Workload {
    /// They answer each packet-in at once, with one packet-out.
    #[default]
    Answers,
    /// They keep the pipeline of switched forwarding, while its rules change.
    Pipeline,
    /// They ask two applications with state, which answer later.
    Apps,
    /// They relay to a guest each, and the guests decide differently.
    Guest,
}

/// Something that a workload has exercised.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Activity {
    /// A switch without rules has got a whole list.
    RulesInstalled,
    /// A switch has gone from one list of rules to another.
    RulesReplaced,
    /// One node has finished a change of the pipeline that another had begun.
    InstallationResumed,
    /// An application has begun from a state that was not empty.
    StateLoaded,
    /// The final state was checked for one packet-in.
    StateChecked,
    /// A take-over has reported that it lacks the last changes of the state.
    StateStale,
    /// The final state lacks the first packet-in, so an owner has begun from nothing.
    StateLost,
    /// An application or a guest has died or hung, while its node ran.
    ProgramFailed,
    /// A node has given up a switch, because its guest had died or hung.
    GuestReplaced,
    /// A guest has got a copy of a packet-in.
    GuestCopied,
    /// A relay has kept a write from the switch.
    GuestSuppressed,
    /// A late answer has gone through the new owner.
    GuestForwarded,
    /// A take-over has sent a write of its guest.
    GuestReplayed,
    /// A guest has read the switch's flows.
    GuestRead,
    /// A move has handed a packet-in of the backlog to its winner.
    BacklogMoved,
    /// A move is done whose source has answered its backlog itself.
    BacklogFinished,
}
