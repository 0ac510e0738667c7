//! VLANs by port, as access ports and trunks of a bridge (IEEE 802.1Q §8.6, and `tag` and `trunks` of Open vSwitch).
//!
//! ```text
//! host ──untagged──> access port of 10 │ inside: VLAN 10 │ trunk with 10 ──tagged 10──> router
//! ```
//!
//! At a switch with VLANs, an edge port without settings carries only untagged frames. Cables between switches pass every frame
//! unchanged, and so do other links without settings.

use crate::Topology;
use crate::packet::ethernet::VLAN;
use openflow::{Action, Dpid, PortNo, key};
use siphasher::sip::SipHasher13;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::RangeInclusive;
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
    /// Open vSwitch's `vlan_mode`, which gives the two fields its meaning.
    pub mode: Option<VlanMode>,
}

/// How a port treats tags, as in Open vSwitch. A trunk without a list carries every VLAN.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum VlanMode {
    /// One VLAN, without tags.
    Access,
    /// Frames keep their tags.
    Trunk,
    /// A trunk whose frames without a tag are in one more VLAN, which leaves without a tag.
    NativeUntagged,
    /// The same, but that VLAN leaves with its tag.
    NativeTagged,
}

const MODES: [(&str, VlanMode); 4] = [
    ("access", VlanMode::Access),
    ("trunk", VlanMode::Trunk),
    ("native-untagged", VlanMode::NativeUntagged),
    ("native-tagged", VlanMode::NativeTagged),
];

impl PortVlans {
    /// A tag with the VLAN 0 becomes that of the port's VLAN. The port that removes it again would uncover a second tag.
    pub(crate) fn refuses_second_tags(&self) -> bool {
        self.native().is_some() && !self.takes_all_tags()
    }

    /// Returns the VLAN of frames that come in without a tag, if it takes any.
    pub(crate) fn native(&self) -> Option<u16> {
        match self.mode {
            Some(VlanMode::Trunk) => self.tagged.is_empty().then_some(0),
            _ => self.untagged,
        }
    }

    /// Returns whether it takes frames with any tag.
    pub fn takes_all_tags(&self) -> bool {
        self.tagged.is_empty() && self.mode.is_some_and(|mode| mode != VlanMode::Access)
    }

    /// Returns the tags that it takes by name.
    pub fn tags(&self) -> impl Iterator<Item = u16> {
        let is_native =
            matches!(self.mode, Some(VlanMode::NativeUntagged | VlanMode::NativeTagged));
        let listed = self.tagged.iter().copied().filter(|_| self.mode != Some(VlanMode::Access));
        listed.chain(self.untagged.filter(|vlan| is_native && !self.tagged.contains(vlan)))
    }

    /// Returns the VLAN that leaves without a tag.
    pub(crate) fn leaves_untagged(&self) -> Option<u16> {
        self.native().filter(|_| self.mode != Some(VlanMode::NativeTagged))
    }

    /// Returns whether it has both `tag` and `trunks` and no mode, which Open vSwitch would take for an access port.
    pub fn differs_from_open_vswitch(&self) -> bool {
        self.mode.is_none() && self.untagged.is_some() && !self.tagged.is_empty()
    }

    fn takes_tag(&self, vlan: u16) -> bool {
        match self.mode {
            None => self.tagged.contains(&vlan),
            Some(_) => vlan != 0 && self.takes_all_tags() || self.tags().any(|tag| tag == vlan),
        }
    }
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
    pub fn digest(&self) -> u64 {
        self.digest
    }

    /// Returns the ports whose settings differ in `other`.
    pub(crate) fn differing(&self, other: &Self) -> BTreeSet<PortNo> {
        let ports = self.ports.keys().chain(other.ports.keys()).copied();
        ports.filter(|port| self.ports.get(port) != other.ports.get(port)).collect()
    }

    /// Returns the configured ports.
    pub fn ports(&self) -> impl Iterator<Item = PortNo> {
        self.ports.keys().copied()
    }

    /// Returns the settings of a port, if it has any.
    pub fn of(&self, port: PortNo) -> Option<&PortVlans> {
        self.ports.get(&port)
    }

    /// Returns what counts at an edge port; `None` if it passes every frame unchanged.
    pub(crate) fn at_edge(&self, port: PortNo) -> Option<&PortVlans> {
        static UNTAGGED: PortVlans =
            PortVlans { port: PortNo::ANY, untagged: Some(0), tagged: BTreeSet::new(), mode: None };
        let is_closed = !self.is_empty() && (port.is_ordinary() || port == PortNo::LOCAL);
        self.of(port).or(is_closed.then_some(&UNTAGGED))
    }

    /// Returns the settings together with the links of their switch.
    #[inline]
    pub fn wired<'a>(&'a self, topology: &'a Topology, dpid: Dpid) -> WiredVlans<'a> {
        WiredVlans { vlans: self, topology, dpid }
    }

    /// Returns the VLAN of a frame that comes in by an edge port with this tag; `None` if the port rejects it.
    pub fn enter(&self, port: PortNo, tag: Option<u16>) -> Option<u16> {
        let Some(set) = self.at_edge(port) else { return Some(tag.unwrap_or(0)) };
        match tag {
            // A tag that only carries a priority names no VLAN.
            None | Some(0) => set.native(),
            Some(tag) => set.takes_tag(tag).then_some(tag),
        }
    }

    /// Returns the tag of a VLAN behind an edge port; `None` if the port is not in it.
    pub fn leave(&self, port: PortNo, vlan: u16) -> Option<Option<u16>> {
        match self.at_edge(port) {
            None => Some((vlan != 0).then_some(vlan)),
            Some(set) if set.leaves_untagged() == Some(vlan) => Some(None),
            Some(set) => set.takes_tag(vlan).then_some(Some(vlan)),
        }
    }
}

/// The VLANs of all ports of a switch, its links too.
#[derive(Clone, Copy, Debug)]
pub struct WiredVlans<'a> {
    vlans: &'a Vlans,
    topology: &'a Topology,
    dpid: Dpid,
}

impl<'a> WiredVlans<'a> {
    /// Returns whether no port is set.
    pub fn is_empty(self) -> bool {
        self.vlans.is_empty()
    }

    fn at(self, port: PortNo) -> &'a Vlans {
        let Self { vlans, topology, dpid } = self;
        let is_open = vlans.is_empty()
            || topology.is_cable(dpid, port)
            || topology.is_link(dpid, port) && vlans.of(port).is_none();
        if is_open { Vlans::none() } else { vlans }
    }

    /// As [`Vlans::enter`], for any port.
    pub fn enter(self, port: PortNo, tag: Option<u16>) -> Option<u16> {
        self.at(port).enter(port, tag)
    }

    /// Returns whether a port drops a frame that has a second tag behind one with the VLAN 0.
    pub(crate) fn refuses_second_tags(self, port: PortNo) -> bool {
        self.at(port).at_edge(port).is_some_and(PortVlans::refuses_second_tags)
    }

    /// As [`Vlans::leave`], for any port.
    pub fn leave(self, port: PortNo, vlan: u16) -> Option<Option<u16>> {
        self.at(port).leave(port, vlan)
    }

    /// Returns the actions that send a frame of a VLAN, which has this `tag`, to those of `ports` that are in the VLAN.
    pub fn outputs(
        self,
        vlan: u16,
        mut tag: Option<u16>,
        ports: impl IntoIterator<Item = PortNo>,
    ) -> Vec<Action> {
        let mut ports: Vec<_> =
            ports.into_iter().filter_map(|port| Some((self.leave(port, vlan)?, port))).collect();
        ports.sort();
        let mut actions = Vec::new();
        for (wanted, port) in ports {
            actions.extend(retag(tag, wanted).into_iter().chain([Action::output(port)]));
            tag = wanted.or(tag.filter(|tag| *tag == 0));
        }
        actions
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
    /// The mode is unknown.
    #[error("{0:?} is not a vlan_mode; expected access, trunk, native-untagged or native-tagged")]
    Mode(String),
    /// A range ends before it begins.
    #[error("{0:?} is not a range; expected the lower number first")]
    Range(String),
}

impl FromStr for PortVlans {
    type Err = NoPort;

    /// Reads settings as `ovs-vsctl` names them: `tag` for frames without a tag, `trunks` for those with one.
    fn from_str(text: &str) -> Result<Self, NoPort> {
        let (mut port, mut untagged, mut tagged) = (None, None, BTreeSet::new());
        let (mut mode, mut is_list) = (None, false);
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
                "trunks" => tagged.extend(vlans(value)?),
                "vlan_mode" if mode.is_none() => mode = Some(mode_of(value)?),
                _ => return Err(unknown()),
            }
        }
        let has_vlan = match mode {
            None => untagged.is_some() || !tagged.is_empty(),
            Some(mode) => mode == VlanMode::Trunk || untagged.is_some(),
        };
        if !has_vlan {
            return Err(if port.is_none() { NoPort::WhichPort } else { NoPort::NoVlan });
        }
        Ok(Self { port: port.ok_or(NoPort::WhichPort)?, untagged, tagged, mode })
    }
}

fn mode_of(text: &str) -> Result<VlanMode, NoPort> {
    let known = MODES.iter().find(|(name, _)| name.eq_ignore_ascii_case(text));
    known.map(|(_, mode)| *mode).ok_or_else(|| NoPort::Mode(text.to_owned()))
}

fn port_of(text: &str) -> Result<PortNo, NoPort> {
    if text.eq_ignore_ascii_case("local") {
        return Ok(PortNo::LOCAL);
    }
    let number =
        text.parse().ok().map(PortNo).filter(|port| (PortNo(1)..=PortNo::MAX).contains(port));
    number.ok_or_else(|| NoPort::Port(text.to_owned()))
}

/// Reads a VLAN, or a range like `10-20`.
pub(super) fn vlans(text: &str) -> Result<RangeInclusive<u16>, NoPort> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let range = vlan(first).ok().zip(vlan(last).ok()).map(|(first, last)| first..=last);
    let range = range.ok_or_else(|| NoPort::Vlan(text.to_owned()))?;
    if range.is_empty() { Err(NoPort::Range(text.to_owned())) } else { Ok(range) }
}

/// Ports that one range may name.
const MAX_PORT_RANGE: u16 = 4_096;

/// Reads a range of a switch's ports, like `1-24`.
pub fn port_range(text: &str) -> Option<impl Iterator<Item = PortNo> + use<>> {
    let (first, last) = text.split_once('-')?;
    let (first, last): (u16, u16) = (first.parse().ok()?, last.parse().ok()?);
    (first > 0 && last.checked_sub(first)? < MAX_PORT_RANGE)
        .then(|| (first..=last).map(|port| PortNo(port.into())))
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
        let mode = MODES.iter().find(|(_, mode)| Some(*mode) == self.mode);
        mode.map_or(Ok(()), |(name, _)| write!(f, ",vlan_mode={name}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn set(text: &str) -> PortVlans {
        text.parse().unwrap()
    }

    #[test]
    fn access_ports_have_one_vlan_and_trunks_name_theirs() {
        let vlans = Vlans::new([
            set("port=1,tag=10"),
            set("port=2,trunks=10,20"),
            set("port=3,tag=5,trunks=20"),
        ]);
        let enter = |port, tag| vlans.enter(PortNo(port), tag);
        assert_eq!([None, Some(0), Some(10)].map(|tag| enter(1, tag)), [Some(10), Some(10), None]);
        assert_eq!([None, Some(10), Some(30)].map(|tag| enter(2, tag)), [None, Some(10), None]);
        assert_eq!([None, Some(5), Some(20)].map(|tag| enter(3, tag)), [Some(5), None, Some(20)]);
        assert_eq!([None, Some(30)].map(|tag| enter(4, tag)), [Some(0), None], "it is not set");
        let leave = |vlan| [1, 2, 3, 4].map(|port| vlans.leave(PortNo(port), vlan));
        assert_eq!(leave(10), [Some(None), Some(Some(10)), None, None]);
        assert_eq!(leave(0), [None, None, None, Some(None)]);
    }

    #[test]
    fn modes_mean_what_they_mean_in_open_vswitch() {
        let tags = [None, Some(5), Some(20), Some(30)];
        for (settings, entered, left) in [
            ("access,tag=5,trunks=20", [Some(5), None, None, None], [Some(None), None]),
            ("trunk,tag=5,trunks=20", [None, None, Some(20), None], [None, Some(Some(20))]),
            ("trunk", [Some(0), Some(5), Some(20), Some(30)], [Some(Some(5)), Some(Some(20))]),
            (
                "native-untagged,tag=5",
                [Some(5), Some(5), Some(20), Some(30)],
                [Some(None), Some(Some(20))],
            ),
            (
                "native-tagged,tag=5,trunks=20",
                [Some(5), Some(5), Some(20), None],
                [Some(Some(5)), Some(Some(20))],
            ),
        ] {
            let port = set(&format!("port=1,vlan_mode={settings}"));
            assert_eq!(set(&port.to_string()), port);
            let vlans = Vlans::new([port]);
            assert_eq!(tags.map(|tag| vlans.enter(PortNo(1), tag)), entered, "{settings}");
            assert_eq!([5, 20].map(|vlan| vlans.leave(PortNo(1), vlan)), left, "{settings}");
        }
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
            let set = PortVlans { port: PortNo(port), untagged, tagged, mode: None };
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
