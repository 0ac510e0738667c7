//! One trial: a hand-over under traffic, a fault at its moment, and everything that must hold afterwards.
//!
//! ```text
//! setup, traffic ─> open ──> the moment: the fault begins ──┬──> it ends ────────────────┬──> healthy ──> quiet ──> verdict
//!                                                           └──> the migration is over ──┘
//! ```

use super::plan::{Case, Fault, Party, nth};
use super::setup::{self, Assignment, NODES};
use crate::faults::responsible::{Parties, responsible};
use crate::harness::switches::{Moment, What};
use crate::harness::{Context, Failure, LONG, Lab, Ledger, Migrated, Recipients, Report, ensure};
use serde::Serialize;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// What became of one trial.
#[derive(Clone, Debug, Serialize)]
pub struct Trial {
    /// How the switch was to move.
    pub protocol: String,
    /// The node that failed.
    pub victim: String,
    /// The fault.
    pub fault: String,
    /// When.
    pub phase: &'static str,
    /// How the migration ended.
    pub ended: Ended,
    /// From its opening to its end at an unaffected node, in milliseconds.
    pub over_ms: u64,
    /// Packet-ins answered.
    pub answered: u64,
    /// Packet-ins never answered, although an unaffected controller received them.
    pub lost: u64,
    /// Packet-ins never answered that only the victim was sent, or that a restarting switch had sent.
    pub unheard_by_survivors: u64,
    /// Packets for which the switch had no controller to ask.
    pub unheard: u64,
    /// Packet-ins answered more than once.
    pub twice: u64,
    /// Packet-ins answered after a later one.
    pub reordered: u64,
    /// From the fault to the first answer to a packet-in that was raised after it, in microseconds.
    pub recovery_us: u64,
    /// Longest time between two answers, in microseconds.
    pub longest_gap_us: u64,
    /// Violations; empty if all is well.
    pub wrong: Vec<String>,
}

/// How a migration ended.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ended {
    /// The candidate that was to win has the switch.
    Done,
    /// Another candidate, or another node, has it.
    DoneByAnother,
    /// It was committed, and the source has the switch again.
    RolledBack,
    /// It was not committed.
    Aborted,
    /// It was not over by its deadline.
    Overdue,
}

impl Ended {
    /// Returns its name in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::DoneByAnother => "done by another",
            Self::RolledBack => "rolled back",
            Self::Aborted => "aborted",
            Self::Overdue => "overdue",
        }
    }

    fn of(migrated: &Migrated, parts: &Assignment) -> Self {
        match (migrated.outcome.as_deref(), migrated.winner) {
            (Some("aborted"), _) => Self::Aborted,
            (_, Some(winner)) if winner == parts.winner => Self::Done,
            (_, Some(winner)) if winner == parts.source => Self::RolledBack,
            _ => Self::DoneByAnother,
        }
    }
}

/// Runs a case. `turn` chooses the nodes. Returns `None` if a lease lapsed before the fault.
///
/// Fails if the trial could not be carried out, or the cluster does not get over it.
pub(super) async fn run(
    lab: &mut Lab,
    case: &Case,
    turn: u64,
    rate: u64,
) -> Result<Option<Trial>, Failure> {
    let parts = match setup::prepare(lab, case, turn).await {
        Err(failure) if is_lapse(&failure.0) => return Ok(None),
        prepared => prepared?,
    };
    lab.switches[0].reset_ledger();
    lab.switches[0].set_rate(rate);
    lab.answers((rate / 10).max(1)).await?;
    let opened_at = Instant::now();
    let Some((id, fault_at)) = inject(lab, case, &parts).await? else { return Ok(None) };

    let limit = (DEADLINE + MARGIN).saturating_sub(opened_at.elapsed());
    let (over, ()) = tokio::join!(
        async { (setup::over(lab, &parts, id, limit).await, opened_at.elapsed()) },
        end_fault(lab, case, &parts),
    );
    let (over, took) = over;
    let recovered = lab.switches[0].recovery_us(fault_at).await;
    lab.cluster.form().await?;
    lab.cluster.settled(&lab.switches[0]).await?;
    let agreed = setup::agrees(lab).await;
    lab.switches[0].quiesce(QUIET).await;

    let (ledger, moments) = (lab.switches[0].ledger(), lab.switches[0].moments());
    let failures = [agreed.as_ref().err(), over.as_ref().err(), recovered.as_ref().err()];
    let mut wrong: Vec<_> = failures.into_iter().flatten().map(Failure::to_string).collect();
    let ended = over.as_ref().map_or(Ended::Overdue, |over| Ended::of(over, &parts));
    let owner = lab.switches[0].master().unwrap_or(0);
    wrong.extend(second_writer(&moments, &parts, owner));
    let trial = verdict(case, &parts, &ledger, &moments, rate);
    wrong.extend(trial.wrong);
    wrong.extend(unexpected(case, ended, &over));
    if trial.lost > 0 {
        wrong.push(dropped(lab).await);
    }
    let (over_ms, recovery_us) = (took.as_millis() as u64, recovered.unwrap_or(0));
    Ok(Some(Trial { ended, over_ms, recovery_us, wrong, ..trial }))
}

/// Opens the migration, and lets the fault begin at its moment; returns the migration and the moment, if that came.
async fn inject(
    lab: &mut Lab,
    case: &Case,
    parts: &Assignment,
) -> Result<Option<(u64, Duration)>, Failure> {
    let process = parts.victim.map(|node| lab.cluster.process(node)).transpose()?;
    let fault = case.fault;
    let act = move || match (fault, process) {
        (Fault::Kill, Some(process)) => process.kill(),
        (Fault::Stop | Fault::Blink | Fault::Coma, Some(process)) => process.freeze(),
        _ => {}
    };
    let trap = case.phase.heard.map(|(by, what, number)| {
        let by = match by {
            Party::Source => parts.source,
            Party::Winner => parts.winner,
        };
        lab.switches[0].trap(nth(by, what, number), act)
    });
    let id = setup::open(lab, case, parts).await?.id;
    let at = match trap {
        Some(trap) => {
            let Ok(Ok(moment)) = timeout(TRAP_LIMIT, trap).await else {
                let over = setup::over(lab, parts, id, LONG).await?;
                let is_lapse = over.aborted_because.as_deref().is_some_and(is_lapse);
                return ensure(is_lapse, over).map(|()| None).context("the phase was not reached");
            };
            moment.at
        }
        None => {
            act();
            lab.switches[0].now()
        }
    };
    setup::begin(lab, fault, parts, id).await?;
    if let (Fault::Kill, Some(node)) = (fault, parts.victim) {
        lab.cluster.kill(node).await?;
    }
    Ok(Some((id, at)))
}

/// Returns whether a migration was aborted because a node lost its lease, or was evicted for that.
fn is_lapse(reason: &str) -> bool {
    reason.contains(" lease") || reason.contains("died or restarted")
}

/// Waits for as long as the fault lasts, and ends it; a process that was killed stays dead for now.
async fn end_fault(lab: &Lab, case: &Case, parts: &Assignment) {
    let lasts = match case.fault {
        Fault::Stop | Fault::Channel | Fault::Isolate | Fault::Sever | Fault::NoMajority => HOLD,
        Fault::Blink => BLINK,
        Fault::Coma => COMA,
        Fault::Kill | Fault::SwitchRestart | Fault::Cancel | Fault::Nothing => return,
    };
    sleep(lasts).await;
    if let Some(Ok(process)) = parts.victim.map(|node| lab.cluster.process(node)) {
        process.thaw();
    }
    setup::heal(lab, parts);
}

/// Counts the losses. A fault that silences no node must lose nothing.
fn verdict(
    case: &Case,
    parts: &Assignment,
    ledger: &Ledger,
    moments: &[Moment],
    rate: u64,
) -> Trial {
    let report = Report::of([ledger]);
    let failed = match (case.fault, parts.victim) {
        (Fault::SwitchRestart, _) => Recipients::from_iter(1..=NODES),
        (fault, Some(node)) if fault.silences() => Recipients::from_iter([node]),
        (_, _) => Recipients::default(),
    };
    let parties = Some(Parties { source: parts.source, winner: parts.winner });
    let is_responsible =
        |(at, recipients)| responsible(moments, NODES, parties, at, recipients).outlive(failed);
    let (lost, unheard): (Vec<_>, Vec<_>) =
        ledger.unanswered().partition(|&silent| is_responsible(silent));
    let mut wrong = vec![];
    if let (Some((first, _)), Some((last, _))) = (lost.first(), lost.last()) {
        let (first, last) = (first / 1_000, last / 1_000);
        wrong.push(format!("{} lost, raised from {first} to {last} ms", lost.len()));
    }
    let unheard = unheard.len() as u64;
    if unheard > rate * UNHEARD.as_secs() {
        wrong.push(format!("only the victim was sent {unheard}: another took over too late"));
    }
    let is_harmless = matches!(case.fault, Fault::Cancel | Fault::Nothing);
    if is_harmless && report.twice > 0 {
        wrong.push(format!("{} answered twice, though nothing failed", report.twice));
    }
    if report.stray > 0 {
        wrong.push(format!("{} answers to nothing", report.stray));
    }
    Trial {
        protocol: case.protocol.to_string(),
        victim: case.victim.to_string(),
        fault: case.fault.to_string(),
        phase: case.phase.name,
        ended: Ended::Overdue,
        over_ms: 0,
        answered: report.answered,
        lost: lost.len() as u64,
        unheard_by_survivors: unheard,
        unheard: report.unheard,
        twice: report.twice,
        reordered: report.reordered,
        recovery_us: 0,
        longest_gap_us: report.longest_gap_us,
        wrong,
    }
}

/// Returns the nodes' metrics of held and dropped messages, to help explain a loss.
async fn dropped(lab: &Lab) -> String {
    let mut found = vec![];
    for node in lab.cluster.ids() {
        let Ok((_, metrics)) = lab.cluster.http(node, "/metrics").await else { continue };
        let is_relevant = |line: &&str| {
            ["baton_fenced", "baton_floods_refused", "baton_migration_packets"]
                .iter()
                .any(|name| line.starts_with(name))
        };
        let lines: Vec<&str> = metrics.lines().filter(is_relevant).collect();
        found.push(format!("node {node}: {}", lines.join(", ")));
    }
    found.join("; ")
}

/// Returns a violation if the switch accepted a write of the old owner after the new owner's first answer.
fn second_writer(moments: &[Moment], parts: &Assignment, owner: u64) -> Option<String> {
    let writes = |by: u64| {
        moments.iter().filter(move |moment| {
            moment.by == by && matches!(moment.what, What::Answer(_) | What::FlowMod)
        })
    };
    if owner == parts.source {
        return None;
    }
    let first = writes(owner).find(|moment| matches!(moment.what, What::Answer(_)))?;
    let late = writes(parts.source).find(|moment| moment.at > first.at)?;
    Some(format!("node {} wrote {late:?} after node {owner}'s {first:?}", parts.source))
}

/// Returns a violation if the fault does not explain how the migration ended.
fn unexpected(case: &Case, ended: Ended, over: &Result<Migrated, Failure>) -> Option<String> {
    let cancelled = |over: &Migrated| {
        over.aborted_because.as_ref().is_some_and(|because| because.contains("cancelled"))
    };
    match (case.fault, ended) {
        (Fault::Nothing, Ended::Done) | (Fault::Cancel, Ended::Done) => None,
        (Fault::Cancel, Ended::Aborted) if over.as_ref().is_ok_and(cancelled) => None,
        (Fault::Nothing | Fault::Cancel, _) => Some(format!("ended as {over:?}")),
        (_, _) => None,
    }
}

/// `--timeout` of every migration.
const DEADLINE: Duration = Duration::from_secs(5);
/// Detection of a death, an election before it, and the report.
const MARGIN: Duration = Duration::from_secs(4);
/// For how long a victim may be the only one that is asked: an election, the detection of its death, a claim.
const UNHEARD: Duration = Duration::from_secs(4);
const TRAP_LIMIT: Duration = Duration::from_secs(4);
/// How long a fault lasts: longer than `timing.detect_ms` and an election.
const HOLD: Duration = Duration::from_secs(2);
/// Less than `timing.lease_ms`.
const BLINK: Duration = Duration::from_millis(150);
/// More than a winner waits for its source.
const COMA: Duration = Duration::from_secs(7);
/// How long nothing may come before what is missing counts as lost.
const QUIET: Duration = Duration::from_millis(1_500);

#[cfg(test)]
mod tests {
    use super::*;

    const PARTS: Assignment =
        Assignment { source: 1, winner: 2, loser: 3, leader: 4, victim: None, observer: 3 };

    fn moment(at_ms: u64, by: u64, what: What) -> Moment {
        Moment { at: Duration::from_millis(at_ms), by, what }
    }

    #[test]
    fn a_write_of_the_old_owner_after_the_new_one_s_answer_is_found() {
        let mut moments = vec![
            moment(1, 1, What::Answer(0)),
            moment(2, 2, What::FlowMod),
            moment(3, 1, What::FlowMod),
            moment(4, 2, What::Answer(1)),
            moment(5, 1, What::Barrier),
        ];
        assert_eq!(second_writer(&moments, &PARTS, 2), None);
        assert_eq!(second_writer(&moments, &PARTS, 1), None, "it is the owner still");
        moments.push(moment(6, 1, What::Answer(2)));
        assert!(second_writer(&moments, &PARTS, 2).unwrap().contains("node 1 wrote"));
    }

    #[test]
    fn what_only_the_victim_received_is_no_loss_unless_it_only_blinked() {
        let phase = super::super::plan::Phase { name: "opened", heard: None };
        let case = |fault| Case {
            protocol: migration::ownership::Protocol::Erc,
            victim: super::super::plan::Victim::Source,
            fault,
            phase,
        };
        let mut ledger = Ledger::default();
        ledger.raise_to(0, Recipients::from_iter([1]));
        let parts = Assignment { victim: Some(1), ..PARTS };
        let killed = verdict(&case(Fault::Kill), &parts, &ledger, &[], 1);
        assert_eq!((killed.lost, killed.unheard_by_survivors), (0, 1));
        assert!(killed.wrong.is_empty());
        let blinked = verdict(&case(Fault::Blink), &parts, &ledger, &[], 1);
        assert_eq!((blinked.lost, blinked.wrong.len()), (1, 1));
    }
}
