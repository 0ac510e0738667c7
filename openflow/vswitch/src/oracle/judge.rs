//! The promises of `docs/failover.md`, as rules for one packet-in.
//!
//! A packet-in is *passed over* when a later one is answered before it. Only faults between its raising and that moment count for
//! its loss, so no fault excuses what happened before it, or long after it.

use super::{Answer, History, Packet, Recipients};
use std::collections::BTreeMap;
use std::fmt;

/// All that the oracle knows besides the history.
#[derive(Clone, Debug)]
pub struct Case {
    /// What the settings promise.
    pub promise: Promise,
    /// What was injected.
    pub faults: Vec<Fault>,
    /// When the nodes have reported gaps or dropped packet-ins.
    pub reports: Vec<Span>,
}

/// The settings of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Promise {
    /// The delivery.
    pub mode: Mode,
    /// The standbys of the switch. They cover as many failed nodes.
    pub standbys: u64,
    /// The packet-ins that a node may keep.
    pub held_limit: u64,
    /// The time after a fault in which a node gets in step again, or is replaced.
    pub recovery_us: u64,
}

/// The delivery of a switch.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Mode {
    /// The failure of a node may lose and repeat packet-ins.
    BestEffort,
    /// None is lost, and a failure repeats at most [`MAX_REPEATS`].
    AtLeastOnce,
    /// None is lost, repeated or out of order.
    ExactlyOnce,
}

/// One injected fault.
#[derive(Clone, Copy, Debug)]
pub struct Fault {
    /// What it does.
    pub harm: Harm,
    /// For how long.
    pub span: Span,
}

/// What a fault does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Harm {
    /// This node loses its copies, and what the switch sends it meanwhile: its process or its connection ends.
    Forgets(u64),
    /// This node keeps its memory, but does not work or cannot be reached.
    Silences(u64),
    /// This node tells the switch that it wants no more copies, as a standby does that is replaced. That is no failure.
    Dismisses(u64),
    /// This node becomes master, and goes on without the copies of the nodes that are silent then. That is no failure.
    TakesOver(u64),
    /// The log stands still. That permits nothing, but no failed node recovers meanwhile.
    StopsLog,
    /// The log has this node as an owner, a standby or a candidate, which an idle switch does not show. That is no failure.
    Follows(u64),
}

/// A time, with both of its ends.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Span {
    /// Its beginning.
    pub from: u64,
    /// Its end.
    pub until: u64,
}

/// The packet-ins that have broken one rule.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Violation {
    /// The rule.
    pub wrong: Wrong,
    /// Their numbers, in ascending order.
    pub packets: Vec<u64>,
}

/// A broken rule.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Wrong {
    /// Lost, although no more nodes have failed than the delivery covers.
    Lost,
    /// Lost, although this node still had a copy.
    LostByHolder(u64),
    /// Repeated, although no failure permits that.
    Repeated,
    /// Repeated after a failure that has repeated [`MAX_REPEATS`] others.
    RepeatedBeyondLimit,
    /// Out of order, although no failure permits that.
    OutOfOrder,
    /// Lost, repeated or out of order in a gap that no node has reported.
    Unreported,
}

/// The answers that one failure may repeat with [`Mode::AtLeastOnce`].
pub const MAX_REPEATS: u64 = 32;
/// The time after which a target whose invitation was lost takes over, as in a crash (`Forward` in `docs/protocols.md`).
const HAND_OVER_WAIT_US: u64 = 5_000_000;

impl Case {
    /// Judges a history whose packet-ins will get no more answers.
    pub fn judge(&self, history: &History) -> Vec<Violation> {
        let case = &self.clone().of_holders(history);
        let mut judge = Judge { case, history, failures: case.failures() };
        let mut found = BTreeMap::<Wrong, Vec<u64>>::new();
        for ((number, packet), passed) in history.packets().zip(passed_over(history)) {
            for wrong in judge.packet(number, packet, passed) {
                found.entry(wrong).or_default().push(number);
            }
        }
        found.into_iter().map(|(wrong, packets)| Violation { wrong, packets }).collect()
    }

    /// Leaves out the failures of nodes that were neither owner nor standby. The switch shows which nodes were: they have got the
    /// packet-ins of that time, or have become its master. While a standby is missing there, any node may be that one.
    #[must_use]
    pub fn of_holders(mut self, history: &History) -> Self {
        let all = self.faults.clone();
        let standbys =
            if self.promise.mode == Mode::BestEffort { 0 } else { self.promise.standbys };
        self.faults.retain(|&Fault { harm, span }| {
            let (Harm::Forgets(node) | Harm::Silences(node)) = harm else { return true };
            let mut earlier = (0..history.first_after(span.from))
                .rev()
                .map_while(|it| Some((it, history.get(it)?)));
            let is_answered = |it: &Packet| it.first.is_some_and(|answer| answer.at < span.from);
            let Some((first, packet)) = earlier.find(|(_, it)| is_answered(it)) else {
                return true;
            };
            let (numbers, span) =
                (first..=history.first_after(span.until), Span { from: packet.raised_at, ..span });
            numbers
                .filter_map(|it| history.get(it))
                .any(|it| it.recipients.contains(node) || it.recipients.count() <= standbys)
                || all.iter().any(|it| {
                    [Harm::TakesOver(node), Harm::Follows(node)].contains(&it.harm)
                        && it.span.overlaps(span)
                })
        });
        self
    }

    /// Returns whether more nodes have failed within `span` than the standbys cover.
    pub fn exceeds_cover(&self, span: Span) -> bool {
        failed(&self.failures(), span).count() > self.promise.standbys
    }

    /// Returns whether `life` began before a new switch had all its standbys, and each recipient of that time has failed within it.
    /// A mode is "in force only after each standby has received a checkpoint".
    pub fn precedes_cover(&self, history: &History, life: Span) -> bool {
        let is_covered = |(_, it): &(u64, &Packet)| it.recipients.count() > self.promise.standbys;
        let covered_from = history.packets().find(is_covered).map_or(0, |(number, _)| number);
        let number = history.first_after(life.from).checked_sub(1).filter(|it| *it < covered_from);
        let packet = number.and_then(|number| history.get(number));
        packet.is_some_and(|it| !it.recipients.outlive(failed(&self.failures(), life)))
    }

    /// Returns whether a node may have had to keep more packet-ins within `life` than its limit allows. It also keeps those whose
    /// answers no checkpoint has confirmed yet.
    pub fn exceeds_limit(&self, history: &History, life: Span) -> bool {
        // A backlog sheds beyond three quarters of the limit.
        let limit = self.promise.held_limit;
        let room = limit.saturating_sub(MAX_REPEATS.max(limit / 4));
        let Some(oldest) = history.first_after(life.until).checked_sub(room + 1) else {
            return false;
        };
        let is_done = |packet: &Packet| packet.first.is_some_and(|answer| answer.at < life.from);
        let kept = oldest..history.first_after(life.from);
        history.get(oldest).is_some() && !kept.filter_map(|number| history.get(number)).any(is_done)
    }

    fn failures(&self) -> Vec<Failure> {
        let stops = self.faults.iter().filter(|fault| fault.harm == Harm::StopsLog);
        let mut stops: Vec<Span> = stops.map(|fault| fault.span).collect();
        stops.sort_by_key(|stop| stop.from);
        let recovered = |at: u64| at.saturating_add(self.promise.recovery_us);
        let failure = |fault: &Fault| {
            let (Harm::Forgets(node) | Harm::Silences(node)) = fault.harm else { return None };
            let mut span = Span { until: recovered(fault.span.until), ..fault.span };
            for stop in &stops {
                if stop.overlaps(span) {
                    span.until = span.until.max(recovered(stop.until));
                }
            }
            Some(Failure { node, span, repeats_left: MAX_REPEATS })
        };
        self.faults.iter().filter_map(failure).collect()
    }
}

/// A fault of a node, up to the end of its recovery.
struct Failure {
    node: u64,
    span: Span,
    repeats_left: u64,
}

struct Judge<'a> {
    case: &'a Case,
    history: &'a History,
    failures: Vec<Failure>,
}

impl Judge<'_> {
    fn packet(&mut self, number: u64, packet: &Packet, passed: Option<Answer>) -> Vec<Wrong> {
        let Some(first) = packet.first else {
            return Vec::from_iter(self.loss(number, packet, passed).err());
        };
        let life = |answer: Answer| Span { from: packet.raised_at, until: answer.at };
        let mut wrong = Vec::new();
        if packet.is_out_of_order {
            wrong.extend(self.disorder(life(first)).err());
        }
        for again in &packet.repeats {
            wrong.extend(self.repeat(life(*again)).err());
        }
        wrong
    }

    fn loss(&self, number: u64, packet: &Packet, passed: Option<Answer>) -> Result<(), Wrong> {
        let life = Span { from: packet.raised_at, until: passed.map_or(u64::MAX, |it| it.at) };
        let failed = failed(&self.failures, life);
        if self.case.promise.mode == Mode::BestEffort {
            return if failed.count() > 0 { Ok(()) } else { self.check_gap(life, Wrong::Lost) };
        }
        let mut recipients = packet.recipients.numbers().into_iter();
        // The node that goes on needs nobody else to find its own copies.
        let goes_on =
            |node| passed.is_some_and(|it| it.by == node) && !self.is_left_out(node, life);
        let is_out_of_reach = |node| failed.contains(node) && !goes_on(node);
        let holder =
            recipients.find(|&node| !is_out_of_reach(node) && self.keeps(node, number, life));
        match holder {
            Some(node) if !self.case.exceeds_limit(self.history, life) => {
                Err(Wrong::LostByHolder(node))
            }
            None if self.case.precedes_cover(self.history, life) => self.check_report(life),
            None if self.lies_in_blackout(number, life.from) => self.check_report(life),
            _ => self.check_gap(life, Wrong::Lost),
        }
    }

    /// Returns whether more nodes have failed than the standbys cover, and no owner has answered from then until a packet-in was
    /// raised. No standby gets in step without an owner.
    fn lies_in_blackout(&self, number: u64, raised_at: u64) -> bool {
        let earlier = (0..number).rev().map_while(|number| self.history.get(number));
        let served_at = earlier.filter_map(|it| Some(it.first?.at)).find(|at| *at < raised_at);
        served_at.is_some_and(|from| {
            failed(&self.failures, Span { from, until: raised_at }).count()
                > self.case.promise.standbys
        })
    }

    /// Returns whether another node has taken over within `life` while `node` was silent.
    fn is_left_out(&self, node: u64, life: Span) -> bool {
        let faults = self.case.faults.iter().filter(|it| it.span.overlaps(life));
        let was_silent = |span| {
            faults.clone().any(|it| it.harm == Harm::Silences(node) && it.span.overlaps(span))
        };
        faults
            .clone()
            .any(|it| matches!(it.harm, Harm::TakesOver(by) if by != node) && was_silent(it.span))
    }

    /// Returns whether a recipient still has its copy at the end of `life`. A standby that is replaced gets no later
    /// packet-ins, and its successor has its copies.
    fn keeps(&self, node: u64, number: u64, life: Span) -> bool {
        let forgets = |fault: &Fault| {
            [Harm::Forgets(node), Harm::Dismisses(node)].contains(&fault.harm)
                && fault.span.overlaps(life)
        };
        let later = number..self.history.first_after(life.until);
        let mut later = later.filter_map(|number| self.history.get(number));
        !self.case.faults.iter().any(forgets) && later.all(|it| it.recipients.contains(node))
    }

    /// Judges the repeat of an answer. Each counts against the limit of one failure.
    fn repeat(&mut self, life: Span) -> Result<(), Wrong> {
        let lately = Span { from: life.from.saturating_sub(HAND_OVER_WAIT_US), ..life };
        let is_cause = |failure: &Failure| failure.span.overlaps(lately);
        match self.case.promise.mode {
            Mode::BestEffort if failed(&self.failures, lately).count() > 0 => Ok(()),
            // The repeats of a gap must not use up the limit of a failure that comes at the same time.
            _ if self.check_gap(life, Wrong::Repeated).is_ok() => Ok(()),
            Mode::AtLeastOnce if self.failures.iter().any(is_cause) => {
                let cause = self.failures.iter_mut().find(|it| is_cause(it) && it.repeats_left > 0);
                let Some(cause) = cause else {
                    return self.check_gap(life, Wrong::RepeatedBeyondLimit);
                };
                cause.repeats_left -= 1;
                Ok(())
            }
            _ => self.check_gap(life, Wrong::Repeated),
        }
    }

    fn disorder(&self, life: Span) -> Result<(), Wrong> {
        if self.case.promise.mode != Mode::ExactlyOnce && failed(&self.failures, life).count() > 0 {
            return Ok(());
        }
        self.check_gap(life, Wrong::OutOfOrder)
    }

    /// Permits what is `wrong` only beyond a documented limit, and with a report.
    fn check_gap(&self, life: Span, wrong: Wrong) -> Result<(), Wrong> {
        let exceeds_cover = failed(&self.failures, life).count() > self.case.promise.standbys;
        if exceeds_cover || self.case.exceeds_limit(self.history, life) {
            self.check_report(life)
        } else {
            Err(wrong)
        }
    }

    fn check_report(&self, life: Span) -> Result<(), Wrong> {
        let is_reported = self.case.reports.iter().any(|report| report.overlaps(life));
        if is_reported { Ok(()) } else { Err(Wrong::Unreported) }
    }
}

fn failed(failures: &[Failure], span: Span) -> Recipients {
    failures.iter().filter(|failure| failure.span.overlaps(span)).map(|it| it.node).collect()
}

/// Returns for each packet-in the earliest answer to a later one.
fn passed_over(history: &History) -> impl Iterator<Item = Option<Answer>> {
    let mut earliest: Option<Answer> = None;
    let backwards = history.packets().rev().map(|(_, packet)| {
        let with_this = packet.first.into_iter().chain(earliest).min_by_key(|answer| answer.at);
        std::mem::replace(&mut earliest, with_this)
    });
    Vec::from_iter(backwards).into_iter().rev()
}

impl Span {
    /// Returns one moment.
    pub fn at(moment: u64) -> Self {
        Self { from: moment, until: moment }
    }

    /// Returns whether the two have a moment in common.
    pub fn overlaps(self, other: Self) -> bool {
        self.from <= other.until && other.from <= self.until
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let first = self.packets.first().copied().unwrap_or_default();
        write!(f, "{} packet-ins from number {first} on are ", self.packets.len())?;
        match self.wrong {
            Wrong::Lost => write!(f, "lost, although the delivery covers the faults"),
            Wrong::LostByHolder(node) => write!(f, "lost, although node {node} had them"),
            Wrong::Repeated => write!(f, "repeated, although no fault permits that"),
            Wrong::RepeatedBeyondLimit => write!(f, "repeated beyond the limit of {MAX_REPEATS}"),
            Wrong::OutOfOrder => write!(f, "out of order, although no fault permits that"),
            Wrong::Unreported => write!(f, "lost, repeated or late in a gap that no node reported"),
        }
    }
}
