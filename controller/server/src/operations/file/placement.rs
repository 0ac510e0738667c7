//! The section `placement`. Unlike the API's message, it may call nodes and bridges by their names.

use crate::operations::Names;
use baton_proto::admin::{NodePlacement, Placement, PlacementRule};
use baton_yaml::Located;
use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Section {
    nodes: Vec<Node>,
    rules: Vec<Rule>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Node {
    id: Located<String>,
    region: String,
    max_switches: Option<u32>,
    max_packet_ins: Option<u32>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Rule {
    switches: Vec<Located<String>>,
    node: Option<Located<String>>,
    regions: Vec<String>,
    keep: String,
    tenant: String,
    max_per_node: Option<u32>,
}

impl Section {
    /// Returns the message, with numbers in place of names.
    pub(super) fn resolve(self, names: &Names) -> Result<Placement, String> {
        let wrong = |text: &Located<String>, why| text.error(format!("placement: {why}"));
        let number = |text: Located<String>| names.node(&text).map_err(|why| wrong(&text, why));
        let node = |Node { id, region, max_switches, max_packet_ins }| {
            Ok(NodePlacement { id: number(id)?, region, max_switches, max_packet_ins })
        };
        let rule = |Rule { switches, node, regions, keep, tenant, max_per_node }| {
            let switches = switches.iter().map(|text| {
                names.switch(text).map(|dpid| dpid.to_string()).map_err(|why| wrong(text, why))
            });
            let switches = switches.collect::<Result<_, _>>()?;
            let node = node.map(number).transpose()?;
            Ok(PlacementRule { switches, node, regions, keep, tenant, max_per_node })
        };
        Ok(Placement {
            nodes: self.nodes.into_iter().map(node).collect::<Result<_, String>>()?,
            rules: self.rules.into_iter().map(rule).collect::<Result<_, String>>()?,
        })
    }
}
