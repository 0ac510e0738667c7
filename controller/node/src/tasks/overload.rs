//! Decides when a node raises the alarm `overloaded`.

/// What the last measurements of a node's load have shown.
#[derive(Debug, Default)]
pub(super) struct Overload {
    was_late: bool,
    /// Measurements for which the last shed packet-in still counts.
    sheds_for: u8,
}

/// Each change of the alarm's text is an entry of the log, so a flood that comes in bursts must not change it.
const SHEDDING_COUNTS_FOR: u8 = 3;

impl Overload {
    /// Takes in a measurement; returns the text of the alarm, if it is due.
    pub(super) fn judge(&mut self, is_late: bool, has_shed: bool) -> Option<String> {
        // One measurement may only show that the machine has stood still.
        let is_late = std::mem::replace(&mut self.was_late, is_late) && is_late;
        self.sheds_for =
            if has_shed { SHEDDING_COUNTS_FOR } else { self.sheds_for.saturating_sub(1) };
        let effect = match (self.sheds_for, is_late) {
            (1.., _) => "sheds packet-ins",
            (0, true) => "packet-ins wait long",
            (0, false) => return None,
        };
        Some(format!(
            "it is overloaded, and {effect}; find the busy switch with `baton top`, then move it or stop the host that floods it"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shedding_and_lasting_waits_are_an_overload() {
        let mut overload = Overload::default();
        let mut judge = |(is_late, has_shed)| match overload.judge(is_late, has_shed) {
            Some(text) if text.contains("sheds") => "sheds",
            Some(_) => "waits",
            None => "",
        };
        let waits = [true, false, true, true, false].map(|is_late| judge((is_late, false)));
        assert_eq!(waits, ["", "", "", "waits", ""]);
        let sheds = [(false, true), (false, false), (true, false), (true, false), (false, false)]
            .map(judge);
        assert_eq!(sheds, ["sheds", "sheds", "sheds", "waits", ""]);
    }
}
