//! A node that is configured by name, and how it finds its cluster.

use super::{ConfigError, File, MAX_MEMBERS, is_host_port, within};
use baton_pki::certificate::node_name;
use std::time::Duration;

/// `node.name` and the keys of `[cluster]` that need it, checked.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ByName {
    /// The node's lasting name.
    pub name: String,
    /// Peer addresses (`host:port`) at which an empty node looks for the cluster.
    pub seeds: Vec<String>,
    /// How many seeds, from the first on, found the cluster.
    pub founders: usize,
    /// The file beside the configuration that says that those have done so.
    pub founded: Option<std::path::PathBuf>,
    /// How long a node without a vote may be stopped before it is removed.
    pub remove_after: Option<Duration>,
    /// Whether a node that is down counts as stopped.
    pub removes_crashed: bool,
}

impl ByName {
    /// Returns `None` for a node that is configured by number.
    pub(super) fn of(file: &File) -> Result<Option<Self>, ConfigError> {
        let (seeds, founders) = (&file.cluster.seeds, file.cluster.founders);
        let remove_after =
            Some(file.cluster.remove_after_ms).filter(|&ms| ms > 0).map(Duration::from_millis);
        let Some(name) = &file.node.name else {
            if remove_after.is_some() {
                let problem = "is for nodes with a name; set node.name in place of node.id";
                return Err(ConfigError::new("cluster.remove_after_ms", problem));
            }
            if seeds.is_empty() && founders == 0 {
                return Ok(None);
            }
            let problem = "missing; cluster.seeds and cluster.founders need it in place of node.id";
            return Err(ConfigError::new("node.name", problem));
        };
        let name = node_name(name)
            .map_err(|why| ConfigError::new("node.name", format!("{why}, not {name:?}")))?;
        if file.node.id != 0 {
            let problem = "the cluster numbers a node that has a name; leave out one of the two";
            return Err(ConfigError::new("node.id", problem));
        }
        if !file.cluster.members.is_empty() {
            let problem = "is for nodes with a number; list the addresses in cluster.seeds";
            return Err(ConfigError::new("cluster.members", problem));
        }
        let wrong = |problem| Err(ConfigError::new("cluster.seeds", problem));
        if !(1..=MAX_MEMBERS).contains(&seeds.len()) {
            return wrong(format!("list 1 to {MAX_MEMBERS} peer addresses, not {}", seeds.len()));
        }
        for (index, seed) in seeds.iter().enumerate() {
            if !is_host_port(seed) {
                return wrong(format!("expected HOST:PORT, like 10.0.0.1:6654, not {seed:?}"));
            }
            if seeds[..index].contains(seed) {
                return wrong(format!("{seed} is listed twice"));
            }
        }
        let founders = within("cluster.founders", founders, 0, seeds.len())?;
        Ok(Some(Self {
            name,
            seeds: seeds.clone(),
            founders,
            founded: None,
            remove_after,
            removes_crashed: file.cluster.remove_crashed,
        }))
    }
}

/// Reads `cluster.abandoned`.
pub(super) fn abandoned(ids: &[String]) -> Result<Vec<u64>, ConfigError> {
    let read = |id: &String| {
        u64::from_str_radix(id, 16).map_err(|_| {
            let problem = format!("expected a cluster's id from the node's log, not {id:?}");
            ConfigError::new("cluster.abandoned", problem)
        })
    };
    ids.iter().map(read).collect()
}

#[cfg(test)]
mod tests {
    use crate::Config;

    #[test]
    fn the_first_pod_of_a_stateful_set_has_a_valid_name() {
        let text = "[node]\ndata_dir = 'd'\n[cluster]\nseeds = ['baton-0:6654']";
        let pod = [("BATON_NODE__NAME".to_owned(), "baton-0".to_owned())];
        assert_eq!(
            Config::parse("node.toml", text, pod).unwrap().1.by_name.unwrap().name,
            "baton-0"
        );
    }

    #[test]
    fn each_mistake_names_its_key() {
        let good =
            "[node]\nname = 'a'\ndata_dir = 'd'\n[cluster]\nseeds = ['a:1', 'b:1']\nfounders = 2";
        let parse = |text: &str| Config::parse("node.toml", text, []);
        let (file, config) = parse(good).unwrap();
        assert_eq!(parse(&file.to_text().unwrap()).unwrap().1, config);
        for (from, to, key) in [
            ("name = 'a'", "id = 1", "node.name"),
            ("'a'", "'7'", "node.name"),
            ("'a'", "'a'\nid = 1", "node.id"),
            ("founders = 2", "members = { 1 = 'a:1' }", "cluster.members"),
            ("'a:1', 'b:1'", "", "cluster.seeds"),
            ("b:1", "b", "cluster.seeds"),
            ("b:1", "a:1", "cluster.seeds"),
            (
                "name = 'a'\ndata_dir = 'd'\n[cluster]",
                "data_dir = 'd'\n[cluster]\nremove_after_ms = 1",
                "cluster.remove_after_ms",
            ),
            ("= 2", "= 2\n[tls]\nkey = 'key.pem'", "tls.key"),
            ("= 2", "= 2\nabandoned = ['all']", "cluster.abandoned"),
            ("= 2", "= 3", "cluster.founders"),
        ] {
            assert_eq!(parse(&good.replace(from, to)).unwrap_err().key, key, "{to}");
        }
    }
}
