//! The switches of a lab, their cables and hosts.

use super::frames::{Arp, Host};
use baton_lab::topology::Topology;
use bytes::Bytes;
use openflow::{Dpid, PortNo};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use tokio::sync::mpsc::UnboundedSender;
use vswitch::{ConnectionId, Output, Switch};

/// Switches with their cables, each with two hosts that send ARP requests.
#[derive(Debug, Default)]
pub(super) struct Fabric {
    switches: Vec<Switch>,
    /// The other end of each port that has a cable.
    cables: BTreeMap<End, End>,
    senders: BTreeMap<(usize, ConnectionId), UnboundedSender<Vec<u8>>>,
    /// Frames that arrive at a port of a switch.
    wire: VecDeque<(usize, PortNo, Bytes)>,
    /// Send times of unanswered ARP requests, by sender and target.
    open: BTreeMap<(Host, Host), Duration>,
    asked: u64,
    stats: ArpStats,
}

/// A switch and its port.
type End = (usize, PortNo);

/// Statistics of the hosts' ARP requests.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct ArpStats {
    /// Answered.
    pub(crate) answered: u64,
    /// Not answered in time.
    pub(crate) lost: u64,
    /// The longest time to an answer.
    pub(crate) longest: Duration,
}

impl Fabric {
    /// Returns a ring of `size` switches.
    pub(super) fn ring(size: u16) -> Self {
        let size = usize::from(size);
        let cables = (0..size)
            .filter(|_| size > 1)
            .map(|at| [(at, TO_NEXT), ((at + 1) % size, TO_PREVIOUS)]);
        Self::new(&vec![TO_PREVIOUS.0; size], cables.collect())
    }

    /// Returns the switches of a topology. Its links take the ports after those of the hosts, in their order.
    pub(super) fn of(topology: &Topology) -> Self {
        let mut ports = vec![u32::from(HOSTS); topology.switches.len()];
        let mut plug = |switch: usize| {
            ports[switch] += 1;
            (switch, PortNo(ports[switch]))
        };
        let cables = topology.links.iter().map(|ends| ends.map(&mut plug)).collect();
        Self::new(&ports, cables)
    }

    /// Returns switches that have just started, with datapath ids from 1 and these numbers of ports.
    fn new(ports: &[u32], cables: Vec<[End; 2]>) -> Self {
        let switches = (1..).zip(ports).map(|(dpid, ports)| Switch::new(Dpid(dpid), *ports));
        let cables = cables.into_iter().flat_map(|[one, other]| [(one, other), (other, one)]);
        Self { switches: switches.collect(), cables: cables.collect(), ..Self::default() }
    }

    /// Returns how many hosts there are.
    pub(super) fn hosts(&self) -> u16 {
        self.switches.len() as u16 * HOSTS
    }

    pub(super) fn stats(&self) -> ArpStats {
        self.stats
    }

    /// Resets the statistics.
    pub(super) fn reset(&mut self) {
        self.open.clear();
        self.stats = ArpStats::default();
    }

    /// Connects a controller to a switch; messages for it go to `sender`.
    pub(super) fn connect(
        &mut self,
        switch: usize,
        id: ConnectionId,
        sender: UnboundedSender<Vec<u8>>,
    ) {
        self.senders.insert((switch, id), sender);
        let mut out = Vec::new();
        self.switches[switch].connect(id, &mut out);
        self.execute(switch, out, Duration::ZERO);
    }

    pub(super) fn disconnect(&mut self, switch: usize, id: ConnectionId) {
        self.senders.remove(&(switch, id));
        self.switches[switch].disconnect(id);
    }

    /// A controller has sent a message.
    pub(super) fn handle(
        &mut self,
        switch: usize,
        id: ConnectionId,
        message: &Bytes,
        now: Duration,
    ) {
        let mut out = Vec::new();
        self.switches[switch].handle(id, message, now, &mut out);
        self.execute(switch, out, now);
        self.deliver(now);
    }

    /// Expires flows and unanswered ARP requests.
    pub(super) fn tick(&mut self, now: Duration) {
        for switch in 0..self.switches.len() {
            let mut out = Vec::new();
            self.switches[switch].tick(now, &mut out);
            self.execute(switch, out, now);
        }
        let before = self.open.len();
        self.open.retain(|_, asked_at| now < *asked_at + ARP_TIMEOUT);
        self.stats.lost += (before - self.open.len()) as u64;
    }

    /// Sends an ARP request between the next pair of hosts.
    pub(super) fn send_arp(&mut self, now: Duration) {
        let hosts = u64::from(self.hosts());
        let (host, round) = (self.asked % hosts, self.asked / hosts);
        let other = (host + 1 + round % (hosts - 1)) % hosts;
        let (host, other) = (Host(host as u16), Host(other as u16));
        self.asked += 1;
        self.open.entry((host, other)).or_insert(now);
        self.send(host, host.request(other));
        self.deliver(now);
    }

    fn send(&mut self, host: Host, frame: Bytes) {
        let port = PortNo(u32::from(host.0 % HOSTS) + 1);
        self.wire.push_back((usize::from(host.0 / HOSTS), port, frame));
    }

    /// Delivers a bounded number of frames, so that a forwarding loop cannot block the caller.
    fn deliver(&mut self, now: Duration) {
        for _ in 0..FRAMES_AT_ONCE {
            let Some((switch, port, frame)) = self.wire.pop_front() else { return };
            let mut out = Vec::new();
            self.switches[switch].receive(port, frame, now, &mut out);
            self.execute(switch, out, now);
        }
    }

    fn execute(&mut self, switch: usize, out: Vec<Output>, now: Duration) {
        for output in out {
            match output {
                Output::Send { to, frame } => {
                    let mut bytes = Vec::new();
                    if let Some(sender) = self.senders.get(&(switch, to))
                        && frame.encode(&mut bytes).is_ok()
                    {
                        // The connection may have just ended.
                        let _ = sender.send(bytes);
                    }
                }
                // Its writer ends with it.
                Output::Close(id) => drop(self.senders.remove(&(switch, id))),
                Output::Emit { port, data } => self.emit(switch, port, data, now),
                Output::Changed { .. } => {}
            }
        }
    }

    /// A frame leaves by a port: to a host, or along a cable.
    fn emit(&mut self, switch: usize, port: PortNo, frame: Bytes, now: Duration) {
        if let Some(&(other, port)) = self.cables.get(&(switch, port)) {
            self.wire.push_back((other, port, frame));
        } else if let PortNo(number @ 1..=2) = port {
            self.receive(Host(switch as u16 * HOSTS + number as u16 - 1), &frame, now);
        }
    }

    fn receive(&mut self, host: Host, frame: &[u8], now: Duration) {
        match host.parse(frame) {
            Some(Arp::Request(other)) => self.send(host, host.reply(other)),
            Some(Arp::Reply(other)) => {
                if let Some(asked_at) = self.open.remove(&(host, other)) {
                    self.stats.answered += 1;
                    self.stats.longest = self.stats.longest.max(now.saturating_sub(asked_at));
                }
            }
            None => {}
        }
    }
}

/// Hosts at each switch, at ports 1 and 2.
const HOSTS: u16 = 2;
const TO_NEXT: PortNo = PortNo(3);
const TO_PREVIOUS: PortNo = PortNo(4);
/// Time after which an ARP request counts as lost.
const ARP_TIMEOUT: Duration = Duration::from_secs(1);
const FRAMES_AT_ONCE: usize = 10_000;

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::{Action, FlowMod, Frame, Hello, Message, Version, Xid};
    use tokio::sync::mpsc::unbounded_channel;

    const MASTER: ConnectionId = ConnectionId(1);

    /// Connects as a controller, and installs a flow that floods everything.
    fn floods(fabric: &mut Fabric, switch: usize) {
        let (sender, received) = unbounded_channel();
        fabric.connect(switch, MASTER, sender);
        let flood = FlowMod::add().with_actions([Action::output(PortNo::FLOOD)]);
        for message in
            [Message::Hello(Hello::offering(&[Version::V1_3]).unwrap()), Message::FlowMod(flood)]
        {
            let mut bytes = Vec::new();
            let frame = Frame { version: Version::V1_3, xid: Xid(1), message };
            frame.encode(&mut bytes).unwrap();
            fabric.handle(switch, MASTER, &bytes.into(), Duration::ZERO);
        }
        drop(received);
    }

    #[test]
    fn hosts_of_all_switches_answer_each_other() {
        let mut fabric = Fabric::ring(2);
        (0..2).for_each(|switch| floods(&mut fabric, switch));
        // The second cable would make a loop.
        fabric.switches[0].set_port(TO_PREVIOUS, false, &mut Vec::new());
        for ms in 0..12 {
            fabric.send_arp(Duration::from_millis(ms));
        }
        assert_eq!(fabric.stats(), ArpStats { answered: 12, ..ArpStats::default() });
    }

    #[test]
    fn unanswered_requests_count_as_lost() {
        let mut fabric = Fabric::ring(1);
        fabric.send_arp(Duration::ZERO);
        fabric.tick(ARP_TIMEOUT / 2);
        assert_eq!(fabric.stats(), ArpStats::default());
        fabric.tick(ARP_TIMEOUT);
        assert_eq!(fabric.stats(), ArpStats { lost: 1, ..ArpStats::default() });
    }
}
