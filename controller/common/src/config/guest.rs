//! `[guest]`: another controller that answers packet-ins in place of built-in forwarding.

use super::{ConfigError, Listen};
use guest::{TICK_EVERY, Timeouts};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::time::Duration;

/// The node's guest, checked.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Guest {
    /// Where it listens for switches; nothing if the node has no guest.
    pub address: Option<SocketAddr>,
    /// Its timeouts.
    pub patience: Timeouts,
    /// Whether it may be on another machine.
    pub plain: bool,
    /// Whether it also gets the packet-ins of other nodes' switches.
    pub gets_copies: bool,
    /// Whether it also gets those of switches of which this node is no standby.
    pub hears_all: bool,
}

/// `[guest]`
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct GuestSection {
    /// Where it listens for switches, `IP:PORT`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// Timeout of an echo request.
    pub timeout_ms: u64,
    /// Time that it gets to set up a new switch.
    pub warm_up_ms: u64,
    /// Whether plain text may cross the network.
    pub plain: bool,
    /// Which packet-ins it gets: `all`, or those of which this node is the `owner`, or at least a `standby`.
    pub packet_ins: String,
}

impl Default for GuestSection {
    fn default() -> Self {
        Self {
            address: None,
            timeout_ms: 600,
            warm_up_ms: 1_000,
            plain: false,
            packet_ins: "all".to_owned(),
        }
    }
}

impl Guest {
    pub(super) fn of(section: &GuestSection, listen: &Listen) -> Result<Self, ConfigError> {
        let timeout = Duration::from_millis(section.timeout_ms);
        if timeout < TICK_EVERY {
            let problem = format!(
                "must be at least {}, the time between two echo requests",
                TICK_EVERY.as_millis()
            );
            return Err(ConfigError::new("guest.timeout_ms", problem));
        }
        let patience = Timeouts { timeout, warm_up: Duration::from_millis(section.warm_up_ms) };
        let (gets_copies, hears_all) = match section.packet_ins.to_ascii_lowercase().as_str() {
            "all" => (true, true),
            "standby" => (true, false),
            "owner" => (false, false),
            other => {
                return Err(ConfigError::new(
                    "guest.packet_ins",
                    format!("expected \"all\", \"standby\" or \"owner\", not {other:?}"),
                ));
            }
        };
        let guest = Self { address: None, patience, plain: section.plain, gets_copies, hears_all };
        let Some(address) = &section.address else { return Ok(guest) };
        guest.at(address, listen).map_err(|problem| ConfigError::new("guest.address", problem))
    }

    /// Returns the same guest at another address, or what is wrong with that address.
    pub fn at(self, text: &str, listen: &Listen) -> Result<Self, String> {
        let is_specific = |it: &SocketAddr| it.port() != 0 && !it.ip().is_unspecified();
        let Some(address) = text.parse().ok().filter(is_specific) else {
            return Err(format!("expected IP:PORT, like 127.0.0.1:6633, not {text:?}"));
        };
        let is_local = address.ip().is_loopback();
        let collides = |own: SocketAddr| {
            own == address
                || (is_local && own.ip().is_unspecified() && own.port() == address.port())
        };
        if let Some((port, _)) = listen.all().into_iter().find(|(_, own)| collides(*own)) {
            return Err(format!(
                "{address} is this node's own listen.{port}; let the guest listen on another port"
            ));
        }
        if !is_local && !self.plain {
            return Err(format!(
                "{address} would be reached in plain text over the network; use a loopback address, or ask for it: guest.plain = true"
            ));
        }
        Ok(Self { address: Some(address), ..self })
    }
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    fn read(section: &str) -> Result<Option<u16>, String> {
        let text = format!("[node]\nid = 1\ndata_dir = 'd'\n[guest]\n{section}");
        let (_, config) = Config::parse("node.toml", &text, []).map_err(|it| it.to_string())?;
        Ok(config.guest.address.map(|address| address.port()))
    }

    #[test]
    fn a_wrong_guest_is_refused_with_a_remedy() {
        assert_eq!(read(""), Ok(None));
        assert_eq!(read("address = '127.0.0.1:6633'"), Ok(Some(6633)));
        assert_eq!(read("address = '192.0.2.1:6653'\nplain = true"), Ok(Some(6653)));
        for (section, remedy) in [
            ("address = '6633'", "like 127.0.0.1:6633"),
            ("address = '0.0.0.0:6633'", "like 127.0.0.1:6633"),
            ("address = '127.0.0.1:6653'", "own listen.openflow"),
            ("address = '192.0.2.1:6633'", "guest.plain = true"),
            ("timeout_ms = 10", "at least 200"),
            ("packet_ins = 'mine'", "\"owner\""),
        ] {
            let error = read(section).unwrap_err();
            assert!(error.contains(remedy), "{error}");
        }
    }
}
