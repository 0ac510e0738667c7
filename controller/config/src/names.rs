//! The names of switches, as people see them: in Mininet, in Open vSwitch, and in other controllers.

use openflow::Dpid;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fmt;

/// Reads a datapath id in hexadecimal, in any usual spelling (`1`, `0x1`, `00:00:00:00:00:00:00:01`,
/// `of:0000000000000001`), in decimal (`dec:1`), or as the name of the bridge in Mininet (`s1`).
pub fn switch(name: &str) -> Option<Dpid> {
    let name = name.trim().to_ascii_lowercase();
    let decimal = |digits: &str| {
        let is_decimal = digits.bytes().all(|byte| byte.is_ascii_digit());
        digits.parse().ok().filter(|_| is_decimal).map(Dpid)
    };
    match (name.strip_prefix('s'), name.strip_prefix("dec:")) {
        (Some("0"), _) => Some(S0),
        (Some(digits), _) | (_, Some(digits)) => decimal(digits),
        (None, None) => name.strip_prefix("of:").unwrap_or(&name).parse().ok(),
    }
}

/// Returns the switch that a bare number would be if it were decimal, unless it is the same.
pub fn in_decimal(number: &str) -> Option<Dpid> {
    let number = number.trim();
    let is_bare = !number.starts_with('0') && number.bytes().all(|byte| byte.is_ascii_digit());
    number.parse().ok().filter(|&id| is_bare && switch(number) != Some(Dpid(id))).map(Dpid)
}

/// Returns the name of a switch's bridge, as Mininet gives it: `s` and the datapath id in decimal digits.
///
/// A larger id derives from a MAC address, and its bridge has another name.
pub fn bridge(dpid: Dpid) -> Option<String> {
    let number = Some(dpid.0).filter(|number| (1..=MAX_BRIDGE_NUMBER).contains(number));
    number.or((dpid == S0).then_some(0)).map(|number| format!("s{number}"))
}

/// A switch in a message: its datapath id, and the name of its bridge.
#[derive(Clone, Copy, Debug)]
pub struct Named(pub Dpid);

/// The names that switches have given their bridges. They outlast the sessions, since most messages are about a switch that has gone.
static LEARNT: Mutex<BTreeMap<Dpid, String>> = Mutex::new(BTreeMap::new());

impl Named {
    /// Uses this name in the further messages of this process, if it is safe in a shell's command.
    pub fn learn(self, name: &str) {
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        let mut learnt = LEARNT.lock();
        if is_plain && !name.is_empty() && learnt.len() < MAX_LEARNT {
            learnt.insert(self.0, name.to_owned());
        }
    }

    /// Returns the name that the switch has given its bridge, or else the one that Mininet would give it.
    pub fn bridge(self) -> Option<String> {
        LEARNT.lock().get(&self.0).cloned().or_else(|| bridge(self.0))
    }
}

impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.bridge() {
            Some(name) => write!(f, "{} ({name})", self.0),
            None if self.0 == network::EVERY_SWITCH => f.write_str("*"),
            None => write!(f, "{}", self.0),
        }
    }
}

/// Open vSwitch takes the datapath id 0 for none, so the Mininet plugin gives this one to `s0`.
const S0: Dpid = Dpid(0xba70 << 48);
/// Highest datapath id that is taken for the number of a bridge.
const MAX_BRIDGE_NUMBER: u64 = 999_999;
const MAX_LEARNT: usize = 100_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_a_switch_is_accepted() {
        for name in [
            "10",
            "0x10",
            "0X10",
            "s16",
            "S16",
            "dec:16",
            "DEC:16",
            "0000000000000010",
            "00:00:00:00:00:00:00:10",
            "of:0000000000000010",
            "OF:0000000000000010",
            " s16 ",
        ] {
            assert_eq!(switch(name), Some(Dpid(16)), "{name}");
        }
        assert_eq!(switch("00:00:00:00:00:00:AB:CD"), Some(Dpid(0xabcd)));
        for name in ["", "s", "s1x", "s-1", "s+1", "dec:", "dec:a", "of:", "of:s1", "h1", "0:1"] {
            assert_eq!(switch(name), None, "{name}");
        }
    }

    #[test]
    fn only_a_bare_number_can_be_misread() {
        assert_eq!(in_decimal("10"), Some(Dpid(10)));
        assert_eq!(in_decimal("128"), Some(Dpid(128)));
        for clear in ["1", "9", "a", "1a", "0x10", "s10", "dec:10", "0000000000000010", "of:10", ""]
        {
            assert_eq!(in_decimal(clear), None, "{clear}");
        }
    }

    #[test]
    fn a_bridge_is_shown_by_its_own_name() {
        let switch = Named(Dpid(0x101));
        switch.learn("s1x1");
        switch.learn("a; b");
        assert_eq!(switch.to_string(), "0000000000000101 (s1x1)");
    }

    #[test]
    fn only_small_ids_have_bridge_names() {
        assert_eq!(Named(Dpid(16)).to_string(), "0000000000000010 (s16)");
        assert_eq!(Named(Dpid(0xa2b3_c4d5_e6f7)).to_string(), "0000a2b3c4d5e6f7");
        assert_eq!(bridge(Dpid(0)), None);
        assert_eq!(Named(switch("S0").unwrap()).to_string(), "ba70000000000000 (s0)");
    }
}
