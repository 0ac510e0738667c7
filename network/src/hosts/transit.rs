//! Lists the paths between two hosts.

use super::directory::Directory;
use crate::Station;
use crate::discovery::topology::{Hop, Topology};
use openflow::{Dpid, PortNo};
use serde::{Deserialize, Serialize};

/// One switch of a path.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Transit {
    /// The switch.
    pub dpid: Dpid,
    /// Port that the frame comes in by.
    pub in_port: PortNo,
    /// Port that it leaves by.
    pub out_port: PortNo,
}

impl Transit {
    /// Returns the same switch for frames in the other direction.
    pub(crate) fn reversed(self) -> Self {
        Self { in_port: self.out_port, out_port: self.in_port, ..self }
    }
}

/// Why there is no path.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum NoPath {
    /// No switch has seen the host recently.
    #[error("no switch knows {} in VLAN {}; next: have it send something", .0.address, .0.vlan)]
    Unknown(Station),
    /// No links join the two switches.
    #[error("no links are known that join switch {0} to switch {1}")]
    Apart(Dpid, Dpid),
}

/// The most paths returned: a large network may have any number.
pub(crate) const MAX_PATHS: usize = 64;

/// Returns the ports by which frames for hosts at `to` leave `from`; each conversation takes one.
pub fn next_ports(topology: &Topology, from: Dpid, to: Dpid) -> Vec<PortNo> {
    if topology.has_short_paths(from) {
        topology.routes(from).to(to).to_vec()
    } else {
        topology.ways(from).get(&to).copied().into_iter().collect()
    }
}

/// Returns the equal-cost paths from one host to another; each conversation takes one.
pub fn paths_between(
    topology: &Topology,
    directory: &Directory,
    from: Station,
    to: Station,
) -> Result<Vec<Vec<Transit>>, NoPath> {
    let place = |station| {
        directory.find(station).map(|known| known.place()).ok_or(NoPath::Unknown(station))
    };
    paths_between_ports(topology, place(from)?, place(to)?)
}

/// Returns the same for the ports that two hosts are behind.
pub(crate) fn paths_between_ports(
    topology: &Topology,
    (from, first_port): (Dpid, PortNo),
    (to, last_port): (Dpid, PortNo),
) -> Result<Vec<Vec<Transit>>, NoPath> {
    if from == to {
        return Ok(vec![vec![Transit { dpid: from, in_port: first_port, out_port: last_port }]]);
    }
    let paths = topology.paths(from, to, MAX_PATHS);
    let transits = |path: Vec<Hop>| {
        let mut at = (from, first_port);
        let mut transits = Vec::with_capacity(path.len() + 1);
        for hop in path {
            transits.push(Transit { dpid: at.0, in_port: at.1, out_port: hop.port });
            at = hop.to;
        }
        transits.push(Transit { dpid: at.0, in_port: at.1, out_port: last_port });
        transits
    };
    let paths: Vec<_> = paths.into_iter().map(transits).collect();
    if paths.is_empty() { Err(NoPath::Apart(from, to)) } else { Ok(paths) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Sighting;
    use crate::tests::link;
    use openflow::MacAddr;
    use std::time::Duration;

    #[test]
    fn each_path_is_reported_switch_by_switch() {
        let cables = [link(1, 1, 2, 1), link(2, 2, 4, 1), link(1, 2, 3, 1), link(3, 2, 4, 2)];
        let topology = Topology::with_segments(cables, []);
        let mut directory = Directory::default();
        let station = |number| Station { vlan: 0, address: MacAddr([2, 0, 0, 0, 0, number]) };
        for (number, dpid, port) in [(1, 1, 10), (2, 4, 11), (3, 4, 12), (4, 9, 1)] {
            let port = PortNo(port);
            let seen = Sighting { station: station(number), port, address: None, is_router: false };
            directory.observe(Dpid(dpid), &seen, 0, Duration::ZERO);
        }
        let paths = |from, to| {
            let paths = paths_between(&topology, &directory, station(from), station(to))?;
            let numbers = |it: &Transit| (it.in_port.0, it.dpid.0, it.out_port.0);
            Ok(paths.iter().map(|path| path.iter().map(numbers).collect()).collect::<Vec<Vec<_>>>())
        };
        let both =
            vec![vec![(10, 1, 1), (1, 2, 2), (1, 4, 11)], vec![(10, 1, 2), (1, 3, 2), (2, 4, 11)]];
        assert_eq!(paths(1, 2), Ok(both));
        assert_eq!(paths(2, 3), Ok(vec![vec![(11, 4, 12)]]));
        assert_eq!(paths(1, 4), Err(NoPath::Apart(Dpid(1), Dpid(9))));
        assert_eq!(paths(1, 7), Err(NoPath::Unknown(station(7))));
    }
}
