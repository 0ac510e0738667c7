//! Node-link JSON, as networkx and D3 write it. TopoHub adds a traffic matrix under `graph.demands`.

use super::{Fields, Graph};
use serde::Deserialize;
use serde_json::{Map, Value};

#[derive(Deserialize)]
struct File {
    nodes: Vec<Map<String, Value>>,
    #[serde(alias = "edges")]
    links: Vec<Map<String, Value>>,
    #[serde(default)]
    graph: Value,
}

pub(super) fn read(text: &str) -> Result<Graph, String> {
    let file: File = serde_json::from_str(&with_nulls(text))
        .map_err(|error| format!("it is no node-link JSON: {error}"))?;
    let mut graph = Graph::default();
    for (index, mut fields) in file.nodes.iter().map(fields_of).enumerate() {
        graph.nodes.push((fields.remove("id").unwrap_or_else(|| index.to_string()), fields));
    }
    file.links.iter().try_for_each(|link| graph.add_edge(fields_of(link)))?;
    for (source, row) in file.graph["demands"].as_object().into_iter().flatten() {
        let volumes = row.as_object().into_iter().flat_map(Map::values);
        graph.demands.extend(volumes.map(|it| (source.clone(), text_of(it))));
    }
    Ok(graph)
}

/// Replaces the `NaN` and `Infinity` that Python writes outside of strings.
fn with_nulls(text: &str) -> String {
    let text = text.replace(r"\\", r"\u005c").replace(r#"\""#, r"\u0022");
    let mend = |(at, part): (usize, &str)| match at % 2 {
        0 => ["NaN", "-Infinity", "Infinity"]
            .iter()
            .fold(part.to_owned(), |it, word| it.replace(word, "null")),
        _ => part.to_owned(),
    };
    Vec::from_iter(text.split('"').enumerate().map(mend)).join("\"")
}

fn fields_of(object: &Map<String, Value>) -> Fields {
    let given = object.iter().filter(|(_, value)| !value.is_null());
    given.map(|(key, value)| (key.to_lowercase(), text_of(value))).collect()
}

fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
