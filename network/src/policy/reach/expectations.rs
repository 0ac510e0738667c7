//! Checks expectations: every packet of an allow must arrive, with its replies, and no packet of a deny may.

use super::{Check, End, Fate, OF_FRAME, Site, Way, between, example};
use crate::packet::ethernet::{IPV4, IPV6};
use crate::packet::ip::{ICMP, ICMPV6, TCP, ethertype, in_network};
use crate::policy::cube::Cube;
use crate::policy::rules::parse::{in_vlan, port_fields};
use crate::policy::rules::search::{Search, Stop};
use crate::policy::rules::selector::Variant;
use crate::policy::rules::{ParsedList, ParsedRule};
use openflow::ofctl::Ports;
use openflow::{FieldId, key};
use std::ops::ControlFlow;

/// Whether an expectation holds.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Outcome {
    /// It does.
    Holds,
    /// It does not.
    Broken(Broken),
    /// It depends on where hosts are that are not known yet.
    UnknownHosts,
    /// There are too many hosts and rules to tell.
    TooLarge,
}

/// A packet that breaks an expectation.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Broken {
    /// The packet, as `baton why` takes it.
    pub packet: String,
    /// What becomes of it.
    pub fate: String,
}

/// The check of one expectation.
struct Checker<'a> {
    site: &'a Site<'a>,
    search: Search,
    must_pass: bool,
    fate: String,
}

/// A few seconds for each expectation.
const MAX_COMPARISONS: u64 = 50_000_000;
/// What finding the ways of a pair costs, in comparisons.
pub(super) const PAIR_COST: u64 = 500;
/// The port of a client that an expectation does not name.
const EPHEMERAL: u16 = 49_152;
const SIDES: [[FieldId; 2]; 3] = [
    [key::IPV4_SRC.id(), key::IPV4_DST.id()],
    [key::IPV6_SRC.id(), key::IPV6_DST.id()],
    [key::TCP_SRC.id(), key::TCP_DST.id()],
];

impl Site<'_> {
    /// Returns the outcome of each expectation of the policy.
    pub fn check(&self) -> Vec<Outcome> {
        let expectations = self.policy.parsed_expectations().unwrap_or_default();
        expectations.rules.iter().map(|expectation| self.check_one(expectation)).collect()
    }

    fn check_one(&self, expectation: &ParsedRule) -> Outcome {
        let (search, must_pass) = (Search::new(MAX_COMPARISONS), expectation.verdict.allows());
        let mut checker = Checker { site: self, search, must_pass, fate: String::new() };
        match checker.check(expectation) {
            ControlFlow::Continue(true) => Outcome::Holds,
            ControlFlow::Continue(false) => Outcome::UnknownHosts,
            ControlFlow::Break(Stop::Exhausted) => Outcome::TooLarge,
            ControlFlow::Break(Stop::Found(packets)) => {
                Outcome::Broken(Broken { packet: example(&packets), fate: checker.fate })
            }
        }
    }
}

impl<'a> Checker<'a> {
    /// Searches for a packet that breaks the expectation; without one, returns whether anything could be checked.
    fn check(&mut self, expectation: &ParsedRule) -> ControlFlow<Stop, bool> {
        let (site, mut has_checked) = (self.site, false);
        let (ends, anywhere) = (site.ends(), self.anywhere(expectation));
        let may_be_dropped = self.must_pass
            && expectation.selector.variants.iter().any(|packets| self.may_drop(packets));
        let may_send = |(host, _): &&End<'_>| {
            let names = site.switches.get(&host.place.0).map_or(&() as &dyn Ports, |it| &*it.names);
            expectation.selector.ports_at(names).is_none_or(|ports| ports.contains(&host.place.1))
        };
        for variant in &expectation.selector.variants {
            let senders: Vec<_> = ends
                .iter()
                .filter(may_send)
                .filter(|it| variant.overlaps(&self.side(**it, 0)))
                .collect();
            let receivers: Vec<_> =
                ends.iter().filter(|it| variant.overlaps(&self.side(**it, 1))).collect();
            for (&from, &to) in
                senders.iter().flat_map(|from| receivers.iter().map(move |to| (*from, *to)))
            {
                if from.0 != to.0 && from.1.is_ipv4() == to.1.is_ipv4() {
                    self.check_pair(variant, from, to)?;
                    has_checked = true;
                }
            }
            if let Some(checks) = &anywhere {
                has_checked |= self.check_unplaced(variant, checks)? && !may_be_dropped;
            }
        }
        ControlFlow::Continue(has_checked)
    }

    /// Checks packets wherever their hosts are; returns whether that settles them.
    fn check_unplaced(
        &mut self,
        variant: &Variant,
        checks: &[Check<'_>],
    ) -> ControlFlow<Stop, bool> {
        let all: Vec<Cube> =
            variant.cubes().flat_map(as_ip).flat_map(|it| self.ordinary(it)).collect();
        let may_be_apart =
            !self.must_pass && self.site.switches.values().any(|switch| !switch.vlans.is_empty());
        let mut is_settled = true;
        for packets in all {
            // A deny may rest on the receiver's switch alone, so only a packet that every switch would treat wrongly counts.
            match self.check_anywhere(packets.clone(), checks) {
                ControlFlow::Break(Stop::Found(_)) if may_be_apart => is_settled = false,
                outcome => {
                    outcome?;
                    continue;
                }
            }
            // No VLAN keeps apart what the gateways route.
            for from in self.routed(&packets, 0) {
                for packets in self.routed(&from, 1) {
                    self.check_anywhere(packets, checks)?;
                }
            }
        }
        ControlFlow::Continue(is_settled)
    }

    /// Returns whether a declared flow of some switch may drop some of these packets.
    fn may_drop(&self, packets: &Variant) -> bool {
        let flows = self.site.switches.values().flat_map(|switch| &switch.flows.0.rules);
        let drops = flows.filter(|flow| !flow.verdict.allows());
        drops
            .flat_map(|flow| &flow.selector.variants)
            .any(|dropped| packets.overlaps(&dropped.base))
    }

    /// Returns the packets from, or to, the network of each gateway.
    fn routed(&self, packets: &Cube, side: usize) -> Vec<Cube> {
        let networks = self.site.policy.routing.gateways.iter().map(|gateway| {
            Cube::any()
                .with(key::ETH_TYPE, ethertype(gateway.address.addr()))
                .with_field(&in_network(gateway.address.trunc())[side])
        });
        networks.filter_map(|network| packets.intersect(&network)).collect()
    }

    /// Returns the packets that a host sends, or receives.
    fn side(&self, (host, address): End<'_>, side: usize) -> Cube {
        let packets = Cube::any()
            .with(key::ETH_TYPE, ethertype(address))
            .with_field(&in_network(address.into())[side]);
        let packets = packets.with([key::ETH_SRC, key::ETH_DST][side], host.mac);
        self.site
            .vlan_of(host)
            .filter(|_| side == 0)
            .map_or(packets.clone(), |vlan| packets.and(&in_vlan(vlan)))
    }

    /// Leaves out control packets. A packet that must pass comes from a client's port, and ICMP means a ping.
    fn ordinary(&self, mut packets: Cube) -> Vec<Cube> {
        if self.must_pass {
            let source = port_fields(&packets)
                .map(|[source, _]| source)
                .filter(|it| packets.value(*it).is_none());
            packets = source.map_or(packets.clone(), |source| packets.with(source, EPHEMERAL));
            let has_protocol = packets.value(key::IP_PROTO).is_some();
            let ping = pings()
                .into_iter()
                .find_map(|[request, _]| packets.intersect(&request).filter(|_| has_protocol));
            packets = ping.unwrap_or(packets);
        }
        let [others, _] = self.search.by_control(packets);
        others
    }

    fn check_pair(&mut self, variant: &Variant, from: End<'_>, to: End<'_>) -> ControlFlow<Stop> {
        self.search.spend(PAIR_COST)?;
        let pair = self.side(from, 0).and(&self.side(to, 1));
        let Some(variant) = variant
            .base
            .intersect(&pair)
            .and_then(|base| Variant::new(base, variant.lists.clone()))
        else {
            return ControlFlow::Continue(());
        };
        let (ways, back) = (self.site.ways(from, to), self.site.ways(to, from));
        let all: Vec<Cube> = variant
            .cubes()
            .flat_map(|it| self.ordinary(it.without(&OF_FRAME).and(&between(from.1, to.1))))
            .collect();
        let Self { site, search, must_pass, fate } = self;
        for (packets, way) in
            all.iter().flat_map(|packets| ways.iter().map(move |way| (packets, way)))
        {
            site.follow(search, packets.clone(), way, &mut |packets, outcome| {
                *fate = match outcome {
                    Fate::Stopped(_) if !*must_pass => return ControlFlow::Continue(()),
                    Fate::Stopped(why) => why,
                    Fate::Passed(_) if !*must_pass => "it arrives".to_owned(),
                    Fate::Passed(tracking) => {
                        match stopped_reply(site, search, &packets, &back, &tracking)? {
                            Some((request, why)) => {
                                *fate = format!("it arrives, but not its reply: {why}");
                                return ControlFlow::Break(Stop::Found(request));
                            }
                            None => return ControlFlow::Continue(()),
                        }
                    }
                };
                ControlFlow::Break(Stop::Found(packets))
            })?;
        }
        ControlFlow::Continue(())
    }

    /// Returns every different list, if the outcome does not depend on where hosts are.
    fn anywhere(&self, expectation: &ParsedRule) -> Option<Vec<Check<'a>>> {
        let site = self.site;
        let of_place = |rule: &ParsedRule| {
            let mut cubes = rule
                .selector
                .variants
                .iter()
                .flat_map(|it| it.lists.iter().flatten().chain([&it.base]));
            !rule.selector.ports.is_empty() || cubes.any(|cube| cube.has_any(&OF_FRAME))
        };
        let is_placed = |list: &ParsedList| list.rules.iter().any(of_place);
        let rules = site.policy.lists.iter().filter_map(|assigned| {
            let dpid = *assigned.switches.keys().next()?;
            Some(Check {
                dpid,
                list: site.policy.rules_of(dpid)?,
                is_flows: false,
                frame: Cube::any(),
                is_trusted: false,
            })
        });
        let flows = site
            .switches
            .keys()
            .filter_map(|dpid| site.flows_of(*dpid, Cube::any()))
            .filter(|_| !self.must_pass);
        let checks: Vec<Check<'_>> = rules.chain(flows).collect();
        let is_unknown = self.must_pass
            && site.switches.keys().any(|dpid| site.policy.rules_of(*dpid).is_none())
            && !checks.is_empty();
        (!is_unknown && !of_place(expectation) && !checks.iter().any(|it| is_placed(it.list)))
            .then_some(checks)
    }

    fn check_anywhere(&mut self, packets: Cube, checks: &[Check<'_>]) -> ControlFlow<Stop> {
        let Self { site, search, must_pass, fate } = self;
        if !*must_pass {
            "no rule denies it".clone_into(fate);
            return site.pass(
                search,
                packets,
                checks,
                &[],
                &mut |packets, outcome| match outcome {
                    Fate::Passed(_) => ControlFlow::Break(Stop::Found(packets)),
                    Fate::Stopped(_) => ControlFlow::Continue(()),
                },
            );
        }
        denied_by_all(site, search, packets, checks, fate)
    }
}

fn denied_by_all(
    site: &Site<'_>,
    search: &Search,
    packets: Cube,
    checks: &[Check<'_>],
    fate: &mut String,
) -> ControlFlow<Stop> {
    let Some((first, rest)) = checks.split_at_checked(1) else { return ControlFlow::Continue(()) };
    site.pass(search, packets, first, &[], &mut |packets, outcome| match outcome {
        Fate::Passed(_) => ControlFlow::Continue(()),
        Fate::Stopped(why) if rest.is_empty() => {
            *fate = why;
            ControlFlow::Break(Stop::Found(packets))
        }
        Fate::Stopped(_) => denied_by_all(site, search, packets, rest, fate),
    })
}

/// Returns a request among `packets` whose reply is stopped, and why. TCP and pings need replies.
fn stopped_reply(
    site: &Site<'_>,
    search: &Search,
    packets: &Cube,
    back: &[Way<'_>],
    tracking: &[openflow::Dpid],
) -> ControlFlow<Stop, Option<(Cube, String)>> {
    let tcp = Cube::any().with(key::IP_PROTO, TCP);
    for [request, reply] in pings().into_iter().chain([[tcp.clone(), tcp]]) {
        let Some(requests) = packets.intersect(&request) else { continue };
        for way in back {
            // A switch that trusts its neighbour needs no state of its own.
            let is_open = |check: &Check<'_>| !check.is_flows && tracking.contains(&check.dpid);
            let way =
                way.clone().map(|checks| checks.into_iter().filter(|it| !is_open(it)).collect());
            let mut reason = String::new();
            let found = site.follow(
                search,
                requests.swapped(&SIDES).and(&reply),
                &way,
                &mut |packets, fate| match fate {
                    Fate::Passed(_) => ControlFlow::Continue(()),
                    Fate::Stopped(why) => {
                        reason = why;
                        ControlFlow::Break(Stop::Found(packets))
                    }
                },
            );
            if let ControlFlow::Break(Stop::Found(replies)) = found {
                return ControlFlow::Continue(Some((
                    replies.swapped(&SIDES).and(&request),
                    reason,
                )));
            }
            found?;
        }
    }
    ControlFlow::Continue(None)
}

/// Returns the request and the reply of a ping, for each family.
fn pings() -> [[Cube; 2]; 2] {
    let of =
        |family, protocol| Cube::any().with(key::ETH_TYPE, family).with(key::IP_PROTO, protocol);
    [
        [8, 0].map(|kind| of(IPV4, ICMP).with(key::ICMPV4_TYPE, kind)),
        [128, 129].map(|kind| of(IPV6, ICMPV6).with(key::ICMPV6_TYPE, kind)),
    ]
}

fn as_ip(packets: Cube) -> impl Iterator<Item = Cube> {
    [IPV4, IPV6]
        .into_iter()
        .filter_map(move |family| packets.intersect(&Cube::any().with(key::ETH_TYPE, family)))
}
