//! The audit trail: who did what, why and from where, done or refused, each entry sealing all before it.
//!
//! A command that somebody outside asked for gets its entry in the same step as its effect; what never came to a command
//! (an unauthenticated client, a caller without the role) is told by the node that refused it, in an [`Op::Note`](super::Op::Note).
//!
//! ```text
//!  anchor ──> entry n ──> entry n+1 ──> … ──> head          hash(n+1) = SHA-256(hash(n) | encoding of n+1)
//!  (forgotten)  KEPT_ENTRIES at most
//! ```
//!
//! The chain finds what was changed, left out or put in later, by whoever knows one hash of it from before: it is no
//! signature. All replicas keep the same chain, and their heads can be compared.
//!
//! # Encoding
//!
//! What is hashed, in this order; numbers are big-endian, a text is its length in bytes (2) and its UTF-8:
//!
//! | bytes | what |
//! |---|---|
//! | 13 | `baton-audit-1` |
//! | 32 | hash of the entry before; zeros before the first |
//! | 8 | sequence number, from 1 |
//! | 8 | wall clock in milliseconds since 1970 |
//! | 8 | node that was asked |
//! | 1 | 1 if a certificate said who asked, else 0 |
//! | 1 | 1 if it was done, 0 if it was refused |
//! | 4 | how often it happened since it was last told |
//! | 2 + n, six times | actor, address, action, object, reason, outcome |

use super::apply::{Entry as Carried, Outcome};
use super::{AuditRecord, Done, MAX_AUDIT_RECORDS, Refusal};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::VecDeque;
use std::fmt;
use std::str::FromStr;

/// Entries that are kept; the oldest is forgotten first, and its hash stays as the anchor.
pub(crate) const KEPT_ENTRIES: usize = 4_096;

/// SHA-256 of an entry and all before it; its text is hexadecimal.
#[derive(Clone, Copy, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(transparent)]
pub struct Seal([u8; 32]);

/// A text that is no [`Seal`].
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("a hash is 64 hexadecimal digits")]
pub struct NoSeal;

impl fmt::Display for Seal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for Seal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Seal {
    type Err = NoSeal;

    fn from_str(text: &str) -> Result<Self, NoSeal> {
        hex::FromHex::from_hex(text).map(Self).map_err(|_| NoSeal)
    }
}

/// A place in the trail: the entry of that number, by its hash. Number 0 is the place before the first.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Place {
    /// Number of the entry.
    pub sequence: u64,
    /// Its hash.
    pub hash: Seal,
}

/// One entry of the trail.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Entry {
    /// Its number, one more than that of the entry before.
    pub sequence: u64,
    /// What it tells.
    pub deed: AuditRecord,
    /// Seals this entry and all before it.
    pub hash: Seal,
}

impl Entry {
    pub(super) fn after(before: Place, deed: AuditRecord) -> Self {
        let (sequence, deed) = (before.sequence + 1, deed.bounded());
        let hash = seal(before.hash, sequence, &deed);
        Self { sequence, deed, hash }
    }

    fn place(&self) -> Place {
        Place { sequence: self.sequence, hash: self.hash }
    }
}

/// Returns the hash of an entry, as the head of this file describes it.
fn seal(before: Seal, sequence: u64, deed: &AuditRecord) -> Seal {
    let mut hash = Sha256::new();
    hash.update(MAGIC);
    hash.update(before.0);
    for number in [sequence, deed.at_ms, deed.origin.node.0] {
        hash.update(number.to_be_bytes());
    }
    hash.update([u8::from(deed.origin.certified), u8::from(!deed.outcome.is_refused())]);
    hash.update(deed.times.to_be_bytes());
    for text in deed.texts() {
        // Texts are shorter by far; a longer one, which nobody could have written here, has another hash all the same.
        hash.update(u16::try_from(text.len()).unwrap_or(u16::MAX).to_be_bytes());
        hash.update(text);
    }
    Seal(hash.finalize().into())
}

/// The last `KEPT_ENTRIES` entries, and the place of the one before them.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Trail {
    anchor: Place,
    entries: VecDeque<Entry>,
}

/// What is wrong with a trail: its first entry that does not follow from those before.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Broken {
    /// Entries are missing, were put in, or changed places.
    #[error("entry {expected} is missing: after entry {} comes entry {found}", expected - 1)]
    Sequence {
        /// Number of the entry that should be there.
        expected: u64,
        /// Number of the one that is.
        found: u64,
    },
    /// The entry, or what it says of those before it, was changed.
    #[error("entry {sequence} was changed: its hash is {found}, and what it says gives {computed}")]
    Hash {
        /// Number of the entry.
        sequence: u64,
        /// The hash that it has.
        found: Seal,
        /// The hash that it should have.
        computed: Seal,
    },
    /// The trail ends before an entry that it is known to have had.
    #[error("entry {known} was there before, and now the trail ends with entry {ends}")]
    Truncated {
        /// Number of the last entry that was known.
        known: u64,
        /// Number of the last entry now.
        ends: u64,
    },
    /// Another entry was there before.
    #[error("entry {sequence} was another before: its hash was {before}, and is {now}")]
    Rewritten {
        /// Number of the entry.
        sequence: u64,
        /// The hash that it had.
        before: Seal,
        /// The hash that it has.
        now: Seal,
    },
    /// The trail does not go back to what is known of it.
    #[error("entries {} to {last} were forgotten since: nothing links the trail to entry {known}", known + 1)]
    Gap {
        /// Number of the last entry that was known.
        known: u64,
        /// Number of the last entry that was forgotten.
        last: u64,
    },
}

impl Trail {
    /// Returns a trail as somebody else tells it, to be verified.
    pub fn told(anchor: Place, entries: impl IntoIterator<Item = Entry>) -> Self {
        Self { anchor, entries: entries.into_iter().collect() }
    }

    /// Returns the place before the oldest entry that is kept.
    pub fn anchor(&self) -> Place {
        self.anchor
    }

    /// Returns the place of the newest entry.
    pub fn head(&self) -> Place {
        self.entries.back().map_or(self.anchor, Entry::place)
    }

    /// Returns the place of entry `sequence`, or of the anchor, if that is still known.
    pub fn place(&self, sequence: u64) -> Option<Place> {
        let mut places = [self.anchor].into_iter().chain(self.entries.iter().map(Entry::place));
        places.find(|place| place.sequence == sequence)
    }

    /// Returns the entries that are kept, oldest first.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = &Entry> + ExactSizeIterator {
        self.entries.iter()
    }

    /// Returns the entries after number `sequence` that are kept, oldest first.
    pub fn since(&self, sequence: u64) -> impl DoubleEndedIterator<Item = &Entry> {
        let known = sequence.saturating_sub(self.anchor.sequence);
        self.entries.iter().skip(usize::try_from(known).unwrap_or(usize::MAX))
    }

    /// Adds an entry, and forgets the oldest if there is no room for one more.
    pub(super) fn append(&mut self, deed: AuditRecord) {
        self.entries.push_back(Entry::after(self.head(), deed));
        if self.entries.len() > KEPT_ENTRIES
            && let Some(oldest) = self.entries.pop_front()
        {
            self.anchor = oldest.place();
        }
    }

    /// Recomputes every hash, and returns the place of the newest entry, or the first that is broken.
    pub fn verify(&self) -> Result<Place, Broken> {
        self.entries.iter().try_fold(self.anchor, |before, entry| {
            let Entry { sequence, ref deed, hash: found } = *entry;
            let expected = before.sequence.saturating_add(1);
            if sequence != expected {
                return Err(Broken::Sequence { expected, found: sequence });
            }
            let computed = seal(before.hash, sequence, deed);
            if computed != found {
                return Err(Broken::Hash { sequence, found, computed });
            }
            Ok(entry.place())
        })
    }

    /// Checks that this trail goes on from `known`, a place that it had before.
    pub fn continues(&self, known: Place) -> Result<(), Broken> {
        let (anchor, head) = (self.anchor, self.head());
        if known.sequence > head.sequence {
            return Err(Broken::Truncated { known: known.sequence, ends: head.sequence });
        }
        if known.sequence < anchor.sequence {
            return Err(Broken::Gap { known: known.sequence, last: anchor.sequence });
        }
        match self.place(known.sequence) {
            Some(now) if now == known => Ok(()),
            Some(Place { sequence, hash: now }) => {
                Err(Broken::Rewritten { sequence, before: known.hash, now })
            }
            None => Err(Broken::Sequence { expected: known.sequence, found: head.sequence }),
        }
    }
}

impl Carried<'_> {
    pub(super) fn note_records(&mut self, records: Vec<AuditRecord>) -> Outcome {
        if records.len() > MAX_AUDIT_RECORDS {
            return Err(Refusal::TooManyDeeds(records.len()));
        }
        records.into_iter().for_each(|deed| self.state.trail.append(deed));
        Ok(Done::Applied)
    }
}

const MAGIC: &[u8] = b"baton-audit-1";
