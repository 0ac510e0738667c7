//! Makes room for an application's priority 0 above Baton's table-miss flow, which has that priority too.
//!
//! Once an application uses priority 0 at a switch, its lowest priorities are one higher there. All others stay as they are written.

use openflow::{FlowMod, FlowModCommand};

/// The priorities of one application at one switch.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct Priorities {
    /// Those below this are raised.
    pub(crate) raised: u64,
    /// A bit for each one below 64 that is in use and not raised.
    pub(crate) plain: u64,
}

/// So many are raised at first, which leaves the usual 10 as it is. The range grows when the next one is used.
const FIRST_RAISED: u64 = 8;

impl Priorities {
    /// Gives the flows of one event their priorities at the switch. Returns one that now ties with the next higher one.
    pub(crate) fn place(&mut self, flows: &mut [&mut FlowMod]) -> Option<u16> {
        let mut tie = None;
        flows.sort_by_key(|flow| flow.priority);
        for flow in flows.iter().filter(|it| it.command == FlowModCommand::Add) {
            let priority = u64::from(flow.priority);
            if priority == self.raised
                && !self.is_plain(priority)
                && flow.priority < baton_app::limits::MAX_PRIORITY
            {
                let room = u64::from(self.plain.trailing_zeros()).saturating_sub(1);
                self.raised = room.min(FIRST_RAISED).max(priority + 1);
            }
            if priority >= self.raised {
                self.plain |= 1_u64.unbounded_shl(flow.priority.into());
            } else if self.is_plain(priority + 1) {
                tie = Some(flow.priority);
            }
        }
        for flow in flows {
            // The first priority that is not raised may be unused, and its place is then that of the last one that is.
            let is_raised = u64::from(flow.priority)
                < self.raised
                    + u64::from(
                        self.raised > 0
                            && !self.is_plain(self.raised)
                            && !self.is_plain(self.raised + 1),
                    );
            flow.priority += u16::from(is_raised);
        }
        tie
    }

    /// Returns the priority that the application has written for a flow at the switch.
    pub(crate) fn written(&self, priority: u16) -> u16 {
        priority.saturating_sub(
            (u64::from(priority) <= self.raised && !self.is_plain(priority.into())).into(),
        )
    }

    fn is_plain(&self, priority: u64) -> bool {
        self.plain.unbounded_shr(priority as u32) & 1 == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn placed(events: &[u16]) -> Option<Vec<u16>> {
        let mut priorities = Priorities::default();
        let place = |priority: &u16| {
            let mut flow = FlowMod::add().with_priority(*priority);
            let is_clear = priorities.place(&mut [&mut flow]).is_none();
            assert!(!is_clear || priorities.written(flow.priority) == *priority);
            is_clear.then_some(flow.priority)
        };
        events.iter().map(place).collect()
    }

    #[test]
    fn only_an_application_with_priority_0_has_its_lowest_ones_raised() {
        assert_eq!(placed(&[1, 2, 10]), Some(vec![1, 2, 10]));
        assert_eq!(placed(&[0, 2, 1, 10, 8]), Some(vec![1, 3, 2, 10, 9]));
        assert_eq!(placed(&[1, 0]), None);
    }

    proptest! {
        #[test]
        fn the_order_is_kept_or_a_tie_is_told(written in prop::collection::vec(0..14_u16, 0..9)) {
            let pairs = Vec::from_iter(written.iter().zip(placed(&written).unwrap_or_default()));
            for (one, at) in &pairs {
                prop_assert!(*at > 0 && pairs.iter().all(|(other, there)| one.cmp(other) == at.cmp(there)));
            }
        }
    }
}
