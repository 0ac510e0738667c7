//! GraphML: nodes with data, whose keys the head of the file names.

use super::{Fields, Graph};
use roxmltree::{Document, Node};
use std::collections::BTreeMap;

/// The XML parser recurses. A topology has five levels, and drawing programs add a few.
const MAX_DEPTH: usize = 64;
/// Every edge gets a copy of the defaults, so only this many count, of this many bytes.
const MAX_DEFAULT: usize = 64;

pub(super) fn parse(text: &str) -> Result<Document<'_>, String> {
    if depth(text) > MAX_DEPTH {
        return Err(format!("it is no GraphML: its elements nest more than {MAX_DEPTH} deep"));
    }
    Document::parse(text).map_err(|error| format!("it is no GraphML or other XML: {error}"))
}

/// Returns the nodes and edges of the graph.
pub(super) fn read(document: &Document<'_>) -> Result<Graph, String> {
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
    let field = |key: Option<&str>, value: Node<'_, '_>| {
        Some((keys.get(key?).unwrap_or(&key?).to_lowercase(), value.text()?.to_owned()))
    };
    let data = |element: Node<'_, '_>| {
        Fields::from_iter(element.children().filter_map(|it| field(it.attribute("key"), it)))
    };
    let of_edges = all("default").filter_map(|it| {
        field(it.parent().filter(|key| key.attribute("for") != Some("node"))?.attribute("id"), it)
    });
    let defaults = Fields::from_iter(
        of_edges.filter(|(key, value)| key.len() + value.len() <= MAX_DEFAULT).take(MAX_DEFAULT),
    );
    let mut graph = Graph::default();
    for node in all("node") {
        graph.nodes.push((attribute(node, "id")?, data(node)));
    }
    for edge in all("edge").take(super::MAX_LINKS + 1) {
        let ends = [attribute(edge, "source")?, attribute(edge, "target")?];
        graph.edges.push((ends, defaults.clone().into_iter().chain(data(edge)).collect()));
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
