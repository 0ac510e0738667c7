use super::record::MAX_ADDRESSES;
use super::*;
use openflow::MacAddr;
use proptest::prelude::*;
use std::collections::BTreeMap;

/// When this node hears of it.
const AT: Duration = Duration::from_secs(9);

fn station(number: u32) -> Station {
    let [a, b, c, d] = number.to_be_bytes();
    Station { vlan: 0, address: MacAddr([2, 0, a, b, c, d]) }
}

fn ip(number: u8) -> IpAddr {
    IpAddr::from([10, 0, 0, number])
}

fn seen(number: u32, port: u32, address: Option<IpAddr>) -> Sighting {
    Sighting { station: station(number), port: PortNo(port), address, is_router: false }
}

#[test]
fn a_host_is_where_it_was_seen_last() {
    let (mut one, mut two) = (Directory::new(1), Directory::new(2));
    let (merged, first) = one.observe(Dpid(1), &seen(1, 3, Some(ip(1))), 100, AT);
    let first = first.expect("there is room");
    assert_eq!(
        (merged, two.merge(&first, AT), two.merge(&first, AT)),
        (Merged::New, Merged::New, Merged::Same)
    );
    let (merged, second) = two.observe(Dpid(2), &seen(1, 7, None), 105, AT);
    let second = second.expect("there is room");
    assert_eq!((merged, one.merge(&second, AT)), (Merged::Displaced, Merged::Displaced));
    assert_eq!(one.merge(&first, AT), Merged::Same, "it is late");
    let found = one.find(station(1)).expect("it is known");
    let place = one.place_of(station(1)).expect("it is known");
    assert_eq!((place.placed_at, place.has_moved), (AT, true));
    assert_eq!((found.place(), found.since_s), ((Dpid(2), PortNo(7)), 105));
    assert_eq!(one.user_of(0, ip(1)), Some(found), "its addresses move along");
    assert_eq!(one.depart(Dpid(1), station(1), 106), None, "it is not there");
    let gone = two.depart(Dpid(2), station(1), 106).expect("it was there");
    assert_eq!((one.merge(&gone, AT), one.merge(&second, AT)), (Merged::Same, Merged::Same));
    assert_eq!((one.find(station(1)), one.user_of(0, ip(1))), (None, None));
    let (merged, back) = one.observe(Dpid(2), &seen(1, 7, None), 107, AT);
    assert_eq!((merged, two.merge(&back.expect("there is room"), AT)), (Merged::New, Merged::New));
}

#[test]
fn the_newest_claim_to_an_address_wins() {
    let mut directory = Directory::default();
    directory.observe(Dpid(1), &seen(1, 1, Some(ip(1))), 0, AT);
    directory.observe(Dpid(1), &seen(2, 2, Some(ip(1))), 0, AT);
    let user = |directory: &Directory| directory.user_of(0, ip(1)).map(|it| it.station);
    assert_eq!(user(&directory), Some(station(2)));
    assert_eq!(directory.addresses_of(directory.find(station(1)).expect("it is known")).count(), 0);
    let revision = directory.revision();
    directory.observe(Dpid(1), &seen(1, 1, Some(ip(1))), 0, AT);
    assert_eq!((user(&directory), directory.revision()), (Some(station(1)), revision + 1));
    directory.give_up(station(1), &[ip(1)]);
    assert_eq!(user(&directory), Some(station(2)));
    assert_eq!(directory.user_of(7, ip(1)), None, "not in another VLAN");
    assert_eq!(directory.find(Station { vlan: 7, ..station(2) }), None);
}

#[test]
fn a_host_with_too_many_addresses_is_marked_incomplete() {
    let mut directory = Directory::default();
    for number in 0..=MAX_ADDRESSES as u32 {
        let address = Some(IpAddr::from(number.to_be_bytes()));
        directory.observe(Dpid(1), &seen(1, 1, address), number.into(), AT);
    }
    let record = directory.find(station(1)).expect("it is known");
    assert_eq!((record.addresses.len(), record.is_complete()), (MAX_ADDRESSES, false));
    assert_eq!(directory.user_of(0, [0; 4].into()), None, "the oldest has gone");
    assert_eq!(directory.users.len(), MAX_ADDRESSES);
}

#[test]
fn one_host_too_many_is_refused_and_old_ones_make_room() {
    let mut directory = Directory::default();
    for number in 0..MAX_RECORDS as u32 {
        directory.observe(Dpid(1), &seen(number, 1, None), 0, AT);
    }
    let late = seen(u32::MAX, 1, None);
    assert_eq!(directory.observe(Dpid(1), &late, 1, AT), (Merged::Refused, None));
    directory.observe(Dpid(1), &seen(0, 1, Some(ip(1))), FORGET_AFTER_S, AT);
    directory.expire(FORGET_AFTER_S + 1);
    assert_eq!((directory.iter().count(), directory.records.len()), (1, 1));
    assert_eq!(directory.by_switch.iter().map(|(_, hosts)| hosts.len()).sum::<usize>(), 1);
    assert_eq!(directory.observe(Dpid(1), &late, 1, AT).0, Merged::New);
}

/// Returns any record, from small ranges so that records collide.
fn record() -> impl Strategy<Value = Arc<HostRecord>> {
    let place = (0..3_u32, 1..4_u64, 1..3_u32, 0..3_u32);
    let rest = (
        any::<[bool; 2]>(),
        prop::collection::vec((0..12_u8, 0..3_u64, any::<bool>()), 0..6),
        [0..9_u64, 0..9],
    );
    (place, rest).prop_map(|((host, dpid, port, moves), ([gone, is_router], addresses, [a, b]))| {
        let mut record = HostRecord {
            station: station(host),
            dpid: Dpid(dpid),
            port: PortNo(port),
            moves,
            gone,
            is_router,
            addresses: Vec::new(),
            claims: BTreeMap::new(),
            since_s: a.min(b),
            heard_s: a.max(b),
        };
        let claim = |(last, order, is_given_up)| (ip(last), Claim { order, is_given_up });
        record.add_claims(addresses.into_iter().map(claim));
        Arc::new(record)
    })
}

/// Records by host, and hosts by the address that they use.
type Known = (BTreeMap<Station, HostRecord>, BTreeMap<(u16, IpAddr), Vec<Station>>);

/// Returns all that a node knows after these records have come in.
fn known(records: &[Arc<HostRecord>]) -> Known {
    let mut directory = Directory::default();
    for record in records {
        directory.merge(record, AT);
    }
    for dpid in (1..4).map(Dpid) {
        let scanned = directory.iter().filter(|host| host.dpid == dpid).map(|host| host.station);
        assert!(directory.at(dpid).map(|host| host.station).eq(BTreeSet::from_iter(scanned)));
    }
    let users = directory.users.iter().map(|(key, users)| {
        let mut users = users.to_vec();
        users.sort_unstable();
        (*key, users)
    });
    let records = directory.records.iter().map(|(key, entry)| (*key, (*entry.record).clone()));
    (records.collect(), users.collect())
}

proptest! {
    #[test]
    fn merging_ignores_order_and_duplicates(
        (records, turned) in prop::collection::vec(record(), 0..12)
            .prop_flat_map(|records| (Just(records.clone()), Just(records).prop_shuffle())),
        again in any::<prop::sample::Index>(),
    ) {
        let expected = known(&records);
        prop_assert_eq!(&known(&turned), &expected, "in whatever order");
        let twice = [&turned[..], &records[..again.index(records.len() + 1)]].concat();
        prop_assert_eq!(&known(&twice), &expected, "however often");
        // A node may send records that it has already merged.
        let (told, _) = known(&records[..again.index(records.len() + 1)]);
        let told = told.into_values().map(Arc::new).chain(records);
        prop_assert_eq!(&known(&told.collect::<Vec<_>>()), &expected);
        for ((_, address), users) in &expected.1 {
            let uses = |station| expected.0[station].addresses_in_use().contains(address);
            prop_assert!(users.iter().all(uses));
        }
    }
}
