//! The `.graph` and `.demands` files of Repetita (Gay et al., 2017): sections with a count, a row of column names, and that many rows.

use super::graph::fields;
use super::{DelayUnit, Graph};
use std::collections::BTreeMap;

pub(super) fn read(text: &str) -> Result<Graph, String> {
    let mut graph = Graph::default();
    let rows =
        (1..).zip(text.lines()).map(|(line, it)| (line, Vec::from_iter(it.split_whitespace())));
    let mut rows = rows.filter(|(_, words)| !words.is_empty() && words[0] != "label");
    // A link has a row for each direction. These still wait for their second.
    let mut open = BTreeMap::<_, usize>::new();
    while let Some((line, head)) = rows.next() {
        let count: Option<usize> =
            head.get(1).and_then(|it| it.parse().ok()).filter(|_| head.len() == 2);
        let count = count
            .ok_or_else(|| format!("line {line}: expected NODES, EDGES or DEMANDS with a count"))?;
        for _ in 0..count {
            let (line, words) = rows
                .next()
                .ok_or_else(|| format!("{} has fewer than its {count} rows", head[0]))?;
            match (head[0], &words[..]) {
                ("NODES", &[label, x, y]) => graph.nodes.push((
                    graph.nodes.len().to_string(),
                    fields([("label", label), ("x", x), ("y", y)]),
                )),
                ("EDGES", &[label, from, to, _, _, delay]) => {
                    // The files from the Topology Zoo have such labels, and microseconds. Those from Rocketfuel have milliseconds.
                    graph.usual_unit =
                        if label.starts_with("edge_") { DelayUnit::Us } else { DelayUnit::Ms };
                    if let Some(waiting @ 1..) = open.get_mut(&[to, from, delay]) {
                        *waiting -= 1;
                        continue;
                    }
                    *open.entry([from, to, delay]).or_default() += 1;
                    graph.edges.push(([from, to].map(str::to_owned), fields([("delay", delay)])));
                }
                ("DEMANDS", &[_, from, _, volume]) => {
                    graph.demands.push((from.to_owned(), volume.to_owned()))
                }
                (section, _) => {
                    return Err(format!("line {line}: it is no row of Repetita's {section}"));
                }
            }
        }
    }
    Ok(graph)
}
