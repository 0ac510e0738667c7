//! The names of bridges and nodes, which files and REST requests may use in place of numbers.

use super::{Operations, clip};
use openflow::Dpid;
use std::collections::BTreeMap;

/// The names that one node knows at one moment.
#[derive(Debug, Default)]
pub(crate) struct Names {
    /// The switches that have connected, or have declarations, and the names of those that are connected.
    known: BTreeMap<Dpid, Option<String>>,
    /// By name in lower case. Bridges of different machines may share a name.
    bridges: BTreeMap<String, Vec<Dpid>>,
    nodes: BTreeMap<String, u64>,
}

impl Operations {
    pub(crate) fn names(&self) -> Names {
        let mut names = self.node.consensus.read(|state| Names {
            known: state
                .switches()
                .keys()
                .chain(state.declared().keys())
                .map(|dpid| (*dpid, None))
                .collect(),
            bridges: BTreeMap::new(),
            nodes: state.names().iter().map(|(id, naming)| (naming.name.clone(), id.0)).collect(),
        });
        for (&dpid, name) in &mut names.known {
            *name = self.bridge(dpid);
            if let Some(bridge) = name {
                names.bridges.entry(bridge.to_lowercase()).or_default().push(dpid);
            }
        }
        names
    }
}

impl Names {
    /// Reads a switch. A text like `s16` or `e1` is both a name and a datapath id, and is refused if those may be different switches.
    pub(crate) fn switch(&self, text: &str) -> Result<Dpid, String> {
        let is_name = text.starts_with(char::is_alphabetic);
        let bridges = self.bridges.get(&text.to_lowercase()).map_or(&[][..], Vec::as_slice);
        let ambiguous = |dpid: Dpid| {
            let bridge = self.bridge(dpid).map(|name| format!(" (bridge {name})"));
            Err(format!(
                "{text:?} is ambiguous: it is a bridge's name, and also stands for the datapath id {dpid}{}; \
                 next: write the datapath id from baton switch list",
                bridge.unwrap_or_default()
            ))
        };
        // The bridge `s16` may be absent, while `s10` has been given the id 0x10 by hand.
        let is_numbered =
            |name: &str| name.starts_with(['s', 'S']) && baton_config::switch(name).is_some();
        match (baton_config::switch(text), bridges) {
            (Some(dpid), _) if bridges.contains(&dpid) => Ok(dpid),
            (Some(dpid), _) if !is_name && self.known.contains_key(&dpid) => Ok(dpid),
            (Some(dpid), [_, ..]) if self.known.contains_key(&dpid) => ambiguous(dpid),
            (Some(dpid), [])
                if is_numbered(text)
                    && self.bridge(dpid).is_some_and(|name| {
                        is_numbered(name) && baton_config::switch(name) != Some(dpid)
                    }) =>
            {
                ambiguous(dpid)
            }
            (_, &[dpid]) | (Some(dpid), []) => Ok(dpid),
            (None, []) => Err(format!(
                "{:?} is not a switch; expected s1, a datapath id, or the name of a connected bridge",
                clip(text)
            )),
            _ => Err(format!("several bridges have the name {text:?}; write the datapath id")),
        }
    }

    fn bridge(&self, dpid: Dpid) -> Option<&str> {
        self.known.get(&dpid)?.as_deref()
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
    fn a_name_means_one_switch_or_is_refused() {
        let mut names = Names::default();
        let bridges = [("leaf1", 1), ("e1", 2), ("s3", 3), ("br0", 4), ("br0", 5)];
        for (name, id) in bridges.into_iter().chain([("s10", 0x10), ("s16", 0x16)]) {
            names.known.insert(Dpid(id), Some(name.to_owned()));
            names.bridges.entry(name.to_owned()).or_default().push(Dpid(id));
        }
        for (text, id) in [
            ("Leaf1", 1),
            ("s1", 1),
            ("e1", 2),
            ("S3", 3),
            ("s9", 9),
            ("s10", 0x10),
            ("16", 0x16),
            ("dec:16", 0x10),
        ] {
            assert_eq!(names.switch(text), Ok(Dpid(id)), "{text}");
        }
        for (text, why) in [
            ("s16", "ambiguous"),
            ("s22", "0000000000000016 (bridge s16)"),
            ("br0", "several bridges"),
            ("leaf2", "not a switch"),
        ] {
            assert!(names.switch(text).unwrap_err().contains(why), "{text}");
        }
    }
}
