//! The paths and names of release 0.2.

#![doc(hidden)]
#![allow(missing_docs)]

use crate::harness::{Cluster, Failure, Proxy, VirtualSwitch};
use std::path::PathBuf;

#[doc(hidden)]
pub use crate::{
    bench::{fleet, rivals},
    faults::{restart, storage, storm},
    harness::{output, ports, proxy, released, wait},
};

pub mod cluster {
    pub use crate::harness::{Process, SwitchState as Seen, cluster::*};
}
pub mod oracle {
    pub use crate::harness::oracle::{Recipients as Hearers, *};
}
pub mod switches {
    pub use crate::harness::switches::{Counters as Deeds, WriteRecord as Deed, *};
}
pub mod load {
    pub use crate::{bench::load::*, harness::credentials};
    pub mod crowd {
        pub use crate::bench::load::paced::{Measurement as Seen, PacedSwitches as Crowd, *};
    }
}
pub mod chaos {
    pub use super::Wired;
    pub use crate::faults::chaos::{Delivery as Fate, NetworkFault as Weather, delivery as fate};
    pub use crate::faults::chaos::{PlannedFault as Blow, Schedule as Deck, *};
}
pub(crate) mod in_faults {
    pub use {super::Lab, crate::faults::handover::*};
}
pub(crate) mod in_bench {
    pub use crate::bench::{handover::draw as chance, handover::*, stats::Summary};
    pub mod plan {
        pub use crate::bench::handover::plan::{Batch as Stage, Turn, batches as stages};
    }
    pub mod sample {
        pub use crate::bench::handover::sample::{Anomalies as Trouble, Sample};
    }
}

#[derive(Debug)]
pub struct Lab(crate::harness::Lab);

impl Lab {
    pub async fn start(baton: Option<PathBuf>, extra: &str) -> Result<Self, Failure> {
        crate::faults::handover::setup::start(baton, extra).await.map(Self)
    }
    pub fn keep(&mut self) -> Option<PathBuf> {
        self.0.cluster.keep()
    }
}

#[derive(Debug)]
pub struct Wired {
    pub switch: VirtualSwitch,
    pub ways: Vec<Proxy>,
}

impl Wired {
    pub async fn start(dpid: u64, cluster: &Cluster) -> Result<Self, Failure> {
        let (ways, controllers) = cluster.proxy_controllers().await?;
        Ok(Self { switch: VirtualSwitch::start(switches::Options::new(dpid, controllers)), ways })
    }
}

#[doc(hidden)]
impl chaos::Weather {
    pub fn fate(&self, from: u64, to: u64) -> chaos::Fate {
        self.delivery(from, to)
    }
}
