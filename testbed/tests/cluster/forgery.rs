//! Hosts that make up what only nodes may say: markers of hand-overs, and discovery frames.

use super::common::*;
use super::strangers::until_audited;
use migration::{MigrationId, NodeId};
use openflow::Message;
use seat::Marker;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::interval;

/// Returns the frame of a marker with these fields.
fn marker(migration: u64, target: u64, nonce: u64) -> Vec<u8> {
    let marker = Marker { migration: MigrationId(migration), target: NodeId(target), nonce };
    let Message::PacketOut(out) = marker.packet_out() else { panic!("no packet-out") };
    out.data.to_vec()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn forged_markers_change_nothing_in_a_hand_over() {
    const ROUNDS: u64 = 10;
    let lab = start(1).await;
    let switch = &lab.switches[0];
    switch.set_rate(500);
    switch.answers(50).await.unwrap();
    // Migrations are numbered one after the other: a host needs no luck for that.
    let (next, over) = (Arc::new(AtomicU64::new(1)), AtomicBool::new(false));
    let forge = async || {
        let mut pause = interval(Duration::from_micros(500));
        for nonce in 0.. {
            for target in 1..=3 {
                switch.receive(2, marker(next.load(Ordering::Relaxed), target, nonce));
            }
            pause.tick().await;
            if over.load(Ordering::Relaxed) {
                return;
            }
        }
    };
    let migrate = async || {
        for _ in 0..ROUNDS {
            let owner = lab.owner(switch).await.unwrap();
            let target = lab.another(owner);
            let migrated = lab.cluster.migrate(switch.dpid(), target).await.unwrap();
            assert_eq!((migrated.source, migrated.winner), (owner, Some(target)));
            next.store(migrated.id + 1, Ordering::Relaxed);
            switch.answers(20).await.unwrap();
        }
        over.store(true, Ordering::Relaxed);
    };
    tokio::join!(forge(), migrate());
    let report = lab.report(LONG).await;
    assert!(report.is_exactly_once() && report.reordered == 0, "{report:?}");
    let forged = lab.cluster.total("baton_markers_forged_total{by=\"host\"}").await.unwrap();
    assert!(forged > ROUNDS as f64, "{forged} were counted");
    let object = format!("switch {}", switch.dpid());
    until_audited(&lab.cluster, "127.0.0.1", "forge a marker", &object, "prove nothing").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_discovery_frame_that_nobody_has_signed_makes_no_link() {
    let lab = start(1).await;
    let switch = &lab.switches[0];
    let owner = lab.owner(switch).await.unwrap();
    // A host at port 2 sends Baton's discovery frame of switch 9, port 1, without the tag.
    let mut frame = vec![0x01, 0x80, 0xc2, 0, 0, 0x0e, 2, 0, 0, 0, 0, 9, 0x88, 0xcc];
    frame
        .extend([0x02, 2, 7, b'9', 0x04, 2, 7, b'1', 0x06, 2, 0, 9, 0xfe, 16, 0x62, 0x61, 0x74, 1]);
    frame.extend([0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 1, 0, 0]);
    for _ in 0..3 {
        switch.receive(2, frame.clone());
    }
    let refused = "baton_discovery_refused_total{reason=\"unsigned\"}";
    assert_eq!(until_metric(&lab.cluster, owner, refused, 3).await, 3.0);
    let object = format!("switch {}", switch.dpid());
    until_audited(&lab.cluster, "127.0.0.1", "forge a link", &object, "prove nothing").await;
}
