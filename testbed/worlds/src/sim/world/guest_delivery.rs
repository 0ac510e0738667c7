//! What `docs/guest-reference.md` permits for a packet-in beyond the [oracle](vswitch::oracle). Each rule quotes its sentence.

use crate::sim::event_queue::Micros;
use migration::{MigrationId, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use vswitch::oracle::{
    Answer, Case, Fault, Harm, History, MAX_REPEATS, Mode, Span, Violation, Wrong,
};

/// Which guest had to answer which packet-in of one switch.
#[derive(Debug, Default)]
pub(super) struct GuestDelivery {
    /// The nodes that have queued each packet-in for their guests, and when.
    pub(super) queued: BTreeMap<u64, Vec<(NodeId, Micros)>>,
    pub(super) moves: BTreeMap<MigrationId, Move>,
    /// When the switch has granted roles, and to whom.
    pub(super) roles: Vec<(NodeId, Micros)>,
}

/// A move that has changed the owner.
#[derive(Debug)]
pub(super) struct Move {
    pub(super) source: NodeId,
    pub(super) candidates: Vec<NodeId>,
    /// The winner and its heirs, each with the time when it became the owner.
    pub(super) owners: BTreeMap<NodeId, Micros>,
    /// From that change to its end.
    pub(super) span: Span,
}

/// "A late packet-out is passed on for at least 3 s".
const LATE_FOR: Micros = 3_000_000;
/// The nodes "need about half a second after a move to learn that no answer is left".
const SETTLES_IN: Micros = 500_000;
/// The time after a failure in which its gap must be reported: 3 s of silence, and a few ticks.
const REPORTED_WITHIN: Micros = 4_000_000;

impl GuestDelivery {
    /// Takes the faults of `all` nodes, because a former owner with late answers may be no standby.
    pub(super) fn judge(&self, all: &Case, history: &History) -> Vec<Violation> {
        let case = &all.clone().of_holders(history);
        let mut found = BTreeMap::<Wrong, Vec<u64>>::new();
        let repeats = self.charge_repeats(case, history, &mut found);
        for Violation { wrong, packets } in case.judge(&self.rebuild(history, repeats)) {
            for number in packets {
                let wrong = match history.get(number).and_then(|packet| packet.first) {
                    None => self.judge_loss(all, number, wrong),
                    // "Later ones are forwarded, and can follow those of the new guest."
                    Some(first) if wrong == Wrong::OutOfOrder && self.is_late(number, first) => {
                        None
                    }
                    Some(_) => Some(wrong),
                };
                if let Some(wrong) = wrong {
                    found.entry(wrong).or_default().push(number);
                }
            }
        }
        found.into_iter().map(|(wrong, packets)| Violation { wrong, packets }).collect()
    }

    /// "They are lost if the former owner's guest, or a node on the way of its late answer, fails at that moment. The nodes count
    /// that as the gap `late-answer`."
    fn judge_loss(&self, case: &Case, number: u64, wrong: Wrong) -> Option<Wrong> {
        let verdicts =
            self.queued(number).map(|&queued| self.judge_late_loss(case, number, queued, wrong));
        verdicts.min().unwrap_or(Some(wrong))
    }

    /// The same for one of the guests that had the packet-in.
    fn judge_late_loss(
        &self,
        case: &Case,
        number: u64,
        (node, from): (NodeId, Micros),
        wrong: Wrong,
    ) -> Option<Wrong> {
        let Some(first) = self.move_after(node, from) else { return Some(wrong) };
        let mut way = Span { from, until: first.span.until.saturating_add(LATE_FOR) };
        // An answer waits while the switch moves on.
        way.until = self
            .moves_in(way)
            .map(|next| next.span.until.saturating_add(SETTLES_IN))
            .fold(way.until, Micros::max);
        let Some(failed_until) =
            self.faults_in(case, number, way, Wrong::Lost).map(|(_, at)| at.until).max()
        else {
            return Some(wrong);
        };
        let due = Span { from, until: way.until.max(failed_until).saturating_add(REPORTED_WITHIN) };
        (!is_reported(case, due)).then_some(Wrong::Unreported)
    }

    /// Returns whether the switch has moved away from a guest before its answer came.
    fn is_late(&self, number: u64, answer: Answer) -> bool {
        let mut moves = self.queued(number).filter_map(|&(node, at)| self.move_after(node, at));
        moves.any(|next| next.span.from <= answer.at)
    }

    /// "A crash repeats at most 32 packets that the guest has sent on unchanged". A new owner also confirms the former guest's
    /// answers, so its failure may repeat those. Charges each repeat to such a failure; returns the repeats that have none.
    fn charge_repeats(
        &self,
        case: &Case,
        history: &History,
        found: &mut BTreeMap<Wrong, Vec<u64>>,
    ) -> Vec<(u64, Answer)> {
        let mut repeats = Vec::new();
        for (number, packet) in history.packets() {
            // "A slow one may answer a few packet-ins twice around a move": as a copy, and as its own.
            let is_replayed = packet.repeats.len() <= self.queued(number).count();
            for (&before, &repeat) in
                packet.first.iter().chain(&packet.repeats).zip(&packet.repeats)
            {
                if !(is_replayed && self.was_held(number, before, repeat)) {
                    repeats.push((number, repeat));
                }
            }
        }
        repeats.sort_by_key(|(_, repeat)| repeat.at);
        let mut charged = vec![Vec::new(); case.faults.len()];
        repeats.retain(|&(number, repeat)| {
            let life = Span { until: repeat.at, ..history.life(number) };
            let causes =
                |span| self.faults_in(case, number, span, Wrong::Repeated).map(|(fault, _)| fault);
            if case.promise.mode == Mode::BestEffort || causes(life).next().is_none() {
                return true;
            }
            let is_gap = || case.exceeds_cover(life) && is_reported(case, life);
            // No replay has taken part: a guest that has hung answers its copy too.
            let is_copy = self.queued(number).count() == 1
                && history.get(number).is_some_and(|packet| packet.repeats.len() == 1)
                && self.is_late(number, repeat);
            // A target whose invitation was lost replays seconds after that fault.
            let from = self.moves_in(life).map(|it| it.span.from).fold(life.from, Micros::min);
            if !is_copy
                && !charge(
                    &mut charged,
                    causes(Span { from, ..life }).collect(),
                    &mut BTreeSet::new(),
                )
                && !is_gap()
            {
                found.entry(Wrong::RepeatedBeyondLimit).or_default().push(number);
            }
            false
        });
        repeats
    }

    /// Returns the history with only these repeats. A node keeps no copy of what it has left to its guest.
    fn rebuild(&self, history: &History, repeats: Vec<(u64, Answer)>) -> History {
        let (mut rebuilt, mut firsts) = (History::default(), Vec::new());
        for (number, packet) in history.packets() {
            let losers = self.queued(number).filter(|_| packet.first.is_none());
            rebuilt.raise(
                packet.raised_at,
                losers.fold(packet.recipients, |holders, (node, _)| holders.without(node.0)),
            );
            firsts.extend(packet.first.map(|first| (packet.is_out_of_order, (number, first))));
        }
        firsts.sort_by_key(|&(is_out_of_order, _)| is_out_of_order);
        for (number, answer) in firsts.into_iter().map(|(_, first)| first).chain(repeats) {
            rebuilt.answer(number, answer);
        }
        rebuilt
    }

    /// "A replay also repeats the packet-ins whose answers were late. These do not count towards the limit of 32." Returns whether
    /// even the first of two answers has come through another node, or one that took its role anew after the former guest had the packet-in.
    fn was_held(&self, number: u64, before: Answer, repeat: Answer) -> bool {
        let queued: Vec<_> = self.queued(number).filter(|(_, at)| *at <= repeat.at).collect();
        let [.., &(former, since), _] = queued[..] else { return false };
        let is_later =
            |&(node, at): &(NodeId, Micros)| node == former && (since..=before.at).contains(&at);
        before.by != former.0 || self.roles.iter().any(is_later)
    }

    /// Returns the faults within `span` of the nodes that had a packet-in for their guests, or have got the switch meanwhile.
    /// Each has its index. The failure of a move's candidate also leads to a replay, and so does one that the log hears of late.
    fn faults_in(
        &self,
        case: &Case,
        number: u64,
        span: Span,
        wrong: Wrong,
    ) -> impl Iterator<Item = (usize, Span)> {
        let is_repeat = wrong == Wrong::Repeated;
        let recovery = if is_repeat { case.promise.recovery_us } else { 0 };
        case.faults.iter().enumerate().filter_map(move |(index, &Fault { harm, span: lasts })| {
            let lasts = Span { until: lasts.until.saturating_add(recovery), ..lasts };
            // An owner whose lease has lapsed meanwhile may be replaced like a failed one.
            if is_repeat && harm == Harm::StopsLog && self.queued(number).count() > 1 {
                return lasts.overlaps(span).then_some((index, lasts));
            }
            let (Harm::Forgets(failed) | Harm::Silences(failed)) = harm else { return None };
            let parties = self
                .moves_in(span)
                .flat_map(|next| next.owners.keys().copied().chain([next.source]));
            let candidates =
                self.moves_in(span).filter(|_| is_repeat).flat_map(|next| &next.candidates);
            let mut nodes = self
                .queued(number)
                .map(|&(node, _)| node)
                .chain(parties)
                .chain(candidates.copied());
            (lasts.overlaps(span) && nodes.any(|node| node.0 == failed)).then_some((index, lasts))
        })
    }

    fn queued(&self, number: u64) -> impl Iterator<Item = &(NodeId, Micros)> {
        self.queued.get(&number).into_iter().flatten()
    }

    /// Returns the move that has ended the time as owner which `node` had at `at`.
    fn move_after(&self, node: NodeId, at: Micros) -> Option<&Move> {
        let is_arrival = |next: &Move| next.owners.get(&node).is_some_and(|since| *since <= at);
        let next = self.moves.values().find(|next| next.span.until >= at && !is_arrival(next));
        next.filter(|next| next.source == node)
    }

    fn moves_in(&self, span: Span) -> impl Iterator<Item = &Move> {
        self.moves.values().filter(move |next| next.span.overlaps(span))
    }
}

/// Charges a repeat to one of its `causes`; returns whether one has room. Each fault has the causes of the repeats that are `charged`
/// to it, and makes room by passing one on to another cause.
fn charge(
    charged: &mut [Vec<Vec<usize>>],
    causes: Vec<usize>,
    tried: &mut BTreeSet<usize>,
) -> bool {
    for &fault in &causes {
        if !tried.insert(fault) {
            continue;
        }
        let count = charged[fault].len();
        if (count as u64) < MAX_REPEATS {
            charged[fault].push(causes);
            return true;
        }
        for place in 0..count {
            let other = charged[fault][place].clone();
            if charge(charged, other, tried) {
                charged[fault][place] = causes;
                return true;
            }
        }
    }
    false
}

fn is_reported(case: &Case, span: Span) -> bool {
    case.reports.iter().any(|report| report.overlaps(span))
}
