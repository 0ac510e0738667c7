//! The names of bridges and nodes, which files and REST requests may use in place of numbers.

use super::{Operations, clip};
use openflow::Dpid;
use std::collections::{BTreeMap, BTreeSet};

/// The names that one node knows at one moment.
#[derive(Debug, Default)]
pub(crate) struct Names {
    /// The switches that have connected, or have declarations.
    known: BTreeSet<Dpid>,
    /// By name in lower case. Bridges of different machines may share a name.
    bridges: BTreeMap<String, Vec<Dpid>>,
    nodes: BTreeMap<String, u64>,
}

impl Operations {
    pub(crate) fn names(&self) -> Names {
        let mut names = self.node.consensus.read(|state| Names {
            known: state.switches().keys().chain(state.declared().keys()).copied().collect(),
            bridges: BTreeMap::new(),
            nodes: state.names().iter().map(|(id, naming)| (naming.name.clone(), id.0)).collect(),
        });
        for &dpid in &names.known {
            if let Some(bridge) = self.bridge(dpid) {
                names.bridges.entry(bridge.to_lowercase()).or_default().push(dpid);
            }
        }
        names
    }
}

impl Names {
    /// Reads a switch. A text like `s1` or `e1` is also a datapath id, and keeps that meaning if the cluster has such a switch.
    pub(crate) fn switch(&self, text: &str) -> Result<Dpid, String> {
        let bridges = self.bridges.get(&text.to_lowercase()).map_or(&[][..], Vec::as_slice);
        match (baton_config::switch(text), bridges) {
            (Some(dpid), _) if self.known.contains(&dpid) => Ok(dpid),
            (_, &[dpid]) | (Some(dpid), []) => Ok(dpid),
            (None, []) => Err(format!(
                "{:?} is not a switch; expected s1, a datapath id, or the name of a connected bridge",
                clip(text)
            )),
            _ => Err(format!("several bridges have the name {text:?}; write the datapath id")),
        }
    }

    /// Reads the number or the name of a node.
    pub(crate) fn node(&self, text: &str) -> Result<u64, String> {
        let number = text.parse().ok().or_else(|| self.nodes.get(text).copied());
        number
            .ok_or_else(|| format!("no node has the name {:?}; next: baton node list", clip(text)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Names {
        pub(crate) fn of_one(node: (&str, u64), bridge: (&str, u64)) -> Self {
            let bridges = [(bridge.0.to_owned(), vec![Dpid(bridge.1)])].into();
            Self { bridges, nodes: [(node.0.to_owned(), node.1)].into(), ..Self::default() }
        }
    }

    #[test]
    fn a_bridge_name_counts_unless_it_is_a_known_id_or_is_shared() {
        let bridges = [("leaf1", vec![1]), ("e1", vec![2]), ("s1", vec![3]), ("br0", vec![4, 5])];
        let bridges =
            bridges.map(|(name, ids)| (name.to_owned(), ids.into_iter().map(Dpid).collect()));
        let names = Names {
            known: (1..=5).map(Dpid).collect(),
            bridges: bridges.into(),
            ..Names::default()
        };
        let read = ["Leaf1", "e1", "s1", "s9", "br0", "leaf2"]
            .map(|text| names.switch(text).ok().map(|dpid| dpid.0));
        assert_eq!(read, [Some(1), Some(2), Some(1), Some(9), None, None]);
    }
}
