//! VLANs by port, as access ports and trunks of a bridge (IEEE 802.1Q §8.6, and `tag` and `trunks` of Open vSwitch).
//!
//! ```text
//! host ──untagged──> access port of 10 │ inside: VLAN 10 │ trunk with 10 ──tagged 10──> router
//! ```
//!
//! Unconfigured ports and links between switches pass every frame unchanged.

use crate::packet::ethernet::{Header, VLAN};
use openflow::{Action, PortNo, key};
use siphasher::sip::SipHasher13;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;

/// Which VLANs a port takes part in.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct PortVlans {
    /// The port.
    pub port: PortNo,
    /// The VLAN of frames without a tag; they are dropped if there is none.
    pub untagged: Option<u16>,
    /// The VLANs of frames with a tag.
    pub tagged: BTreeSet<u16>,
}

/// The configured ports of a switch.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Vlans {
    ports: BTreeMap<PortNo, PortVlans>,
    digest: u64,
}

impl Vlans {
    /// Returns the settings of a switch.
    pub fn new(ports: impl IntoIterator<Item = PortVlans>) -> Self {
        let ports: BTreeMap<_, _> = ports.into_iter().map(|it| (it.port, it)).collect();
        let mut hasher = SipHasher13::new();
        ports.hash(&mut hasher);
        let digest = if ports.is_empty() { 0 } else { hasher.finish().max(1) };
        Self { ports, digest }
    }

    /// Returns the settings that a switch starts with: none.
    pub const fn none() -> &'static Self {
        static NONE: Vlans = Vlans { ports: BTreeMap::new(), digest: 0 };
        &NONE
    }

    /// Returns whether no port is set: then every frame keeps its tag.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.digest == 0
    }

    /// Returns a number that differs when the settings do.
    pub(crate) fn digest(&self) -> u64 {
        self.digest
    }

    /// Returns the ports whose settings differ in `other`.
    pub(crate) fn differing(&self, other: &Self) -> BTreeSet<PortNo> {
        let ports = self.ports.keys().chain(other.ports.keys()).copied();
        ports.filter(|port| self.ports.get(port) != other.ports.get(port)).collect()
    }

    /// Returns the configured ports.
    pub(crate) fn ports(&self) -> impl Iterator<Item = PortNo> {
        self.ports.keys().copied()
    }

    /// Returns the VLAN of an incoming frame; `None` if the port rejects it.
    pub(crate) fn enter(&self, port: PortNo, header: &Header) -> Option<u16> {
        let Some(set) = self.ports.get(&port) else { return Some(header.vlan) };
        match header.tag {
            // A tag that only carries a priority names no VLAN.
            None | Some(0) => set.untagged,
            Some(tag) => set.tagged.contains(&tag).then_some(tag),
        }
    }

    /// Returns the egress tag for a VLAN; `None` if the port is not in it.
    pub(crate) fn leave(&self, port: PortNo, vlan: u16) -> Option<Option<u16>> {
        match self.ports.get(&port) {
            None => Some((vlan != 0).then_some(vlan)),
            Some(set) if set.untagged == Some(vlan) => Some(None),
            Some(set) => set.tagged.contains(&vlan).then_some(Some(vlan)),
        }
    }
}

/// Returns the actions, if any, that change a frame's tag.
pub(crate) fn retag(has: Option<u16>, wanted: Option<u16>) -> Vec<Action> {
    let set = |vlan| Action::set_field(key::VLAN_VID, vlan | key::VLAN_PRESENT);
    match (has, wanted) {
        (None | Some(0), None) => vec![],
        (Some(_), None) => vec![Action::PopVlan],
        (Some(has), Some(wanted)) if has == wanted => vec![],
        (Some(_), Some(wanted)) => vec![set(wanted)],
        (None, Some(wanted)) => vec![Action::PushVlan(VLAN), set(wanted)],
    }
}

/// The highest VLAN id; 4,095 is reserved.
pub const MAX_VLAN: u16 = 4_094;

/// Why port settings are invalid.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum NoPort {
    /// A setting is unknown.
    #[error("{0:?}: expected port=1,tag=10 or port=1,trunks=10,20")]
    Unknown(String),
    /// A VLAN id is not a number, or out of range.
    #[error("{0:?} is not a VLAN id; expected 1 to 4094")]
    Vlan(String),
    /// The port number is invalid.
    #[error("{0:?} is not a port")]
    Port(String),
    /// The port is missing.
    #[error("which port? expected port=1,tag=10 or port=1,trunks=10,20")]
    WhichPort,
    /// No VLAN is given.
    #[error("no VLAN is named, and the port would take no frame; expected tag=10 or trunks=10,20")]
    NoVlan,
}

impl FromStr for PortVlans {
    type Err = NoPort;

    /// Reads settings as `ovs-vsctl` names them: `tag` for frames without a tag, `trunks` for those with one.
    fn from_str(text: &str) -> Result<Self, NoPort> {
        let (mut port, mut untagged, mut tagged) = (None, None, BTreeSet::new());
        let mut is_list = false;
        for item in text.split([',', ' ', '\t']).filter(|item| !item.is_empty()) {
            let unknown = || NoPort::Unknown(item.to_owned());
            let (name, value) = match item.split_once('=') {
                Some((name, value)) => (name.to_ascii_lowercase(), value),
                // One more of a list.
                None if is_list => ("trunks".to_owned(), item),
                None => return Err(unknown()),
            };
            is_list = name == "trunks";
            match name.as_str() {
                "port" if port.is_none() => port = Some(port_of(value)?),
                "tag" if untagged.is_none() => untagged = Some(vlan(value)?),
                "trunks" => drop(tagged.insert(vlan(value)?)),
                _ => return Err(unknown()),
            }
        }
        if untagged.is_none() && tagged.is_empty() {
            return Err(if port.is_none() { NoPort::WhichPort } else { NoPort::NoVlan });
        }
        Ok(Self { port: port.ok_or(NoPort::WhichPort)?, untagged, tagged })
    }
}

fn port_of(text: &str) -> Result<PortNo, NoPort> {
    if text.eq_ignore_ascii_case("local") {
        return Ok(PortNo::LOCAL);
    }
    let number =
        text.parse().ok().map(PortNo).filter(|port| (PortNo(1)..=PortNo::MAX).contains(port));
    number.ok_or_else(|| NoPort::Port(text.to_owned()))
}

fn vlan(text: &str) -> Result<u16, NoPort> {
    let number = text.parse().ok().filter(|vlan| (1..=MAX_VLAN).contains(vlan));
    number.ok_or_else(|| NoPort::Vlan(text.to_owned()))
}

impl fmt::Display for PortVlans {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "port={}", self.port)?;
        self.untagged.map_or(Ok(()), |vlan| write!(f, ",tag={vlan}"))?;
        for (place, vlan) in self.tagged.iter().enumerate() {
            write!(f, "{}{vlan}", if place == 0 { ",trunks=" } else { "," })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::MacAddr;
    use proptest::prelude::*;

    fn set(text: &str) -> PortVlans {
        text.parse().unwrap()
    }

    fn header(tag: Option<u16>) -> Header {
        let (dst, src) = (MacAddr::BROADCAST, MacAddr([2, 0, 0, 0, 0, 1]));
        Header { dst, src, tag, vlan: tag.unwrap_or(0), ethertype: 0x0800 }
    }

    #[test]
    fn access_ports_have_one_vlan_and_trunks_name_theirs() {
        let vlans = Vlans::new([
            set("port=1,tag=10"),
            set("port=2,trunks=10,20"),
            set("port=3,tag=5,trunks=20"),
        ]);
        let enter = |port, tag| vlans.enter(PortNo(port), &header(tag));
        assert_eq!([None, Some(0), Some(10)].map(|tag| enter(1, tag)), [Some(10), Some(10), None]);
        assert_eq!([None, Some(10), Some(30)].map(|tag| enter(2, tag)), [None, Some(10), None]);
        assert_eq!([None, Some(5), Some(20)].map(|tag| enter(3, tag)), [Some(5), None, Some(20)]);
        assert_eq!([None, Some(30)].map(|tag| enter(4, tag)), [Some(0), Some(30)], "it is not set");
        let leave = |vlan| [1, 2, 3, 4].map(|port| vlans.leave(PortNo(port), vlan));
        assert_eq!(leave(10), [Some(None), Some(Some(10)), None, Some(Some(10))]);
        assert_eq!(leave(0), [None, None, None, Some(None)]);
    }

    #[test]
    fn only_a_wrong_tag_is_changed() {
        assert_eq!(retag(None, None), []);
        assert_eq!(retag(Some(10), Some(10)), []);
        assert_eq!(retag(Some(10), None), [Action::PopVlan]);
        assert_eq!(retag(Some(0), None), [], "a priority stays");
        assert_eq!(retag(None, Some(10)).len(), 2);
        assert_eq!(retag(Some(0), Some(10)).len(), 1);
    }

    #[test]
    fn settings_are_written_as_in_open_vswitch_and_errors_say_what_is_wrong() {
        assert_eq!(set("PORT=24 trunks=20,10 tag=5").to_string(), "port=24,tag=5,trunks=10,20");
        assert_eq!(set("port=LOCAL,tag=5").port, PortNo::LOCAL);
        for (text, why) in [
            ("port=1", "no VLAN is named"),
            ("tag=10", "which port?"),
            ("", "which port?"),
            ("port=1,tag=4095", "1 to 4094"),
            ("port=1,10", "\"10\": expected"),
            ("port=0,tag=1", "not a port"),
            ("port=1,tag=1,tag=2", "\"tag=2\": expected"),
            ("port=1,vlan=2", "\"vlan=2\": expected"),
        ] {
            let error = text.parse::<PortVlans>().unwrap_err().to_string();
            assert!(error.contains(why), "{text}: {error}");
        }
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_again(
            port in 1..2_000_u32,
            untagged in prop::option::of(1..=MAX_VLAN),
            tagged in prop::collection::btree_set(1..=MAX_VLAN, 0..5),
        ) {
            let set = PortVlans { port: PortNo(port), untagged, tagged };
            if set.untagged.is_some() || !set.tagged.is_empty() {
                prop_assert_eq!(set.to_string().parse(), Ok(set));
            }
        }

        #[test]
        fn no_text_is_too_odd(text in "[a-z=, 0-9]{0,40}|.{0,20}") {
            if let Ok(set) = text.parse::<PortVlans>() {
                prop_assert_eq!(set.to_string().parse(), Ok(set));
            }
        }
    }
}
