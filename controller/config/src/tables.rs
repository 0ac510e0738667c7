//! Which table of a switch Baton's own flows go to.

use super::ConfigError;
use super::file::OpenflowSection;
use super::names::switch;
use openflow::{Dpid, TableId};
use std::collections::BTreeMap;

/// The table for Baton's own flows, of every switch.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct FlowTables {
    /// The table of switches without an override.
    pub default: u8,
    /// Overrides per switch.
    pub single: BTreeMap<Dpid, u8>,
}

/// The highest number of a table (`OFPTT_MAX`).
const MAX_TABLE: u64 = 254;

impl FlowTables {
    /// Returns the table of a switch.
    pub fn of(&self, dpid: Dpid) -> TableId {
        TableId(self.single.get(&dpid).copied().unwrap_or(self.default))
    }
}

impl TryFrom<&OpenflowSection> for FlowTables {
    type Error = ConfigError;

    fn try_from(section: &OpenflowSection) -> Result<Self, ConfigError> {
        let default = table("openflow.table", section.table)?;
        let mut names = BTreeMap::new();
        let mut single = BTreeMap::new();
        for (name, &number) in &section.tables {
            let key = format!("openflow.tables.{name}");
            let Some(dpid) = switch(name) else {
                let problem = "invalid switch name; expected a datapath id, like 0x1 or \
                     00:00:00:00:00:00:00:01, or Mininet's name for it, like s1";
                return Err(ConfigError::new(key, problem));
            };
            if let Some(other) = names.insert(dpid, name) {
                let problem = format!("{other} is the same switch, {dpid}; name it once");
                return Err(ConfigError::new(key, problem));
            }
            single.insert(dpid, table(&key, number)?);
        }
        Ok(Self { default, single })
    }
}

fn table(key: &str, number: u64) -> Result<u8, ConfigError> {
    let fits = u8::try_from(number).ok().filter(|_| number <= MAX_TABLE);
    fits.ok_or_else(|| {
        ConfigError::new(key, format!("a table's number is 0 to {MAX_TABLE}, not {number}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(tables: &[(&str, u64)]) -> Result<FlowTables, ConfigError> {
        let tables = tables.iter().map(|(name, table)| ((*name).to_owned(), *table)).collect();
        let section = OpenflowSection { table: 3, tables, ..OpenflowSection::default() };
        FlowTables::try_from(&section)
    }

    #[test]
    fn every_spelling_of_a_switch_is_accepted() {
        for name in ["s1", "1", "0x1", "00:00:00:00:00:00:00:01", "0000000000000001"] {
            let tables = read(&[(name, 100)]).unwrap();
            let found = [Dpid(1), Dpid(2)].map(|dpid| tables.of(dpid));
            assert_eq!(found, [TableId(100), TableId(3)], "{name}");
        }
        assert_eq!(read(&[("s10", 7)]).unwrap().of(Dpid(10)), TableId(7), "as Mininet counts");
        assert_eq!(read(&[("10", 7)]).unwrap().of(Dpid(16)), TableId(7), "as datapath ids do");
    }

    #[test]
    fn the_documented_example_works() {
        let manual = include_str!("../../../docs/switches.md");
        let example = manual.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next());
        let text = format!("[node]\nid = 1\ndata_dir = \"d\"\n{}", example.unwrap());
        let (_, config) = super::super::Config::parse("node.toml", &text, []).unwrap();
        let tables = [1, 2, 3].map(|dpid| config.flow_tables.of(Dpid(dpid)).0);
        assert_eq!(tables, [100, 100, 0]);
    }

    #[test]
    fn a_mistake_is_explained() {
        let cases: [(&[(&str, u64)], &str); 5] = [
            (&[("h1", 1)], "openflow.tables.h1: invalid switch name"),
            (&[("s", 1)], "openflow.tables.s: invalid switch name"),
            (&[("s1x", 1)], "openflow.tables.s1x: invalid switch name"),
            (&[("s1", 255)], "openflow.tables.s1: a table's number is 0 to 254, not 255"),
            (&[("0x1", 1), ("s1", 1)], "0x1 is the same switch, 0000000000000001; name it once"),
        ];
        for (tables, explained) in cases {
            let error = read(tables).unwrap_err().to_string();
            assert!(error.contains(explained), "{error}");
        }
    }
}
