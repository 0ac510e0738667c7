use super::*;
use crate::tests::link;
use proptest::prelude::*;

fn flooding(topology: &Topology, dpid: u64) -> Vec<u32> {
    let ports = (1..5).filter(|&port| topology.floods(Dpid(dpid), PortNo(port)));
    ports.collect()
}

#[test]
fn a_ring_has_one_link_too_many() {
    let ring = [link(1, 1, 2, 2), link(2, 1, 3, 2), link(3, 1, 1, 2)];
    let topology = Topology::new(ring);
    assert_eq!(flooding(&topology, 1), [1, 2, 3, 4], "the root floods everywhere");
    assert_eq!(flooding(&topology, 2), [2, 3, 4]);
    assert_eq!(flooding(&topology, 3), [1, 3, 4]);
    assert!(topology.is_link(Dpid(3), PortNo(2)) && !topology.is_link(Dpid(3), PortNo(3)));
}

#[test]
fn a_spare_cable_is_open_until_one_end_is_confirmed_or_nobody_can_confirm_it() {
    let is_open = |closed_at_3: u32, unattended: &[u64]| {
        let ring =
            Topology::with_segments([link(1, 1, 2, 2), link(2, 1, 3, 2), link(3, 1, 1, 2)], []);
        let spares = [(Dpid(2), [].into()), (Dpid(3), [PortNo(closed_at_3)].into())];
        ring.with_unattended(unattended.iter().copied().map(Dpid).collect())
            .with_spares(spares.into())
            .has_open_spares()
    };
    assert!(is_open(1, &[]) && is_open(1, &[2]));
    assert!(!is_open(2, &[]) && !is_open(1, &[2, 3]));
}

#[test]
fn a_report_of_spares_concerns_other_switches_only_when_it_closes_the_last() {
    let ring = Topology::with_segments([link(1, 1, 2, 2), link(2, 1, 3, 2), link(3, 1, 1, 2)], []);
    let [before, open, closed] = [7, 1, 2].map(|port| {
        ring.clone().with_spares([(Dpid(2), [].into()), (Dpid(3), [PortNo(port)].into())].into())
    });
    assert_eq!(open.concerned_by_spares(&before), Some([Dpid(3)].into()));
    assert_eq!(closed.concerned_by_spares(&open), None);
}

#[test]
fn of_two_links_between_the_same_switches_one_floods() {
    let topology = Topology::new([link(1, 2, 2, 1), link(1, 1, 2, 2)]);
    assert_eq!(flooding(&topology, 1), [1, 3, 4]);
    assert_eq!(flooding(&topology, 2), [2, 3, 4]);
}

#[test]
fn a_cable_from_a_switch_to_itself_floods_at_neither_end() {
    let topology = Topology::new([link(1, 1, 1, 2)]);
    assert_eq!(flooding(&topology, 1), [3, 4]);
}

#[test]
fn paths_lead_through_the_tree() {
    let topology = Topology::new([link(1, 1, 2, 1), link(2, 2, 3, 1), link(3, 2, 1, 2)]);
    let ways: Vec<_> = topology.ways(Dpid(3)).into_iter().collect();
    assert_eq!(ways, [(Dpid(1), PortNo(2)), (Dpid(2), PortNo(2))]);
    assert!(topology.ways(Dpid(9)).is_empty());
}

#[test]
fn links_are_found_by_where_they_end() {
    let there = link(1, 1, 2, 1);
    let topology = Topology::new([there, there.reversed(), link(2, 2, 3, 1)]);
    assert_eq!(topology.links_to(Dpid(2)).collect::<Vec<_>>(), [there]);
    assert_eq!(topology.links_at(Dpid(2), PortNo(1)).count(), 2);
    assert_eq!(topology.link_ports(Dpid(2)).collect::<Vec<_>>(), [PortNo(1), PortNo(2)]);
}

/// Returns the ports of each switch that flood, of those that links end at.
fn open(topology: &Topology) -> Vec<(u64, u32)> {
    topology.tree.keys().map(|(dpid, port)| (dpid.0, port.0)).collect()
}

#[test]
fn a_segment_joins_switches_that_nothing_else_joins() {
    // One bridge joins three switches, and each has reported its lowest neighbour.
    let hub = [link(2, 1, 1, 1), link(1, 1, 2, 1), link(1, 1, 3, 1)];
    let topology = Topology::with_segments([], hub);
    assert_eq!(open(&topology), [(1, 1), (2, 1), (3, 1)]);
    let ways: Vec<_> = topology.ways(Dpid(3)).into_iter().collect();
    assert_eq!(ways, [(Dpid(1), PortNo(1)), (Dpid(2), PortNo(1))]);
    // The same if it is a repeater, which LLDP crosses too.
    assert_eq!(open(&Topology::with_segments(hub, [])), [(1, 1), (2, 1), (3, 1)]);
}

#[test]
fn of_two_segments_between_the_same_components_one_joins_them() {
    let components = [link(1, 1, 2, 1), link(3, 1, 4, 1)];
    let topology = Topology::with_segments(components, [link(1, 5, 3, 5), link(2, 6, 4, 6)]);
    let cables = [(1, 1), (2, 1), (3, 1), (4, 1)];
    let mut expected = [&cables[..], &[(1, 5), (3, 5), (2, 6)]].concat();
    expected.sort_unstable();
    assert_eq!(open(&topology), expected);
    assert_eq!([5, 1].map(|port| topology.segment(Dpid(3), PortNo(port)).len()), [2, 0]);
}

#[test]
fn a_port_whose_own_broadcast_probes_return_is_closed() {
    let looped = link(1, 3, 1, 3);
    let topology = Topology::with_segments([], [looped, link(1, 3, 2, 1)]);
    assert!(topology.is_looped(Dpid(1), PortNo(3)) && !topology.carries(Dpid(1), PortNo(3)));
    assert!(topology.floods(Dpid(2), PortNo(1)), "its own do not return, as far as is known");
}

#[test]
fn only_what_is_gone_or_closed_is_a_loss() {
    let (one, two) = (link(1, 1, 2, 1), link(2, 2, 3, 1));
    let step = |before: &Topology, links: &[Link], paths: &[Link]| {
        Topology::with_segments(links.iter().copied(), paths.iter().copied()).after(before)
    };
    let first = step(&Topology::default(), &[one], &[]);
    let grown = step(&first, &[one, two], &[]);
    let turned = step(&grown, &[one.reversed(), two], &[]);
    let losses = |links, segments| Losses { links, segments };
    assert_eq!([first.losses(), grown.losses(), turned.losses()], [losses(0, 0); 3]);
    assert_eq!(step(&grown, &[one], &[]).losses(), losses(1, 0));
    let closed = step(&grown, &[one, two], &[link(1, 9, 3, 9)]);
    assert_eq!(closed.losses(), losses(0, 1), "port 9 of 3 is closed");
    assert_eq!(step(&closed, &[one, two], &[]).losses(), losses(0, 2));
    assert_eq!(
        step(&grown, &[one], &[two]).losses(),
        losses(0, 0),
        "broadcast probes still cross it"
    );
}

#[test]
fn the_digest_is_the_same_in_every_build() {
    let topology = Topology::with_segments([link(1, 1, 2, 1)], [link(1, 3, 3, 3)]);
    assert_eq!(topology.digest(), 6_592_664_447_510_620_234);
}

proptest! {
    #[test]
    fn cables_and_segments_make_a_tree_that_reaches_all_that_they_join(
        pairs in prop::collection::btree_set((1..7_u64, 1..7_u64), 0..20),
        paths in prop::collection::btree_set((1..9_u64, 1..9_u64), 0..6),
    ) {
        let links: Vec<Link> =
            pairs.into_iter().zip(1..).map(|((a, b), n)| link(a, n, b, 100 + n)).collect();
        let cables = Topology::new(links.iter().copied());
        let turned = Topology::new(links.iter().map(|link| link.reversed()));
        prop_assert_eq!(&cables.tree, &turned.tree, "either direction will do");
        // A segment joins all that it touches without a loop: one port for each component and segment.
        let paths: Vec<Link> = paths.into_iter().zip(1..).map(|((a, b), n)| link(a, 200 + n, b, 300 + n)).collect();
        let all = Topology::with_segments(links.iter().copied(), paths.iter().copied());
        prop_assert!(cables.tree.keys().all(|end| all.tree.contains_key(end)));
        let switches: BTreeSet<Dpid> = all.ends.keys().map(|end| end.0).collect();
        let groups: BTreeSet<_> = all.tree.values().map(|members| members.to_vec()).collect();
        let roots: BTreeSet<Option<Dpid>> = switches
            .iter()
            .map(|&dpid| all.ways(dpid).into_keys().chain([dpid]).min())
            .collect();
        // Switches and groups are the nodes of a forest, and each port in the tree is an edge.
        prop_assert_eq!(all.tree.len() + roots.len(), switches.len() + groups.len());
        for path in links.iter().chain(&paths) {
            let reaches = path.from == path.to || all.ways(path.from).contains_key(&path.to);
            prop_assert!(reaches, "{path:?}");
        }
    }
}

#[test]
fn a_subtree_has_what_is_behind_a_switch_also_where_links_make_a_ring() {
    let links =
        [link(1, 1, 2, 1), link(1, 2, 3, 1), link(2, 2, 4, 1), link(3, 2, 5, 1), link(4, 2, 5, 2)];
    let topology = Topology::with_segments(links, []);
    let subtree = |root| topology.subtree(Dpid(root)).iter().map(|dpid| dpid.0).collect::<Vec<_>>();
    assert_eq!([1, 2, 5, 9].map(subtree), [vec![1, 2, 3, 4, 5], vec![2, 4], vec![5], vec![9]]);
}
