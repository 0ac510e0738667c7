//! The keys of a file that describe control links, and those that change how nodes work.

use super::file::within;
use super::values::{Time, Word};
use crate::topology::{MAX_DELAY, Quality};
use crate::units;
use serde::Deserialize;
use state::StandbyLimit;
use std::time::Duration;

/// The section `links`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Links {
    jitter: Option<Time>,
    bandwidth: Option<Word>,
    cross_traffic: Option<f64>,
    burst: Option<u32>,
}

/// How the times of packet-ins are spread at a node with a capacity.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Service {
    #[default]
    Constant,
    Exponential,
}

/// Who answers the packet-ins that wait at the source of a move.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Backlog {
    #[default]
    Winner,
    Source,
}

/// A link's queue grows without bound near its full load.
const MAX_CROSS_TRAFFIC: f64 = 0.95;
const MAX_BURST: u32 = 10_000;

impl Links {
    pub(super) fn check(self) -> Result<Quality, String> {
        let (jitter, cross_traffic) =
            (self.jitter.map(|it| it.0).unwrap_or_default(), self.cross_traffic.unwrap_or(0.0));
        within("links.jitter", jitter, Duration::ZERO..=MAX_DELAY)?;
        within("links.cross_traffic", cross_traffic, 0.0..=MAX_CROSS_TRAFFIC)?;
        let burst = self.burst.unwrap_or(1);
        within("links.burst", burst, 1..=MAX_BURST)?;
        let byte_s = match self.bandwidth {
            _ if self.burst.is_some() && self.cross_traffic.is_none() => {
                return Err("links.burst needs links.cross_traffic".to_owned());
            }
            None if self.cross_traffic.is_some() => {
                return Err(
                    "links.cross_traffic is a share of links.bandwidth; set that too".to_owned()
                );
            }
            None => 0.0,
            Some(Word(text)) => {
                let bits = units::bandwidth(&text).filter(|it| (1e4..=1e11).contains(it));
                8.0 / bits.ok_or_else(|| {
                    format!("links.bandwidth must be from 10kbit to 100Gbit, not {text:?}")
                })?
            }
        };
        Ok(Quality { jitter, byte_s, cross_traffic, burst })
    }
}

/// Reads the number of standbys.
pub(super) fn standbys(word: &str) -> Result<StandbyLimit, String> {
    word.parse().map_err(|_| format!("standbys must be 1, 2 or all, not {word:?}"))
}
