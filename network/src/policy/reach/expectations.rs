//! Checks expectations: every packet of an allow must arrive, with its replies, and no packet of a deny may.

use super::journeys::{Journey, Target};
use super::{Check, End, Fate, OF_FRAME, Site, Way, between, example};
use crate::packet::ethernet::{IPV4, IPV6};
use crate::packet::ip::{ICMP, ICMPV6, TCP, ethertype, in_network};
use crate::policy::cube::Cube;
use crate::policy::rules::parse::{in_vlan, port_fields};
use crate::policy::rules::search::{Search, Stop};
use crate::policy::rules::selector::Variant;
use crate::policy::rules::{ParsedList, ParsedRule};
use ipnet::IpNet;
use openflow::ofctl::Ports;
use openflow::{Dpid, FieldId, Match, key};
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::net::IpAddr;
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
/// How the fate of a packet begins that the policy allows.
const FOR_NOW: &str = "for now, ";
/// The port of a client that an expectation does not name.
const EPHEMERAL: u16 = 49_152;
const SIDES: [[FieldId; 2]; 3] = [
    [key::IPV4_SRC.id(), key::IPV4_DST.id()],
    [key::IPV6_SRC.id(), key::IPV6_DST.id()],
    [key::TCP_SRC.id(), key::TCP_DST.id()],
];

/// What [`Checker::anywhere`] returns for packets that must not pass, and for those that must.
type Anywhere<'a> = [OnceCell<Option<Vec<Check<'a>>>>; 2];

impl Broken {
    /// Returns whether the policy allows the packet, and a link, a middlebox or a backend has failed.
    pub fn is_by_failure(&self) -> bool {
        self.fate.starts_with(FOR_NOW)
    }
}

impl Site<'_> {
    /// Returns what becomes of an IP packet that a known host sends at a switch, if its receiver is known too.
    pub fn verdict(&self, dpid: Dpid, packet: &Match) -> Option<String> {
        let packets = Cube::of(packet)?;
        let [source, destination] =
            [network_of(&packets, 0)?.addr(), network_of(&packets, 1)?.addr()];
        let (place, tag) = (
            (dpid, packet.in_port()?),
            packet.get(key::VLAN_VID).map(|it| it & 0xfff).filter(|it| *it != 0),
        );
        let sender = self.hosts.iter().find(|it| {
            (it.place, it.tag, Some(it.mac)) == (place, tag, packet.get(key::ETH_SRC))
        })?;
        let is_beside = |it: &&super::Host| {
            it.addresses.contains(&destination) && self.vlan_of(it) == self.vlan_of(sender)
        };
        let mut checker = Checker {
            site: self,
            search: Search::new(MAX_COMPARISONS),
            must_pass: true,
            fate: String::new(),
        };
        let variant = Variant { base: packets.without(&OF_FRAME), lists: Vec::new() };
        match checker.check_pair(
            &variant,
            (sender, source),
            (self.hosts.iter().find(is_beside), destination),
        ) {
            ControlFlow::Continue(is_known) => is_known.then(|| "it arrives".to_owned()),
            ControlFlow::Break(stop) => (stop != Stop::Exhausted).then_some(checker.fate),
        }
    }

    /// Returns the outcome of each expectation of the policy.
    pub fn check(&self) -> Vec<Outcome> {
        let expectations = self.policy.parsed_expectations(&mut |_| true).unwrap_or_default();
        let lists = Anywhere::default();
        expectations.rules.iter().map(|expectation| self.check_one(expectation, &lists)).collect()
    }

    fn check_one<'a>(&'a self, expectation: &ParsedRule, lists: &Anywhere<'a>) -> Outcome {
        let (search, must_pass) = (Search::new(MAX_COMPARISONS), expectation.verdict.allows());
        let mut checker = Checker { site: self, search, must_pass, fate: String::new() };
        let anywhere = lists[usize::from(must_pass)].get_or_init(|| checker.anywhere());
        match checker.check(expectation, anywhere.as_deref().filter(|_| !of_place(expectation))) {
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
    fn check(
        &mut self,
        expectation: &ParsedRule,
        anywhere: Option<&[Check<'_>]>,
    ) -> ControlFlow<Stop, bool> {
        let (site, mut has_checked) = (self.site, false);
        let ends = site.ends();
        let may_be_dropped = self.must_pass
            && expectation.selector.variants.iter().any(|packets| self.may_drop(packets));
        let may_send = |(host, _): &&End<'_>| {
            let names = site.switches.get(&host.place.0).map_or(&() as &dyn Ports, |it| &*it.names);
            expectation.selector.ports_at(names).is_none_or(|ports| ports.contains(&host.place.1))
        };
        for variant in &expectation.selector.variants {
            let [far_senders, far_receivers] = [0, 1].map(|side| self.without_host(variant, side));
            let behind_routers = far_senders
                .iter()
                .flat_map(|it| site.neighbours(*it).into_iter().map(|router| (router, *it)));
            let senders = ends
                .iter()
                .copied()
                .chain(behind_routers)
                .filter(|it| may_send(&it) && variant.overlaps(&self.side(*it, 0)));
            let receivers = ends
                .iter()
                .filter(|it| variant.overlaps(&self.side(**it, 1)))
                .map(|it| (Some(it.0), it.1));
            let (senders, receivers) = (
                Vec::from_iter(senders),
                Vec::from_iter(receivers.chain(far_receivers.iter().map(|it| (None, *it)))),
            );
            for (from, to) in
                senders.iter().flat_map(|from| receivers.iter().map(move |to| (*from, *to)))
            {
                if Some(from.0) != to.0 && from.1.is_ipv4() == to.1.is_ipv4() {
                    has_checked |= self.check_pair(variant, from, to)?;
                }
            }
            self.check_routes(variant, &far_senders, &receivers)?;
            if let Some(checks) = anywhere {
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

    /// Returns addresses without a known host that stand for one side of some packets: one for each network that they name or that a
    /// route leads to, and the virtual addresses and groups that they name.
    fn without_host(&self, variant: &Variant, side: usize) -> BTreeSet<IpAddr> {
        let (site, named) =
            (self.site, Vec::from_iter(variant.conditions().filter_map(|it| network_of(it, side))));
        let is_named = |network: &IpNet| named.iter().any(|it| it.contains(network));
        let own = site.policy.routing.gateways.iter().map(|it| it.address.trunc());
        let known = Vec::from_iter(site.ends().into_iter().map(|it| IpNet::from(it.1)));
        // A network that has gateways or hosts in it means those.
        let far = named.iter().copied().filter(|it| {
            !own.clone().any(|own| it.contains(&own) && own != *it)
                && !known.iter().any(|host| it.contains(host))
        });
        let routed = site.policy.routing.routes.iter().map(|it| it.to).filter(is_named);
        let served =
            site.entries.addresses().map(|(_, it)| it).filter(|it| {
                side == 1 && is_named(&it.ip.into()) && variant.overlaps(&it.requests())
            });
        far.chain(routed)
            .filter_map(|it| it.hosts().next_back())
            .chain(served.map(|it| it.ip))
            .collect()
    }

    /// Checks that a route leads to the receivers of senders that are not known, and back from known receivers.
    fn check_routes(
        &mut self,
        variant: &Variant,
        senders: &BTreeSet<IpAddr>,
        receivers: &[Target<'_>],
    ) -> ControlFlow<Stop> {
        let site = self.site;
        let real = receivers
            .iter()
            .filter(|to| self.must_pass && site.entries.addresses().all(|(_, it)| it.ip != to.1));
        for (from, (host, to)) in real.flat_map(|to| {
            senders.iter().filter(|it| it.is_ipv4() == to.1.is_ipv4()).map(|from| (*from, *to))
        }) {
            self.search.spend(1 + site.policy.routing.routes.len() as u64)?;
            let lost = [(from, to)]
                .into_iter()
                .chain(host.map(|_| (to, from)))
                .find(|it| site.lacks_route(it.0, it.1));
            if let Some(((_, lost), packets)) = lost.zip(variant.first_overlap(&between(from, to)))
            {
                self.fate = format!("no route leads to {lost}");
                return ControlFlow::Break(Stop::Found(packets.and(&between(from, to))));
            }
        }
        ControlFlow::Continue(())
    }

    /// Returns whether the way between the two is known.
    fn check_pair(
        &mut self,
        variant: &Variant,
        from: End<'_>,
        to: Target<'_>,
    ) -> ControlFlow<Stop, bool> {
        let pair = self
            .side(from, 0)
            .and(&to.0.map_or_else(|| Cube::to(to.1), |host| self.side((host, to.1), 1)));
        let Some(variant) = variant
            .base
            .intersect(&pair)
            .and_then(|base| Variant::new(base, variant.lists.clone()))
        else {
            return ControlFlow::Continue(false);
        };
        let mut is_known = false;
        for packets in variant.cubes().map(|it| it.without(&OF_FRAME).and(&between(from.1, to.1))) {
            let all = self.ordinary(packets.clone());
            for journey in self.site.journeys(&self.search, from, to, &packets)? {
                is_known = true;
                for packets in all.iter().filter_map(|it| it.intersect(&journey.packets)) {
                    // The packet that is shown has its virtual address.
                    self.check_journey(&journey, &packets).map_break(|stop| match stop {
                        Stop::Found(found) => Stop::Found(found.and(&packets)),
                        Stop::Exhausted => stop,
                    })?;
                }
            }
        }
        ControlFlow::Continue(is_known)
    }

    fn check_journey(&mut self, journey: &Journey<'_>, packets: &Cube) -> ControlFlow<Stop> {
        let Self { site, search, must_pass, fate } = self;
        for way in &journey.ways {
            site.follow(search, packets.clone(), way, &mut |packets, outcome| {
                let (packets, why) = match outcome {
                    Fate::Stopped(_) if !*must_pass => return ControlFlow::Continue(()),
                    Fate::Stopped(why) => (packets, why),
                    Fate::Passed(_) if !*must_pass => (packets, "it arrives".to_owned()),
                    Fate::Passed(_) if journey.fault.is_some() => return ControlFlow::Continue(()),
                    Fate::Passed(tracking) => {
                        match stopped_reply(site, search, &packets, &journey.back, &tracking)? {
                            Some((request, why)) => {
                                (request, format!("it arrives, but not its reply: {why}"))
                            }
                            None => return ControlFlow::Continue(()),
                        }
                    }
                };
                *fate = why;
                ControlFlow::Break(Stop::Found(packets))
            })?;
        }
        if let Some(why) = journey.fault.as_ref().filter(|_| *must_pass) {
            *fate = format!("{FOR_NOW}{why}");
            return ControlFlow::Break(Stop::Found(packets.clone()));
        }
        journey.resolutions.iter().filter(|_| *must_pass).try_for_each(|(messages, way)| {
            site.follow(search, messages.clone(), way, &mut |_, outcome| match outcome {
                Fate::Passed(_) => ControlFlow::Continue(()),
                Fate::Stopped(why) => {
                    *fate = format!(
                        "it arrives, but not the ARP or neighbour discovery that it needs: {why}"
                    );
                    ControlFlow::Break(Stop::Found(packets.clone()))
                }
            })
        })
    }

    /// Returns every different list, if the outcome does not depend on where hosts are.
    fn anywhere(&self) -> Option<Vec<Check<'a>>> {
        let site = self.site;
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
        (!is_unknown && !checks.iter().any(|it| is_placed(it.list))).then_some(checks)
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
    tracking: &[Dpid],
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

/// Returns the network of the sources (side 0) or the destinations (side 1) of some packets.
fn network_of(packets: &Cube, side: usize) -> Option<IpNet> {
    let v4 = packets
        .get(SIDES[0][side])
        .map(|it| (IpAddr::V4((it.value as u32).into()), (it.mask as u32).leading_ones()));
    let (address, bits) = v4.or_else(|| {
        packets.get(SIDES[1][side]).map(|it| (IpAddr::V6(it.value.into()), it.mask.leading_ones()))
    })?;
    IpNet::new(address, bits as u8).ok()
}

fn as_ip(packets: Cube) -> impl Iterator<Item = Cube> {
    [IPV4, IPV6]
        .into_iter()
        .filter_map(move |family| packets.intersect(&Cube::any().with(key::ETH_TYPE, family)))
}

/// Returns whether a rule depends on where a host is.
fn of_place(rule: &ParsedRule) -> bool {
    let mut cubes =
        rule.selector.variants.iter().flat_map(|it| it.lists.iter().flatten().chain([&it.base]));
    !rule.selector.ports.is_empty() || cubes.any(|cube| cube.has_any(&OF_FRAME))
}
