//! A switch of the simulated network: the testbed's virtual switch, its traffic and its ledger.

use super::check::Ledger;
use super::declared::is_declared;
use super::event_queue::Micros;
use super::guest;
use super::workload::Workload;
use super::world::{GuestWatch, RulesWatch, StateWatch};
use crate::numbered::Numbered;
use crate::seeded::Seeded;
use network::declared::cookie;
use network::pipeline::Stage;
use openflow::{Dpid, Message, PortNo, Version};
use seat::stream::cursor;
use std::time::Duration;
use vswitch::{self, ConnectionId, Output};

/// A switch with its traffic and its ledger.
#[derive(Debug)]
pub(super) struct Switch {
    pub(super) inner: vswitch::Switch,
    pub(super) version: Version,
    pub(super) ledger: Ledger,
    pub(super) rules: RulesWatch,
    pub(super) state: StateWatch,
    pub(super) guests: GuestWatch,
    rng: Seeded,
    /// Mean time between packets while something is going on.
    busy_interval: Micros,
    busy_until: Micros,
    pub(super) raises: bool,
    /// What is to become of its next answer to a barrier.
    pub(super) barrier: Option<BarrierFault>,
    /// Until then it dials nobody.
    pub(super) away_until: Micros,
    /// When another controller than ours took it, until a node of ours has answered a packet-in since.
    pub(super) foreign_master_at: Option<Micros>,
}

/// What may become of the answer to a barrier.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum BarrierFault {
    /// It is late by so much.
    Late(Micros),
    /// It is an error.
    Refused,
}

/// How long traffic stays dense after something has happened.
const BUSY_FOR: Micros = 15_000;
const IDLE_INTERVAL: Micros = 30_000;
/// Sparse traffic has one of so many bursts.
const SPARSENESS: u64 = 64;

impl Switch {
    pub(super) fn new(dpid: Dpid, workload: Workload, mut rng: Seeded) -> Self {
        let version = if rng.one_in(2) { Version::V1_3 } else { Version::V1_4 };
        let busy_interval = rng.between(100, 1_500);
        let inner = vswitch::Switch::new(dpid, 2).with_versions(&[version]);
        let has_pipeline = workload == Workload::Pipeline;
        let inner = if has_pipeline { inner.with_extensions() } else { inner };
        Self {
            inner,
            version,
            ledger: Ledger::default(),
            rules: RulesWatch::default(),
            state: StateWatch::default(),
            guests: GuestWatch::default(),
            rng,
            busy_interval,
            busy_until: 0,
            raises: !has_pipeline,
            barrier: None,
            away_until: 0,
            foreign_master_at: None,
        }
    }

    pub(super) fn dpid(&self) -> Dpid {
        self.inner.dpid()
    }

    /// Something is going on: this is when packets should come.
    pub(super) fn stir(&mut self, now: Micros) {
        self.busy_until = now + BUSY_FOR;
    }

    /// Returns how long it is until the next packet, and how many come then.
    pub(super) fn next_packets(&mut self, now: Micros, is_sparse: bool) -> (Micros, u64) {
        let burst = if self.rng.one_in(16) { self.rng.between(2, 6) } else { 1 };
        let burst = if is_sparse && !self.rng.one_in(SPARSENESS) { 0 } else { burst };
        if now < self.busy_until {
            (self.rng.around(self.busy_interval).max(1), burst)
        } else {
            (self.rng.around(IDLE_INTERVAL).max(1), burst)
        }
    }

    /// Lets the next numbered packet come in; returns the connections on which it is sent.
    pub(super) fn raise(&mut self, now: Micros, out: &mut Vec<Output>) -> Vec<ConnectionId> {
        let packet = Numbered { source: self.dpid().0, number: self.ledger.raised() };
        let before = out.len();
        self.inner.receive(PortNo(1), packet.encode().into(), Duration::from_micros(now), out);
        let asked = |output: &Output| match output {
            Output::Send { to, frame } if matches!(frame.message, Message::PacketIn(_)) => {
                Some(*to)
            }
            _ => None,
        };
        out[before..].iter().filter_map(asked).collect()
    }

    /// Returns a flow that no application and no user has asked for.
    pub(super) fn stray_flow(&self) -> Option<&vswitch::Flow> {
        let mut flows = self.inner.flows().iter();
        flows.find(|flow| {
            let is_workloads = Stage::of(flow.cookie).is_some()
                || cookie::is_apps(flow.cookie)
                || guest::is_guests(flow.cookie);
            !flow.is_table_miss()
                && !is_declared(flow)
                && cursor::read(flow.cookie).is_none()
                && !is_workloads
        })
    }
}
