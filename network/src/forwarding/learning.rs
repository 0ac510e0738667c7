//! Host learning at one switch, and its reports to the cluster.

use super::Forwarding;
use super::flows::{delete_flows_of, delete_flows_to};
use super::paths::CONVERGENCE;
use super::reported::report;
use crate::hosts::table::{Host, Learnt};
use crate::packet::ethernet::Header;
use crate::packet::resolution::ArpMessage;
use crate::{AppEvent, Context, GATEWAY_MAC, MacFlap, Out, Sighting, Station};
use openflow::PortNo;

impl Forwarding {
    /// Returns whether a port is an edge port: none of our switches lies between it and its hosts.
    #[inline(always)]
    pub(super) fn is_edge(&self, port: PortNo) -> bool {
        if self.view.is_link(port) {
            // Foreign bridges may be there, with hosts.
            self.view.has_paths && !self.view.is_cable(port) && !self.view.closed.contains(&port)
        } else {
            !self.known.probes.has_neighbour(port)
        }
    }

    /// Learns the port of a frame's sender, and deletes flows to its previous location.
    #[inline(always)]
    pub(super) fn learn(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        port: PortNo,
        arp: Option<ArpMessage>,
        out: &mut dyn Out,
    ) -> Learnt {
        let (station, is_edge) = (header.from(), self.is_edge(port));
        if (self.view.has_paths && !is_edge) || self.is_outdated(cx, header, port) {
            return Learnt::Known;
        }
        let learnt = self.hosts.learn(station, port, self.now);
        match learnt {
            Learnt::Known | Learnt::Renewed | Learnt::Refused => {}
            Learnt::New => {
                self.known.flows.host_came_at = self.time;
                if self.time < self.known.flows.stale_until {
                    delete_flows_to(station, out);
                }
            }
            Learnt::Moved(_) => {
                self.known.flows.host_came_at = self.time;
                self.stats.moved += 1;
                delete_flows_of(station, out);
            }
        }
        if !self.view.has_paths && self.view.ways.is_none() && self.view.is_link(port) {
            self.view.ways = Some(cx.topology.ways(cx.dpid));
            self.known.flows.has_link_hosts = true;
        }
        let is_news = learnt != Learnt::Known || arp.is_some();
        if is_news && cx.directory.is_some() && (is_edge || self.is_in_segment(cx, header, port)) {
            self.report_host(cx, Sighting::of(station, port, arp), learnt, out);
            if let Some(address) = arp.and_then(|arp| arp.address) {
                self.known.addresses.confirm(cx, station, port, address, self.time);
            }
        }
        learnt
    }

    /// Returns whether a frame's sender is in a segment that joins switches, and not behind one of them. No switch passes on a frame
    /// for the gateway, so such a frame shows that.
    #[cold]
    fn is_in_segment(&self, cx: &Context<'_>, header: &Header, port: PortNo) -> bool {
        let place = cx.place_of(header.from());
        self.has_hosts(port) && (header.dst == GATEWAY_MAC || place == Some((cx.dpid, port)))
    }

    /// Returns whether a doubtful frame, such as a replayed one, shows its sender at another place than the cluster knows.
    #[inline(always)]
    pub(super) fn is_outdated(&self, cx: &Context<'_>, header: &Header, port: PortNo) -> bool {
        self.is_doubtful
            && self.is_edge(port)
            && cx.place_of(header.from()).is_some_and(|place| place != (cx.dpid, port))
    }

    /// Reports a host at this switch, if the cluster's record needs an update.
    fn report_host(&mut self, cx: &Context<'_>, seen: Sighting, learnt: Learnt, out: &mut dyn Out) {
        let Some(directory) = cx.directory else { return };
        let (here, station) = ((cx.dpid, seen.port), seen.station);
        let before = match learnt {
            Learnt::Refused => return,
            Learnt::Known if !seen.has_details() => return,
            Learnt::Known if seen.is_in(directory) => return,
            Learnt::Known | Learnt::Renewed => None,
            Learnt::Moved(from) => Some((cx.dpid, from)),
            Learnt::New => cx.place_of(station).filter(|place| *place != here),
        };
        if learnt == Learnt::New && before.is_some() {
            // Flows lead to where it was.
            delete_flows_to(station, out);
        }
        out.tell(AppEvent::HostSeen(seen));
        let is_flap = |there| self.known.moves.note(MacFlap { station, here, there }, self.time);
        if before
            .filter(|there| !cx.topology.segment(here.0, here.1).contains(there))
            .is_some_and(is_flap)
        {
            self.report_flaps(out);
        }
    }

    /// Reports the addresses that flap between two ports.
    pub(super) fn report_flaps(&mut self, out: &mut dyn Out) {
        report(
            &mut self.reported.flaps,
            self.known.moves.flapping().collect(),
            AppEvent::Thefts,
            out,
        );
    }

    /// Adopts the directory's hosts at this switch.
    pub(super) fn adopt_hosts(&mut self, cx: &Context<'_>) {
        for known in cx.directory.into_iter().flat_map(|directory| directory.at(cx.dpid)) {
            if self.is_edge(known.port) {
                self.hosts.inherit(known.station, Host::new(known.port, self.now));
            }
        }
    }

    /// Reports the hosts of this switch that the directory lacks, and forgets those that have left while the switch moved.
    pub(super) fn share_hosts(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        if cx.directory.is_none() {
            return;
        }
        let is_known = |station, port| cx.place_of(station) == Some((cx.dpid, port));
        let places = self.hosts.iter().map(|(station, host)| (station, host.port));
        let missing =
            places.filter(|(station, port)| self.is_edge(*port) && !is_known(*station, *port));
        for (station, port) in Vec::from_iter(missing) {
            if self.has_left(cx, station) {
                self.hosts.forget(station);
                delete_flows_of(station, out);
            } else {
                out.tell(AppEvent::HostSeen(Sighting::of(station, port, None)));
            }
        }
    }

    /// Reports hosts that seem to have left this switch.
    pub(super) fn report_silent(&self, cx: &Context<'_>, hosts: Vec<Station>, out: &mut dyn Out) {
        if cx.directory.is_some() && !hosts.is_empty() {
            out.tell(AppEvent::HostsSilent(hosts));
        }
    }

    /// Returns whether the cluster has given up a host that this switch has known for a while: a user has said so.
    pub(super) fn is_forgotten(&self, cx: &Context<'_>, station: Station) -> bool {
        let is_old = self.hosts.get(station).is_some_and(|host| host.stay(self.now) >= CONVERGENCE);
        is_old
            && cx.directory.is_some_and(|it| it.has_record(station) && it.find(station).is_none())
    }

    /// Returns whether the cluster has a host at another switch, or has given it up. If it has come back, its next frame shows that.
    fn has_left(&self, cx: &Context<'_>, station: Station) -> bool {
        cx.place_of(station).is_some_and(|(dpid, _)| dpid != cx.dpid)
            || self.is_forgotten(cx, station)
    }

    /// Forgets hosts that have gone from other switches, or appeared there.
    pub(super) fn forget_elsewhere(
        &mut self,
        cx: &Context<'_>,
        stations: &[Station],
        out: &mut dyn Out,
    ) {
        for &station in stations {
            match self.hosts.find(station) {
                Some(_) if self.has_left(cx, station) => {
                    self.hosts.forget(station);
                    delete_flows_of(station, out);
                }
                // It has appeared here meanwhile.
                Some(_) => {}
                None => delete_flows_to(station, out),
            }
        }
    }
}
