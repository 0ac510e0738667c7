//! The key `first_owners`: which node has which switch at the start of a run.

use super::file::{node_number, within};
use super::values::{Value, Word, normal};
use crate::topology::{Network, Place};
use serde::Deserialize;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, expecting = "expected a list of nodes, or a map from switches to nodes")]
pub(super) enum Listed {
    All(Vec<Word>),
    Some(BTreeMap<Word, Word>),
}

/// Returns the owner of each switch, among the first `nodes`.
pub(super) fn choose(
    entry: Option<&Value<Listed>>,
    network: &Network,
    nodes: u64,
) -> Result<Vec<u64>, String> {
    let size = network.topology.switches.len();
    let node = |word: &str| {
        let node = node_number(word)
            .ok_or_else(|| format!("expected even, nearest, or nodes by number, not {word:?}"))?;
        within("a node", node, 1..=nodes).map(|()| node)
    };
    let even = || (1..=nodes).cycle().take(size).collect();
    match entry {
        None => Ok(even()),
        Some(Value::Word(word)) => match normal(word).as_str() {
            "even" => Ok(even()),
            "nearest" => Ok(nearest(network, nodes)),
            _ => Ok(vec![node(word)?; size]),
        },
        Some(Value::Nested(Listed::All(all))) if all.len() == size => {
            all.iter().map(|it| node(&it.0)).collect()
        }
        Some(Value::Nested(Listed::All(all))) => {
            Err(format!("it lists {} owners for {size} switches", all.len()))
        }
        Some(Value::Nested(Listed::Some(some))) => {
            let mut owners = nearest(network, nodes);
            for (Word(switch), Word(owner)) in some {
                owners[network.topology.find(switch)?] = node(owner)?;
            }
            Ok(owners)
        }
    }
}

/// Among nodes that are equally near, a switch takes the one with the fewest.
fn nearest(network: &Network, nodes: u64) -> Vec<u64> {
    let mut counts = vec![0; nodes as usize + 1];
    let choose = |at| {
        let rank = |node: &u64| {
            (network.delay(Place::Node(*node), Place::Switch(at)), counts[*node as usize])
        };
        let owner = (1..=nodes).min_by_key(rank).unwrap_or(1);
        counts[owner as usize] += 1;
        owner
    };
    (0..network.topology.switches.len()).map(choose).collect()
}
