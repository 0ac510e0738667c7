//! Writes out a file's ranges of ports and addresses, and reserves the memory for them.

use super::range_syntax::{address_range, check_spaces, split_ports};
use crate::cost;
use baton_transport::memory::Reservation;
use baton_yaml::Located;
use ipnet::{IpSubnets, Ipv4Subnets, Ipv6Subnets};
use network::port_range;
use std::collections::BTreeMap;
use std::net::IpAddr;
use tonic::Status;

/// What the ranges of a file have taken so far.
#[derive(Debug)]
pub(super) struct Ranges<'a> {
    items: usize,
    bytes: usize,
    memory: &'a mut Reservation,
    /// The memory of the file as it is written.
    base: usize,
    /// The sets that the file uses, each with the first line that does.
    pub(super) used_sets: BTreeMap<String, Located<()>>,
    /// The refusal of more memory, which is no mistake in the file.
    pub(super) shortage: Option<Status>,
}

/// Ports and networks that the ranges of one file may stand for, and their bytes as text.
const MAX_ITEMS: usize = 200_000;
const MAX_BYTES: usize = 16 << 20;
/// The most that a VLAN of a range takes as text.
const VLAN_BYTES: usize = 5;

impl<'a> Ranges<'a> {
    pub(super) fn new(memory: &'a mut Reservation, base: usize) -> Self {
        Self { items: 0, bytes: 0, memory, base, used_sets: BTreeMap::new(), shortage: None }
    }

    /// Returns the settings of ports with one text for each port of a list like `port=1-3,5,tag=10`.
    pub(super) fn ports(&mut self, text: &str) -> Result<Vec<String>, String> {
        check_spaces(text)?;
        let (list, settings) = split_ports(text);
        let values = settings.iter().filter_map(|item| item.rsplit('=').next());
        let vlans: usize = values.filter_map(port_range).map(Iterator::count).sum();
        if list.len() < 2 && list.iter().all(|item| port_range(item).is_none()) {
            self.take(0, vlans * VLAN_BYTES)?;
            return Ok(vec![text.to_owned()]);
        }
        let (mut all, settings) = (Vec::new(), settings.join(","));
        for item in list {
            let names = match port_range(item) {
                Some(range) => range.map(|port| port.to_string()).collect(),
                None => vec![item.to_owned()],
            };
            self.take(names.len(), names.len() * (settings.len() + vlans * VLAN_BYTES))?;
            all.extend(names.iter().map(|name| format!("port={name},{settings}")));
        }
        Ok(all)
    }

    /// Returns the fewest networks that make up a range of addresses, and any other word as it is.
    pub(super) fn hosts(&mut self, word: &str) -> Result<Vec<String>, String> {
        let networks: IpSubnets = match address_range(word) {
            None => return Ok(vec![word.to_owned()]),
            Some([IpAddr::V4(first), IpAddr::V4(last)]) if first <= last => {
                Ipv4Subnets::new(first, last, 0).into()
            }
            Some([IpAddr::V6(first), IpAddr::V6(last)]) if first <= last => {
                Ipv6Subnets::new(first, last, 0).into()
            }
            Some(_) => {
                return Err(format!(
                    "{word}: a range needs two addresses of one family, and the lower one first"
                ));
            }
        };
        let texts: Vec<_> = networks.map(|network| network.to_string()).collect();
        self.take(texts.len(), texts.iter().map(String::len).sum())?;
        Ok(texts)
    }

    /// Does the same for each value in the text of a match.
    pub(super) fn in_match(&mut self, text: &str) -> Result<String, String> {
        const SEPARATORS: [char; 4] = ['=', '|', ',', ' '];
        let mut written = String::new();
        for part in text.split_inclusive(SEPARATORS) {
            let word = part.trim_end_matches(SEPARATORS);
            written += &self.hosts(word)?.join("|");
            written += &part[word.len()..];
        }
        Ok(written)
    }

    /// Records that the part of the file at `place` uses these sets.
    pub(super) fn note_sets<T>(&mut self, names: impl Iterator<Item = String>, place: &Located<T>) {
        for name in names {
            self.used_sets.entry(name).or_insert(place.with(()));
        }
    }

    fn take(&mut self, items: usize, bytes: usize) -> Result<(), String> {
        self.items += items;
        self.bytes += bytes;
        if self.items > MAX_ITEMS || self.bytes > MAX_BYTES {
            return Err(format!(
                "the file's ranges stand for more than {MAX_ITEMS} ports and networks or {} MiB, \
                 which is the maximum; split it by switch, or write vlan_mode=trunk for all VLANs",
                MAX_BYTES >> 20
            ));
        }
        let needed = self.base + self.items * cost::YAML_VALUE + self.bytes * cost::BYTE;
        self.memory.grow_to(needed).map_err(|why| self.shortage.insert(why.into()).to_string())
    }
}
