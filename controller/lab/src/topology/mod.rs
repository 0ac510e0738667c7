//! Topologies, generated or read from the files of the Topology Zoo, and the [`Network`] of nodes and delays on one.

mod generated;
mod geography;
mod gml;
mod graphml;
mod network;

pub use generated::GENERATED;
pub use geography::Position;
pub use network::{MAX_DELAY, MAX_NODES, Network, Node, Place};

use std::collections::BTreeMap;

/// Switches and links. The switch at index `i` has the datapath id `i + 1`, and so the name `s{i + 1}`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Topology {
    /// The switches.
    pub switches: Vec<Switch>,
    /// The links, by the indexes of their switches; some may be parallel.
    pub links: Vec<[usize; 2]>,
}

/// A switch of a topology.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Switch {
    /// Its label, which others may have too; empty if it has none.
    pub label: String,
    /// Where it is, if the topology says.
    pub position: Option<Position>,
}

/// Nodes and edges as a file names them.
#[derive(Debug, Default)]
struct Graph {
    nodes: Vec<(String, Fields)>,
    edges: Vec<[String; 2]>,
}

/// The attributes of a node or an edge, by their names in lower case.
type Fields = BTreeMap<String, String>;

/// The largest network of the Topology Zoo has 754 switches and 899 links.
pub const MAX_SWITCHES: usize = 1_000;
const MAX_LINKS: usize = 50_000;

impl Topology {
    /// Reads GraphML or GML.
    pub fn read(text: &str) -> Result<Self, String> {
        let text = text.trim_start_matches('\u{feff}').trim_start();
        let graph = if text.starts_with('<') { graphml::read(text) } else { gml::read(text) };
        Self::of(graph?)
    }

    /// Returns the index of the switch with this name or label, in any letter case.
    pub fn find(&self, name: &str) -> Result<usize, String> {
        let wanted = name.trim().to_lowercase();
        let number = wanted.strip_prefix('s').and_then(|digits| digits.parse::<usize>().ok());
        if let Some(number) = number.filter(|it| (1..=self.switches.len()).contains(it)) {
            return Ok(number - 1);
        }
        let has_label = |at: &usize| self.switches[*at].label.trim().to_lowercase() == wanted;
        let found: Vec<_> = (0..self.switches.len()).filter(has_label).collect();
        let first = |all: &mut dyn Iterator<Item = usize>| {
            all.take(MAX_NAMED).map(|at| self.name(at)).collect::<Vec<_>>().join(", ")
        };
        match found[..] {
            [only] => Ok(only),
            [] => Err(format!(
                "the topology has no switch {name:?}; its {} switches begin with {}",
                self.switches.len(),
                first(&mut (0..self.switches.len()))
            )),
            _ => Err(format!(
                "several switches are called {name:?}; name one of {}",
                first(&mut found.into_iter())
            )),
        }
    }

    /// Returns the name of a switch with its label, like `s4 (Seattle)`.
    pub fn name(&self, switch: usize) -> String {
        match self.switches[switch].label.as_str() {
            "" => format!("s{}", switch + 1),
            label => format!("s{} ({label})", switch + 1),
        }
    }

    /// Returns the neighbours of each switch, once for each link.
    pub fn neighbours(&self) -> Vec<Vec<usize>> {
        let mut neighbours = vec![Vec::new(); self.switches.len()];
        for &[one, other] in &self.links {
            neighbours[one].push(other);
            neighbours[other].push(one);
        }
        neighbours
    }

    fn of(Graph { nodes, edges }: Graph) -> Result<Self, String> {
        check_size(nodes.len(), edges.len())?;
        let (mut topology, mut indexes) = (Self::default(), BTreeMap::new());
        for (id, mut fields) in nodes {
            if indexes.insert(id.clone(), topology.switches.len()).is_some() {
                return Err(format!("two nodes have the id {id:?}"));
            }
            let degrees =
                |names: [&str; 2]| names.iter().find_map(|it| fields.get(*it)?.trim().parse().ok());
            let position = degrees(["latitude", "lat"]).zip(degrees(["longitude", "lon"]));
            let position =
                position.and_then(|(latitude, longitude)| Position::new(latitude, longitude));
            topology
                .switches
                .push(Switch { label: fields.remove("label").unwrap_or_default(), position });
        }
        for [source, target] in edges {
            let index = |id: &String| {
                indexes
                    .get(id)
                    .copied()
                    .ok_or_else(|| format!("an edge names the node {id:?}, which the file lacks"))
            };
            let ends = [index(&source)?, index(&target)?];
            topology.links.extend((ends[0] != ends[1]).then_some(ends));
        }
        Ok(topology)
    }
}

/// Switches that an error names.
const MAX_NAMED: usize = 12;

fn check_size(switches: usize, links: usize) -> Result<(), String> {
    match (switches, links) {
        (0, _) => Err("it has no switch".to_owned()),
        (..=MAX_SWITCHES, ..=MAX_LINKS) => Ok(()),
        _ => Err(format!("a topology has at most {MAX_SWITCHES} switches and {MAX_LINKS} links")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const GML: &str = r#"# a comment
        graph [ label "x" multigraph 1
          node [ id 0 label "A &amp; [B]" Longitude -74.0 Latitude 4.07e1 graphics [ label "no" ] ]
          node [ id 5 label "None" hyperedge 1 ]
          node [ id 2 label "None" Longitude 10 Latitude 50 ]
          edge [ source 0 target 5 id "e1" ] edge [ source 5 target 0 ] edge [ source 5 target 2 ] edge [ source 2 target 2 ]
        ]"#;
    const GRAPHML: &str = r#"<?xml version="1.0" encoding="utf-8"?><graphml xmlns="http://graphml.graphdrawing.org/xmlns">
        <key attr.name="label" for="node" id="d1"/><key attr.name="Latitude" for="node" id="d2"/><key attr.name="Longitude" id="d3"/>
        <graph edgedefault="undirected"><data key="d0">x</data>
          <node id="0"><data key="d1">A &amp; [B]</data><data key="d2">40.7</data><data key="d3">-74</data></node>
          <node id="5"><data key="d1">None</data></node>
          <node id="2"><data key="d1">None</data><data key="d2">50</data><data key="d3">10</data></node>
          <edge source="0" target="5"/><edge source="5" target="0"/><edge source="5" target="2"/><edge source="2" target="2"/>
        </graph></graphml>"#;

    #[test]
    fn both_formats_have_missing_coordinates_repeated_labels_and_parallel_edges() {
        let topology = Topology::read(GML).unwrap();
        assert_eq!(Topology::read(GRAPHML).unwrap(), topology);
        assert_eq!(topology.links, [[0, 1], [1, 0], [1, 2]]);
        assert_eq!(topology.switches[0].position, Position::new(40.7, -74.0));
        assert_eq!((topology.find(" a & [b]"), topology.find("S3")), (Ok(0), Ok(2)));
        assert!(topology.find("none").unwrap_err().ends_with("name one of s2 (None), s3 (None)"));
    }

    #[test]
    fn a_wrong_file_is_refused_with_the_reason() {
        for (text, reason) in [
            ("", "no switch"),
            ("graph [ node [ id 1 ]", "is not closed"),
            ("graph [\nnode [ label \"a\" ] ]", "line 2: a node has no id"),
            ("graph [ node [ id 1 ] node [ id 1 ] ]", "two nodes"),
            ("graph [ node [ id 1 ] edge [ source 1 target 2 ] ]", "\"2\", which the file lacks"),
            ("<graphml><graph>", "GraphML"),
            (&"<a>".repeat(100_000), "GraphML"),
            (&"a [ ".repeat(100_000), "is not closed"),
        ] {
            let error = Topology::read(text).unwrap_err();
            assert!(error.contains(reason), "{error}");
        }
    }

    proptest! {
        #[test]
        fn a_damaged_file_is_read_or_refused(is_gml: bool, at in 0..700_usize, length in 0..20_usize, new in "[\\]\\[\"<> 0-9e&#;\n-]{0,4}") {
            let mut text = if is_gml { GML } else { GRAPHML }.to_owned();
            let at = at % text.len();
            text.replace_range(at..text.len().min(at + length), &new);
            if let Ok(topology) = Topology::read(&text) {
                prop_assert!(topology.links.iter().flatten().all(|end| *end < topology.switches.len()));
            }
        }
    }
}
