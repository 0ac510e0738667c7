//! ERC as published, on a switch that tells controllers of each other: a change of role is the marker.

use super::common::*;
use super::protocols::moved;
use migration::Protocol;

const RATE: u64 = 500;

async fn start_with_controller_status(nodes: u64) -> Lab {
    let tells = |switch| switches::Options { tells_controllers: true, ..switch };
    let lab = start_adjusted(1, Options { nodes, ..long_leases() }, tells).await;
    lab.switches[0].set_rate(RATE);
    lab
}

/// Returns how many packet-outs made the switch send a marker, and how many markers came in.
fn markers(migrated: &Migrated) -> (u64, u64) {
    let kinds = migrated.messages.iter();
    let count = |what: &str| kinds.clone().filter(|(kind, _)| *kind == what).map(|(_, n)| n).sum();
    (count("PACKET_OUT(marker)"), count("marker"))
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_change_of_role_is_the_marker_and_exact() {
        let lab = start_with_controller_status(3).await;
        for round in 0..8 {
            for protocol in [Protocol::Erc, Protocol::ErcEarly, Protocol::ErcM2eS2m] {
                let owner = lab.owner(&lab.switches[0]).await.unwrap();
                let migrated = moved(&lab, protocol, (owner + round % 2) % 3 + 1).await;
                assert_eq!(markers(&migrated), (0, 2), "{protocol}: {:?}", migrated.messages);
                lab.agrees().await.unwrap();
                if protocol == Protocol::ErcM2eS2m {
                    // The hot peer steps back.
                    let owner_again = moved(&lab, Protocol::ErcM2sE2m, owner).await;
                    assert_eq!(markers(&owner_again).0, 1, "no role marks it");
                    lab.agrees().await.unwrap();
                }
            }
        }
        once_and_in_order(&lab).await;
    }
}
