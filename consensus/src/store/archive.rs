//! A cluster's state in a file outside of any node: what `baton snapshot save` writes.
//!
//! ```text
//! "BATONARC" | length of the next record (4, big-endian) | record of the description | state (postcard)
//! ```
//!
//! The clients of 0.1 and 0.2 check a file before they keep it, and refuse newer forms. They get a description in the first form,
//! and a state of level 2 at most. The rest of the state follows the description inside its record, where they ignore it.
//! Later clients read that rest, and refuse a level above their own. Each level from 3 on therefore has its own place for the rest,
//! and the other places are empty: a client reads only the places of the levels that it knows.
//!
//! It holds no vote, membership or log entry, so it can only start a new cluster ([`restore`](super::restore)).

use super::record::{self, Flaw};
use crate::digest::crc64;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use state::{Level, Ownership};
use std::io::Read;

/// A state, and where it comes from.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Archive {
    /// Where it comes from.
    pub origin: Origin,
    /// The state.
    pub state: Ownership,
}

/// Where a state comes from.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Origin {
    /// Id of the cluster.
    pub cluster: u64,
    /// Last entry of the log that the state shows.
    pub applied: u64,
    /// Term of that entry.
    pub term: u64,
    /// Wall clock when it was saved, in milliseconds since 1970.
    pub saved_at_ms: u64,
}

impl Origin {
    /// Reads only the description of an archive; `None` if that is damaged, or of a later release.
    pub fn read(mut file: impl Read) -> Option<Self> {
        let (mut start, mut header) = ([0; MAGIC.len() + 4], Vec::new());
        file.read_exact(&mut start).ok()?;
        let header_len = u32::from_be_bytes(start.strip_prefix(MAGIC)?.try_into().ok()?);
        file.take(header_len.into()).read_to_end(&mut header).ok()?;
        Some(with_rest::<0>(&header).ok()?.0.origin)
    }
}

/// What is in front of the state.
#[derive(Deserialize, Serialize)]
struct Header {
    origin: Origin,
    state_digest: u64,
    state_len: u64,
}

impl Archive {
    /// Returns the digest of the state.
    pub fn digest(&self) -> u64 {
        crate::digest(&self.state)
    }

    /// Returns the archive as it is written to a file.
    pub fn to_bytes(&self) -> Result<Vec<u8>, String> {
        let state = self.state.to_bytes().map_err(|error| error.to_string())?;
        file(self.state.level(), &self.header(&state), &state)
    }

    /// Returns the archive as a file that the clients of all releases accept. This release restores all of it.
    pub fn to_compatible_bytes(&self) -> Result<Vec<u8>, String> {
        let [state, rest] = self.state.to_parts().map_err(|error| error.to_string())?;
        let mut rests: [Vec<u8>; PLACES] = Default::default();
        rests[self.state.level().0.saturating_sub(Level::THIRD.0) as usize] = rest;
        file(Level::FIRST, &(self.header(&state), rests), &state)
    }

    fn header(&self, state: &[u8]) -> Header {
        let origin = self.origin.clone();
        Header { origin, state_digest: crc64(state), state_len: state.len() as u64 }
    }

    /// Reads an archive back; an error names the part of the file that is damaged.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, ArchiveError> {
        parse(bytes).map_err(|(part, flaw)| ArchiveError { part, flaw })
    }
}

/// A file that is no archive, or a damaged one.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{part}: {flaw}")]
pub struct ArchiveError {
    /// Part of the file.
    pub part: &'static str,
    /// What is wrong with it.
    pub flaw: Flaw,
}

fn file(level: Level, header: &impl Serialize, state: &[u8]) -> Result<Vec<u8>, String> {
    let header = record::seal(level, MAGIC, header).map_err(|error| error.to_string())?;
    let header_len = u32::try_from(header.len()).map_err(|error| error.to_string())?;
    Ok([MAGIC, &header_len.to_be_bytes(), &header, state].concat())
}

fn parse(bytes: &[u8]) -> Result<Archive, (&'static str, Flaw)> {
    let not_ours = || Flaw::Body("it is not that of a snapshot of Baton".to_owned());
    let rest = bytes.strip_prefix(MAGIC).ok_or_else(|| ("the start of the file", not_ours()))?;
    let description = |flaw| ("the description", flaw);
    let (header_len, rest) =
        rest.split_first_chunk::<4>().ok_or_else(|| description(Flaw::Truncated))?;
    let header_len = u32::from_be_bytes(*header_len) as usize;
    let (header, state) =
        rest.split_at_checked(header_len).ok_or_else(|| description(Flaw::Truncated))?;
    let (Header { origin, state_digest, state_len }, rest) = with_rest::<PLACES>(header)
        .or_else(|_| with_rest::<3>(header))
        .or_else(|_| with_rest::<2>(header))
        .or_else(|_| with_rest::<1>(header))
        .or_else(|_| with_rest::<0>(header))
        .map_err(description)?;
    if state.len() as u64 != state_len {
        let what = format!("it has {} bytes, not {state_len}", state.len());
        return Err(("the state", Flaw::Body(what)));
    }
    if crc64(state) != state_digest {
        return Err(("the state", Flaw::Checksum));
    }
    let state = Ownership::from_parts([state, &rest]);
    let state = state.map_err(|error| ("the state", Flaw::Body(error.to_string())))?;
    Ok(Archive { origin, state })
}

/// Reads a description that `N` places for the rest of the state follow.
fn with_rest<const N: usize>(record: &[u8]) -> Result<(Header, Vec<u8>), Flaw>
where
    [Vec<u8>; N]: DeserializeOwned,
{
    let (header, rests): (_, [Vec<u8>; N]) = record::unseal(MAGIC, record)?;
    Ok((header, rests.concat()))
}

const MAGIC: &[u8] = b"BATONARC";
/// Places for the rest of the state: one for each level from 3 on.
const PLACES: usize = (Level::NEWEST.0 - Level::SECOND.0) as usize;

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::store::tests::assert_damage_is_refused;
    use migration::NodeId;
    use openflow::{Dpid, GenerationId};
    use state::{Addresses, AlarmChange, AlarmKind, Command, Op, Subject};

    /// An archive with three nodes, and a switch that one of them owns.
    pub(in crate::store) fn archive() -> Archive {
        let mut state = Ownership::default();
        let mut apply = |op| {
            let command = Command { actor: "test".to_owned(), at_ms: 0, origin: None, op };
            state.apply(command).result.expect("applied");
        };
        for node in [1, 2, 3].map(NodeId) {
            apply(Op::Register { node, boot: 1, addresses: Addresses::default() });
        }
        for node in [1, 2, 3].map(NodeId) {
            let up = vec![(Dpid(0xa), GenerationId(0)).into()];
            apply(Op::Connected { node, boot: 1, up, down: vec![] });
        }
        Archive { origin: Origin { cluster: 5, applied: 17, term: 3, saved_at_ms: 9 }, state }
    }

    #[test]
    fn an_archive_comes_back() {
        let archive = archive();
        let again = Archive::from_bytes(&archive.to_bytes().unwrap()).unwrap();
        assert_eq!(again, archive);
        assert_eq!(again.digest(), crate::digest(&archive.state));
    }

    #[test]
    fn the_compatible_form_holds_the_whole_state_of_each_level() {
        let mut archive = archive();
        for level in (1..=Level::NEWEST.0).map(Level) {
            let kinds = AlarmKind::ALL.into_iter().filter(|kind| kind.level() <= level);
            let raised =
                kinds.map(|kind| (Subject::Node(NodeId(1)), kind, String::new())).collect();
            let alarms = AlarmChange { node: NodeId(1), boot: 1, raised, cleared: vec![] };
            for op in [Op::Raise(level), Op::Alarms(alarms)] {
                archive.state.apply(Command { actor: String::new(), at_ms: 0, origin: None, op });
            }
            assert_eq!(archive.state.alarms().is_empty(), level == Level::FIRST);
            let bytes = archive.to_compatible_bytes().unwrap();
            assert_eq!(Archive::from_bytes(&bytes).unwrap(), archive);
        }
    }

    #[test]
    fn the_compatible_forms_of_earlier_releases_come_back() {
        let mut archive = archive();
        for level in Level::THIRD.0..Level::NEWEST.0 {
            let op = Op::Raise(Level(level));
            archive.state.apply(Command { actor: String::new(), at_ms: 0, origin: None, op });
            let [state, rest] = archive.state.to_parts().unwrap();
            let header = archive.header(&state);
            let bytes = match Level(level) {
                Level::THIRD => file(Level::FIRST, &(header, rest), &state),
                Level::FOURTH => file(Level::FIRST, &(header, [vec![], rest]), &state),
                Level::FIFTH => file(Level::FIRST, &(header, [vec![], vec![], rest]), &state),
                _ => panic!("add the form of level {level}"),
            };
            assert_eq!(Archive::from_bytes(&bytes.unwrap()).unwrap(), archive);
        }
    }

    #[test]
    fn every_flipped_bit_and_every_other_length_is_refused() {
        let whole = archive().to_bytes().unwrap();
        assert_damage_is_refused(&whole, |bytes| Archive::from_bytes(bytes).is_err());
        let longer = [whole, vec![0]].concat();
        let error = Archive::from_bytes(&longer).unwrap_err().to_string();
        assert!(error.starts_with("the state: it cannot be decoded: it has "), "{error}");
    }

    #[test]
    fn a_file_of_another_type_is_refused() {
        let error = Archive::from_bytes(b"#!/bin/sh\n").unwrap_err();
        assert_eq!(error.part, "the start of the file");
    }
}
