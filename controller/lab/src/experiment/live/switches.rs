//! The switches of a run, virtual or real, each with a ledger of its packet-ins.

use super::bridges::Bridges;
use crate::experiment::Kind;
use crate::harness::switches::Options;
use crate::harness::{Failure, Ledger, VirtualSwitch};
use openflow::Version;
use std::net::SocketAddr;
use std::time::Duration;

#[derive(Debug)]
pub(super) enum Switches {
    Virtual(Vec<VirtualSwitch>),
    Real(Bridges),
}

impl Switches {
    /// Starts a switch for each list of controllers, with datapath ids from 1.
    pub(super) async fn start(
        kind: Kind,
        controllers: Vec<Vec<SocketAddr>>,
    ) -> Result<Self, Failure> {
        if kind == Kind::OpenVswitch {
            return Bridges::start(&controllers).await.map(Self::Real);
        }
        let versions = vec![Version::V1_0, Version::V1_3, Version::V1_4];
        let start = |(dpid, controllers)| {
            VirtualSwitch::start(Options {
                versions: versions.clone(),
                ..Options::new(dpid, controllers)
            })
        };
        Ok(Self::Virtual((1..).zip(controllers).map(start).collect()))
    }

    pub(super) fn raise(&self, switch: usize) {
        match self {
            Self::Virtual(switches) => switches[switch].raise(),
            Self::Real(bridges) => bridges.raise(switch),
        }
    }

    /// Returns how many packet-ins of each switch were answered, and how many wait.
    pub(super) fn counts(&self) -> Vec<(u64, u64)> {
        match self {
            Self::Virtual(switches) => {
                switches.iter().map(|it| (it.answered(), it.waiting())).collect()
            }
            Self::Real(bridges) => bridges.counts(),
        }
    }

    /// Notes the owner of each switch. A virtual switch knows by itself who answers it.
    pub(super) fn set_owners(&self, owners: Vec<u64>) {
        if let Self::Real(bridges) = self {
            bridges.set_owners(owners);
        }
    }

    /// Begins new ledgers; returns the present time on the clock of each.
    pub(super) fn begin(&self) -> Vec<Duration> {
        let begin = |switch: &VirtualSwitch| {
            switch.record_all();
            switch.now()
        };
        match self {
            Self::Virtual(switches) => switches.iter().map(begin).collect(),
            Self::Real(bridges) => bridges.begin(),
        }
    }

    pub(super) fn take_ledgers(&self) -> Vec<Ledger> {
        match self {
            Self::Virtual(switches) => switches.iter().map(VirtualSwitch::reset_ledger).collect(),
            Self::Real(bridges) => bridges.take_ledgers(),
        }
    }
}
