//! Networks and traffic matrices of SNDlib (Orlowski et al., 2010), in its native format and in XML.

use super::graph::fields;
use super::{Coordinates, Fields, Graph};
use roxmltree::{Document, Node};

/// Reads the native format: sections in brackets, with an item on each line.
pub(super) fn read(text: &str) -> Result<Graph, String> {
    let (mut graph, mut open) = (Graph::default(), Vec::new());
    for (number, line) in (1..).zip(text.lines()) {
        let line = line.split(['#', '?']).next().unwrap_or_default().trim();
        let words = Vec::from_iter(
            line.split(|c: char| c.is_whitespace() || "()".contains(c)).filter(|it| !it.is_empty()),
        );
        match (open.first().copied(), &words[..]) {
            (_, &[section]) if line.ends_with('(') => open.push(section),
            (Some(_), []) if line == ")" => drop(open.pop()),
            (_, []) => {}
            (Some("NODES"), &[id]) => graph.nodes.push((id.to_owned(), Fields::new())),
            (Some("NODES"), &[id, x, y]) => {
                graph.nodes.push((id.to_owned(), fields([("x", x), ("y", y)])))
            }
            (Some("LINKS"), &[_, from, to, ..]) => {
                graph.edges.push(([from, to].map(str::to_owned), Fields::new()))
            }
            (Some("DEMANDS"), &[_, from, _, _, volume, ..]) => {
                graph.demands.push((from.to_owned(), volume.to_owned()))
            }
            (None | Some("NODES" | "LINKS" | "DEMANDS"), _) => {
                return Err(format!(
                    "line {number}: it is no node, link or demand of an SNDlib network"
                ));
            }
            (Some(_), _) => {}
        }
    }
    open.first().map_or(Ok(graph), |section| Err(format!("the section {section} is not closed")))
}

pub(super) fn read_xml(document: &Document<'_>) -> Result<Graph, String> {
    let mut graph = Graph::default();
    for element in document.descendants() {
        let lacks = |name| {
            let line = document.text_pos_at(element.range().start).row;
            format!("line {line}: <{}> has no {name}", element.tag_name().name())
        };
        let needed = |name| text_of(element, name).map(str::to_owned).ok_or_else(|| lacks(name));
        match element.tag_name().name() {
            "nodes" => {
                let kind =
                    |it| if it == "pixel" { Coordinates::Drawing } else { Coordinates::Degrees };
                graph.coordinates = element.attribute("coordinatesType").map(kind);
            }
            "node" => {
                let place =
                    ["x", "y"].map(|name| (name, text_of(element, name).unwrap_or_default()));
                graph.nodes.push((
                    element.attribute("id").ok_or_else(|| lacks("id"))?.to_owned(),
                    fields(place),
                ));
            }
            "link" => graph.edges.push(([needed("source")?, needed("target")?], Fields::new())),
            "demand" => graph.demands.push((needed("source")?, needed("demandValue")?)),
            _ => {}
        }
    }
    Ok(graph)
}

fn text_of<'a>(element: Node<'a, '_>, name: &str) -> Option<&'a str> {
    Some(element.descendants().find(|it| it.tag_name().name() == name)?.text()?.trim())
}
