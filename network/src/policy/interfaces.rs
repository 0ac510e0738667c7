//! What OpenFlow does not tell about ports and VLANs: bonds, MTUs, and where the gateway advertises itself.

use crate::packet::frames::USUAL_MTU;
use ipnet::IpNet;
use openflow::ofctl::Ports;
use openflow::{Dpid, PortNo};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The part of a policy that cluster level 4 adds.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Interfaces {
    /// The bonds of each switch: the numbers or names of their members.
    pub bonds: BTreeMap<Dpid, Vec<Vec<String>>>,
    /// The gateway in each VLAN.
    pub vlans: BTreeMap<u16, Interface>,
}

/// The gateway in one VLAN.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Interface {
    /// Bytes of the longest packet that it routes into the VLAN, if the file says so.
    pub mtu: Option<u16>,
    /// The addresses whose networks its router advertisements name.
    pub advertised: BTreeSet<IpNet>,
}

impl Interfaces {
    pub(crate) fn mtu(&self, vlan: u16) -> u16 {
        self.vlans.get(&vlan).and_then(|it| it.mtu).unwrap_or_else(|| self.default_mtu())
    }

    /// Returns the MTU of a VLAN that has none. OpenFlow does not tell it, so there is no limit until some gateway names one.
    pub(crate) fn default_mtu(&self) -> u16 {
        if self.has_mtus() { USUAL_MTU } else { u16::MAX }
    }

    pub(crate) fn has_mtus(&self) -> bool {
        self.vlans.values().any(|interface| interface.mtu.is_some())
    }

    /// Returns the members of each bond of a switch, as far as it has their names.
    pub(crate) fn bonds_at(&self, dpid: Dpid, names: &dyn Ports) -> Vec<Vec<PortNo>> {
        let number = |name: &String| name.parse().ok().map(PortNo).or_else(|| names.number(name));
        let bonds = self.bonds.get(&dpid).into_iter().flatten();
        // A file may give one port by its number and by its name.
        let mut seen = BTreeSet::new();
        bonds
            .map(|members| {
                members.iter().filter_map(number).filter(|it| seen.insert(*it)).collect()
            })
            .collect()
    }

    /// Returns these ports with the other members of their bonds.
    pub(crate) fn with_members(
        &self,
        mut ports: Vec<PortNo>,
        dpid: Dpid,
        names: &dyn Ports,
    ) -> Vec<PortNo> {
        let mut bonds = self.bonds_at(dpid, names);
        bonds.retain(|members| members.iter().any(|it| ports.contains(it)));
        ports.extend(bonds.concat());
        ports
    }
}
