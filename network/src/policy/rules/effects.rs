//! What a rule does besides its verdict: `mirror=PORT` and `rate=10mbit`.

use super::parse::{NoRule, in_port, items};
use super::selector::PortName;

#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub(crate) struct Effects {
    /// The ports that get a copy.
    pub(crate) mirrors: Vec<PortName>,
    pub(crate) rate: Option<Rate>,
}

/// How much passes in a second.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) enum Rate {
    Packets(u32),
    Kilobits(u32),
}

impl Effects {
    pub(super) fn read(text: &str) -> Result<Self, NoRule> {
        let mut effects = Self::default();
        for (name, values) in items(text) {
            match &*name {
                "mirror" => {
                    effects.mirrors = values.into_iter().map(in_port).collect::<Result<_, _>>()?
                }
                "rate" => {
                    effects.rate = Some(
                        Rate::read(&values.concat())
                            .ok_or_else(|| NoRule::Rate(values.concat()))?,
                    )
                }
                _ => {}
            }
        }
        Ok(effects)
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Rate {
    fn read(text: &str) -> Option<Self> {
        let text = text.to_ascii_lowercase();
        let (number, unit) = text.split_at(text.find(|it: char| it.is_ascii_alphabetic())?);
        let (rate, factor): (fn(u32) -> Self, f64) = match unit.trim_end_matches("/s") {
            "pps" => (Self::Packets, 1.0),
            "kpps" => (Self::Packets, 1e3),
            "kbit" | "kbps" => (Self::Kilobits, 1.0),
            "mbit" | "mbps" => (Self::Kilobits, 1e3),
            "gbit" | "gbps" => (Self::Kilobits, 1e6),
            _ => return None,
        };
        let count = (number.parse::<f64>().ok()? * factor).round();
        (1.0..=u32::MAX.into()).contains(&count).then(|| rate(count as u32))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn a_rate_is_read_in_each_unit(number in 1..4_000_u32, junk in "\\PC{0,9}") {
            assert_eq!(Rate::read(&format!("{number}.5Mbit/s")), Some(Rate::Kilobits(number * 1_000 + 500)));
            assert_eq!(Rate::read(&format!("{number}pps")), Some(Rate::Packets(number)));
            for wrong in [format!("{number}"), format!("-{junk}kbit"), "0pps".into(), "5000gbit".into()] {
                assert_eq!(Rate::read(&wrong), None, "{wrong}");
            }
        }
    }
}
