//! What waits to be told to the audit trail: alike deeds gathered to one, and each told less and less often.
//!
//! ```text
//!  gather ──> by who, what and from which host ──> due after 1, 2, 4 … 64 s, if the share allows ──> waiting ──> Op::Note
//!  enqueue ───────────────────────────────────────────────────────────────────────────────────────────┘
//! ```

use super::share::Shares;
use migration::ownership::{Deed, MAX_DEEDS, Origin};
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::time::{Duration, Instant};

/// What waits to be told.
#[derive(Debug, Default)]
pub(super) struct Desk {
    /// Deeds by their kind; beside these of people and of strangers one for all that have no place of their own.
    gathered: BTreeMap<Kind, Gathered>,
    /// What is due, oldest first.
    waiting: VecDeque<Deed>,
    /// What is told of deeds that were gathered counts by itself: nobody hides a refusal behind many changes.
    shares: Shares,
}

/// What makes deeds alike.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Kind {
    /// Whether a certificate says who it was.
    certified: bool,
    actor: String,
    action: String,
    refused: bool,
    /// From where, unless the name tells enough.
    host: Option<IpAddr>,
}

/// Deeds that are alike.
#[derive(Debug)]
struct Gathered {
    /// The first of them since it was last told, with their number.
    deed: Option<Deed>,
    /// Whether another was of something else, or for another reason.
    differs: bool,
    /// When it may be told.
    due: Instant,
    /// How long after that the next may be.
    wait: Duration,
}

impl Kind {
    fn of(deed: &Deed, host: IpAddr) -> Self {
        let certified = deed.origin.certified;
        Self {
            certified,
            actor: deed.actor.clone(),
            action: deed.action.clone(),
            refused: deed.outcome.is_refused(),
            host: (!certified).then_some(host),
        }
    }

    /// Returns the kind of all that find no place: they are told as one.
    fn others(&self) -> Self {
        let (actor, action) = (String::new(), OTHERS.to_owned());
        Self { actor, action, host: None, ..self.clone() }
    }

    /// Returns in whose share it is told.
    fn holder(&self) -> &str {
        if self.certified { &self.actor } else { "" }
    }
}

impl Gathered {
    fn add(&mut self, deed: Deed) -> bool {
        let Some(known) = &mut self.deed else {
            (self.deed, self.differs) = (Some(deed), false);
            return false;
        };
        known.times = known.times.saturating_add(deed.times);
        self.differs |= (&known.object, &known.reason) != (&deed.object, &deed.reason);
        true
    }

    fn take(&mut self) -> Option<Deed> {
        let mut deed = self.deed.take()?;
        if self.differs {
            deed.object = format!("{}{AND_OTHERS}", deed.object);
        }
        Some(deed)
    }
}

impl Desk {
    /// Adds a deed to those like it; returns whether it was only counted into another.
    pub(super) fn gather(&mut self, host: IpAddr, deed: Deed, now: Instant) -> bool {
        let own = Kind::of(&deed, host);
        let alike = self.gathered.keys().filter(|kind| kind.certified == own.certified).count();
        let has_place = self.gathered.contains_key(&own) || alike < MAX_KINDS;
        let (kind, deed) = if has_place { (own, deed) } else { (own.others(), nameless(deed)) };
        let first = Gathered { deed: None, differs: false, due: now, wait: EVERY };
        self.gathered.entry(kind).or_insert(first).add(deed)
    }

    /// Takes what is to be told now, no more than one command may carry; and returns how many were dropped.
    pub(super) fn take(&mut self, now: Instant) -> (Vec<Deed>, u64) {
        let lost = self.call_due(now);
        (self.next(), lost)
    }

    /// Takes whatever is left, due or not, no more than one command may carry; and returns how many were dropped.
    pub(super) fn take_last(&mut self) -> (Vec<Deed>, u64) {
        let mut lost = 0;
        while self.waiting.len() < MAX_DEEDS
            && let Some((_, mut kind)) = self.gathered.pop_first()
        {
            lost += kind.take().map_or(0, |deed| self.enqueue(deed));
        }
        (self.next(), lost)
    }

    /// Lets a deed wait; returns how many were dropped for it.
    pub(super) fn enqueue(&mut self, deed: Deed) -> u64 {
        self.waiting.push_back(deed);
        self.shorten()
    }

    /// Takes back what could not be told; returns how many were dropped for it.
    pub(super) fn give_back(&mut self, deeds: Vec<Deed>) -> u64 {
        deeds.into_iter().rev().for_each(|deed| self.waiting.push_front(deed));
        self.shorten()
    }

    fn next(&mut self) -> Vec<Deed> {
        let most = self.waiting.len().min(MAX_DEEDS);
        self.waiting.drain(..most).collect()
    }

    /// Moves what is due to what waits, as far as the shares allow; returns how many were dropped by that.
    fn call_due(&mut self, now: Instant) -> u64 {
        let is_due = |kind: &Gathered| kind.deed.is_some() && kind.due <= now;
        let mut due: Vec<_> = self.gathered.iter_mut().filter(|(_, kind)| is_due(kind)).collect();
        // Where a share does not allow all, the most frequent is told first.
        due.sort_by_key(|(_, kind)| Reverse(kind.deed.as_ref().map_or(0, |deed| deed.times)));
        let mut told = Vec::new();
        for (kind, gathered) in due {
            if self.shares.take(kind.holder(), now) {
                told.extend(gathered.take());
                gathered.due = now + gathered.wait;
                gathered.wait = (gathered.wait * 2).min(LONGEST_WAIT);
            }
        }
        self.gathered.retain(|_, kind| kind.deed.is_some() || now < kind.due + kind.wait);
        told.into_iter().map(|deed| self.enqueue(deed)).sum()
    }

    /// Drops the oldest that there is no room for, and returns how many.
    fn shorten(&mut self) -> u64 {
        let excess = self.waiting.len().saturating_sub(MAX_WAITING);
        self.waiting.drain(..excess);
        excess as u64
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.gathered.values().all(|kind| kind.deed.is_none())
    }

    #[cfg(test)]
    pub(super) fn kinds(&self) -> usize {
        self.gathered.len()
    }
}

/// Returns what is told of deeds that have no place of their own: the number, and the words of the first.
fn nameless(deed: Deed) -> Deed {
    let origin = Origin { address: String::new(), certified: false, ..deed.origin };
    let (actor, object) =
        (String::new(), "several, from many hosts or under many names".to_owned());
    Deed { actor, origin, object, action: OTHERS.to_owned(), ..deed }
}

/// How often deeds are told to the log.
pub(super) const EVERY: Duration = Duration::from_secs(1);
/// Longest time between two tellings of one kind that goes on and on.
const LONGEST_WAIT: Duration = Duration::from_secs(64);
/// Kinds of deeds that are told apart at once, of people and of strangers each.
pub(super) const MAX_KINDS: usize = 64;
/// What those do who find no place.
const OTHERS: &str = "others";
const AND_OTHERS: &str = ", and others";
/// Deeds that wait for the log; the oldest is dropped first.
pub(super) const MAX_WAITING: usize = 256;
