//! The audit trail: what it tells, and what is found that was done to it.

use super::*;
use crate::audit::KEPT_ENTRIES;
use sha2::{Digest, Sha256};

/// A stranger who was sent away.
pub(super) fn deed() -> AuditRecord {
    AuditRecord {
        at_ms: 1_795_260_000_000,
        actor: "ann".to_owned(),
        origin: origin(),
        action: "node drain".to_owned(),
        object: "node 2".to_owned(),
        reason: "kernel update".to_owned(),
        outcome: Verdict::Refused("ann is a viewer".to_owned()),
        times: 3,
    }
}

fn origin() -> Origin {
    Origin { node: NodeId(1), address: "10.0.0.9:4711".to_owned(), certified: true }
}

fn trail(entries: usize) -> Trail {
    let mut trail = Trail::default();
    for number in 0..entries {
        trail.append(AuditRecord { at_ms: number as u64, ..deed() });
    }
    trail
}

/// A trail with one thing done to its entries.
fn tampered(trail: &Trail, tamper: impl FnOnce(&mut Vec<AuditEntry>)) -> Trail {
    let mut entries = trail.entries().cloned().collect();
    tamper(&mut entries);
    Trail::told(trail.anchor(), entries)
}

impl Replica {
    fn asked(&mut self, op: Op) -> AuditEntry {
        let command = Command { actor: "ann".to_owned(), at_ms: 7, origin: Some(origin()), op };
        self.0.apply(command);
        self.0.trail().entries().last().cloned().unwrap()
    }
}

#[test]
fn done_or_refused_it_says_who_what_why_and_from_where() {
    let mut replica = Replica::with_an_owner();
    let told = |entry: AuditEntry| {
        let AuditRecord { actor, origin: from, action, object, reason, outcome, times, at_ms } =
            entry.deed;
        assert_eq!((actor.as_str(), from, times, at_ms), ("ann", origin(), 1, 7));
        (action, object, reason, outcome)
    };
    let request = |node| MoveRequest { reason: "maintenance".to_owned(), ..move_of(W, &[node]) };
    let text = |text: &str| text.to_owned();
    assert_eq!(
        told(replica.asked(Op::Open(request(T)))),
        (
            text("migrate"),
            text("switch 0000000000000007 to node 2"),
            text("maintenance"),
            Verdict::Done(text("migration 1"))
        )
    );
    assert_eq!(
        told(replica.asked(Op::Open(request(S)))).3,
        Verdict::Refused(text("node 1 owns switch 0000000000000007 already"))
    );
    assert_eq!(
        told(replica.asked(Op::Cordon { node: U, reason: text("new disk") })),
        (text("node cordon"), text("node 3"), text("new disk"), Verdict::Done(text("")))
    );
    assert_eq!(replica.0.trail().head().sequence, 3);
}

#[test]
fn nodes_note_what_never_came_to_a_command_and_not_too_much_at_once() {
    let mut replica = Replica::default();
    assert_eq!(replica.apply(Op::Note(vec![deed(); MAX_AUDIT_RECORDS])), Ok(Done::Applied));
    assert_eq!(replica.0.trail().entries().len(), MAX_AUDIT_RECORDS);
    let too_many = Op::Note(vec![deed(); MAX_AUDIT_RECORDS + 1]);
    assert_eq!(replica.apply(too_many), Err(Refusal::TooManyDeeds(MAX_AUDIT_RECORDS + 1)));
}

/// Whoever wants to recompute a hash without this program: the bytes, by the table of `ownership/audit.rs`.
#[test]
fn the_hash_is_that_of_the_bytes_that_are_promised() {
    let mut bytes = b"baton-audit-1".to_vec();
    bytes.extend([0; 32]);
    bytes.extend(1_u64.to_be_bytes());
    bytes.extend(1_795_260_000_000_u64.to_be_bytes());
    bytes.extend(1_u64.to_be_bytes());
    bytes.extend([1, 0, 0, 0, 0, 3]);
    for text in ["ann", "10.0.0.9:4711", "node drain", "node 2", "kernel update", "ann is a viewer"]
    {
        bytes.extend([0, text.len() as u8]);
        bytes.extend(text.as_bytes());
    }
    let mut trail = Trail::default();
    trail.append(deed());
    let digest: [u8; 32] = Sha256::digest(&bytes).into();
    let expected = hex::encode(digest);
    assert_eq!(trail.head().hash.to_string(), expected);
    // It must never change: archives are compared with it.
    assert_eq!(expected, "8735b04c82cd7fd0bef9c54f68e7400f46aad808ab33d0d24789d5e765d22e43");
    assert_eq!(expected.parse::<Seal>().map(|seal| seal == trail.head().hash), Ok(true));
}

type Tampering = fn(&mut AuditRecord);

#[test]
fn no_field_of_an_entry_can_be_changed_unnoticed() {
    let trail = trail(5);
    let changes: [(&str, Tampering); 11] = [
        ("clock", |deed| deed.at_ms += 1),
        ("actor", |deed| deed.actor.push('a')),
        ("node", |deed| deed.origin.node = NodeId(2)),
        ("address", |deed| deed.origin.address.clear()),
        ("certified", |deed| deed.origin.certified = false),
        ("action", |deed| deed.action.push('s')),
        ("object", |deed| deed.object = "node 3".to_owned()),
        ("reason", |deed| deed.reason.clear()),
        ("verdict", |deed| deed.outcome = Verdict::Done(deed.outcome.text().to_owned())),
        ("outcome", |deed| deed.outcome = Verdict::Refused(String::new())),
        ("times", |deed| deed.times = 1),
    ];
    for (field, change) in changes {
        let broken = tampered(&trail, |entries| change(&mut entries[2].deed)).verify();
        assert!(matches!(broken, Err(Broken::Hash { sequence: 3, .. })), "{field}: {broken:?}");
    }
    // Whoever moves a byte from one text to the next gets another hash, too.
    let moved = tampered(&trail, |entries| {
        let AuditRecord { action, object, .. } = &mut entries[2].deed;
        object.insert(0, action.pop().unwrap());
    });
    assert!(matches!(moved.verify(), Err(Broken::Hash { sequence: 3, .. })));
}

#[test]
fn no_entry_can_be_left_out_swapped_or_forged_unnoticed() {
    let trail = trail(5);
    let missing = tampered(&trail, |entries| drop(entries.remove(2)));
    assert_eq!(missing.verify(), Err(Broken::Sequence { expected: 3, found: 4 }));
    let swapped = tampered(&trail, |entries| entries.swap(1, 2));
    assert_eq!(swapped.verify(), Err(Broken::Sequence { expected: 2, found: 3 }));
    let renumbered = tampered(&trail, |entries| {
        entries.remove(2);
        (1..).zip(entries).for_each(|(number, entry)| entry.sequence = number);
    });
    assert!(matches!(renumbered.verify(), Err(Broken::Hash { sequence: 3, .. })));
    let first_gone = tampered(&trail, |entries| drop(entries.remove(0)));
    assert_eq!(first_gone.verify(), Err(Broken::Sequence { expected: 1, found: 2 }));
    // With all hashes after it computed anew, only the entry after the last forged one would tell.
    let forged = tampered(&trail, |entries| {
        let before = Place { sequence: 2, hash: entries[1].hash };
        entries[2] = AuditEntry::after(before, deed());
    });
    assert!(matches!(forged.verify(), Err(Broken::Hash { sequence: 4, .. })));
}

#[test]
fn an_archive_shows_what_a_chain_alone_cannot() {
    let (earlier, now) = (trail(5), trail(9));
    assert_eq!(now.continues(earlier.head()), Ok(()));
    assert_eq!(now.continues(now.head()), Ok(()));
    assert_eq!(now.continues(Place::default()), Ok(()));
    let truncated = tampered(&now, |entries| entries.truncate(4));
    assert_eq!(truncated.verify().map(|head| head.sequence), Ok(4), "a chain in itself");
    assert_eq!(truncated.continues(earlier.head()), Err(Broken::Truncated { known: 5, ends: 4 }));
    let mut rewritten = trail(4);
    for _ in 0..3 {
        rewritten.append(AuditRecord { actor: "eve".to_owned(), ..deed() });
    }
    assert!(rewritten.verify().is_ok(), "a chain in itself");
    assert!(matches!(
        rewritten.continues(earlier.head()),
        Err(Broken::Rewritten { sequence: 5, .. })
    ));
}

#[test]
fn the_oldest_entries_are_forgotten_and_the_chain_holds() {
    let early = trail(3);
    let trail = trail(KEPT_ENTRIES + 5);
    assert_eq!(trail.entries().len(), KEPT_ENTRIES);
    assert_eq!(trail.anchor().sequence, 5);
    assert_eq!(trail.verify().map(|head| head.sequence), Ok(KEPT_ENTRIES as u64 + 5));
    assert_eq!(trail.continues(trail.anchor()), Ok(()));
    assert_eq!(trail.continues(early.head()), Err(Broken::Gap { known: 3, last: 5 }));
    assert_eq!(trail.since(0).count(), KEPT_ENTRIES);
    let last: Vec<u64> = trail.since(KEPT_ENTRIES as u64 + 3).map(|it| it.sequence).collect();
    assert_eq!(last, [KEPT_ENTRIES as u64 + 4, KEPT_ENTRIES as u64 + 5]);
    assert_eq!(trail.since(u64::MAX).count(), 0);
}

#[test]
fn long_texts_are_cut_between_characters_and_a_command_takes_them() {
    let long = "ü".repeat(3_000);
    let deed = AuditRecord {
        actor: long.clone(),
        origin: Origin { address: long.clone(), ..origin() },
        action: long.clone(),
        object: long.clone(),
        reason: long.clone(),
        outcome: Verdict::Refused(long),
        ..deed()
    };
    let bounded = deed.bounded();
    let note = command(Op::Note(vec![bounded.clone(); MAX_AUDIT_RECORDS]));
    let bytes = postcard::to_vec(&note).unwrap().len();
    // `consensus::MAX_COMMAND_BYTES`, which this crate does not know.
    assert!(bytes <= 32 << 10, "{bytes} bytes");
    assert_eq!(bounded.clone().bounded(), bounded);
    let two_lines = AuditRecord { reason: "a\nb".to_owned(), ..bounded };
    assert_eq!(two_lines.bounded().reason, "a?b");
}

#[test]
fn a_restored_cluster_goes_on_with_the_same_trail() {
    let mut replica = Replica::with_an_owner();
    replica.asked(Op::Cordon { node: U, reason: String::new() });
    let known = replica.0.trail().head();
    let mut restored = Replica(replica.0.restored(&BTreeSet::from([S])));
    restored.asked(Op::Uncordon { node: S });
    assert_eq!(restored.0.trail().continues(known), Ok(()));
    assert_eq!(restored.0.trail().verify().map(|head| head.sequence), Ok(2));
}
