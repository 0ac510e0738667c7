//! GraphML: nodes with data, whose keys the head of the file names.

use super::{Fields, Graph};
use roxmltree::{Document, Node};
use std::collections::BTreeMap;

/// The XML parser recurses. A topology has five levels, and drawing programs add a few.
const MAX_DEPTH: usize = 64;

/// Returns the nodes and edges of the graph.
pub(super) fn read(text: &str) -> Result<Graph, String> {
    if depth(text) > MAX_DEPTH {
        return Err(format!("it is no GraphML: its elements nest more than {MAX_DEPTH} deep"));
    }
    let document = Document::parse(text).map_err(|error| format!("it is no GraphML: {error}"))?;
    let all =
        |name: &'static str| document.descendants().filter(move |it| it.tag_name().name() == name);
    let keys =
        all("key").filter_map(|key| Some((key.attribute("id")?, key.attribute("attr.name")?)));
    let keys: BTreeMap<_, _> = keys.collect();
    let attribute = |element: Node<'_, '_>, name: &str| {
        element.attribute(name).map(str::to_owned).ok_or_else(|| {
            let line = document.text_pos_at(element.range().start).row;
            format!("line {line}: <{}> has no {name}", element.tag_name().name())
        })
    };
    let mut graph = Graph::default();
    for node in all("node") {
        let field = |data: Node<'_, '_>| {
            let key = data.attribute("key")?;
            Some((keys.get(key).unwrap_or(&key).to_lowercase(), data.text()?.to_owned()))
        };
        graph
            .nodes
            .push((attribute(node, "id")?, node.children().filter_map(field).collect::<Fields>()));
    }
    for edge in all("edge") {
        graph.edges.push([attribute(edge, "source")?, attribute(edge, "target")?]);
    }
    Ok(graph)
}

/// Returns how deep the tags nest.
fn depth(text: &str) -> usize {
    let mut depth = 0_usize;
    let depths = text.split('<').skip(1).map(|tag| {
        let is_empty = tag.split('>').next().is_some_and(|it| it.ends_with('/'));
        match tag.chars().next() {
            Some('/') => depth = depth.saturating_sub(1),
            Some('?' | '!') => {}
            _ => depth += usize::from(!is_empty),
        }
        depth
    });
    depths.max().unwrap_or_default()
}
