//! The way out to the switch, for all that may change it: fence, the table of Baton's flows, what a version can say.

use super::bundle::Bundles;
use super::requests::Requests;
use super::{Io, Right, SeatEvent, fence};
use migration::gate::Mode;
use network::{AppEvent, Out};
use openflow::{Answer, FlowMod, FlowModCommand, Message, PortNo, TableId, Version, Xid};
use tables::Owner;
use tables::layout::priorities;

/// What all that is sent depends on.
#[derive(Clone, Debug)]
pub(super) struct Exit {
    pub(super) version: Version,
    /// The table that is configured for Baton's flows.
    pub(super) table: TableId,
    /// Whether a guest decides about flows and their tables.
    pub(super) has_guest: bool,
    /// Messages that the fence has stopped.
    fenced: u64,
    pub(super) bundles: Bundles,
    pub(super) requests: Requests,
}

/// The same, while something is sent in one capacity.
pub(super) struct Sending<'a, O> {
    pub(super) exit: &'a mut Exit,
    pub(super) out: &'a mut O,
    pub(super) right: Right,
    pub(super) gate: Mode,
}

impl Exit {
    /// Returns the exit to a switch that has just greeted.
    pub(super) fn new(version: Version, table: TableId, has_guest: bool) -> Self {
        let (bundles, requests) = (Bundles::default(), Requests::default());
        Self { version, table, has_guest, fenced: 0, bundles, requests }
    }

    /// Returns how many messages the fence has stopped.
    #[inline]
    pub(super) fn fenced(&self) -> u64 {
        self.fenced
    }
}

impl<O: Io> Sending<'_, O> {
    /// Returns whether the fence lets `message` through, and counts it if not.
    pub(super) fn lets(&mut self, message: &Message) -> bool {
        let permitted = fence::permits(message, self.right, self.gate, || self.out.had_lease());
        let passes = self.out.obeys_fence(permitted);
        if !passes {
            self.exit.fenced += 1;
            self.out.report(SeatEvent::Fenced(message.type_name()));
        }
        passes
    }

    /// Sends `message`, if the fence lets it through at this moment.
    pub(super) fn write(&mut self, message: &Message) -> Option<Xid> {
        self.out.look_at_clock();
        let passes = self.lets(message);
        passes.then(|| self.out.send(self.in_its_table(message).as_ref().unwrap_or(message)))
    }

    /// Sends a command, which can be taken back, if the fence lets it through; returns whether it does.
    pub(super) fn command(&mut self, command: &Message) -> bool {
        let passes = self.lets(command);
        if passes {
            let changed = match command {
                Message::FlowMod(flow) if self.exit.version == Version::V1_0 => by_match(flow),
                command => self.in_its_table(command),
            };
            if self.exit.bundles.takes(command) {
                let add = self.exit.bundles.add(changed.unwrap_or_else(|| command.clone()));
                self.exit.bundles.added(self.out.send_command(&add));
            } else {
                self.out.send_command(changed.as_ref().unwrap_or(command));
            }
        }
        passes
    }

    /// Returns `message` with the table that is configured for Baton's flows at this switch, if it adds one elsewhere.
    fn in_its_table(&self, message: &Message) -> Option<Message> {
        let table_id = self.exit.table;
        match message {
            Message::FlowMod(flow)
                if flow.command == FlowModCommand::Add
                    && flow.table_id != table_id
                    && !self.exit.has_guest
                    && Owner::of(flow.cookie) != Owner::Application
                    && self.exit.version > Version::V1_0 =>
            {
                Some(Message::FlowMod(FlowMod { table_id, ..flow.clone() }))
            }
            _ => None,
        }
    }
}

impl<O: Io> Out for Sending<'_, O> {
    fn send(&mut self, message: &Message) {
        // An application asks for the table-miss flow by sending it. Here only the reconciler writes it.
        if !matches!(message, Message::FlowMod(flow) if adds_miss(flow)) {
            self.command(message);
        }
    }

    fn answer(&mut self, answer: Answer<'_>) {
        let is_elsewhere = matches!(answer, Answer::Flow(pair) if pair.table_id != self.exit.table);
        if is_elsewhere || !fence::permits_change(self.right, self.gate, self.out.had_lease()) {
            self.command(&answer.into());
        } else if self.exit.bundles.is_filling {
            let bundles = &mut self.exit.bundles;
            bundles.added(self.out.answer_in(bundles.current(), answer));
        } else {
            self.out.answer(answer);
        }
    }

    fn request(&mut self, message: &Message) -> Option<Xid> {
        self.lets(message).then(|| self.out.send(message))
    }

    fn tell(&mut self, event: AppEvent) {
        self.out.tell_cluster(event);
    }
}

fn adds_miss(flow: &FlowMod) -> bool {
    (flow.command, flow.priority) == (FlowModCommand::Add, priorities::MISS)
        && Owner::of(flow.cookie) == Owner::Forwarding
        && flow.fields.fields().is_empty()
}

/// Returns a change of flows told by cookie and match in the form of OpenFlow 1.0, which tells them by match alone; a change of
/// all flows of a cookie has none.
fn by_match(flow: &FlowMod) -> Option<Message> {
    let narrow = flow.out_port != PortNo::ANY || !flow.fields.fields().is_empty();
    let changed = || Message::FlowMod(FlowMod { cookie_mask: 0, ..flow.clone() });
    (flow.cookie_mask != 0 && narrow).then(changed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::{Match, key};

    #[test]
    fn without_cookies_only_a_narrow_change_is_made() {
        let all = FlowMod::delete().with_cookie_filter(7, u64::MAX);
        assert_eq!(by_match(&all), None);
        let narrow = all.with_match(Match::any().with(key::IN_PORT, PortNo(1)));
        let Some(Message::FlowMod(told)) = by_match(&narrow) else { panic!("it is narrow") };
        assert_eq!(told, FlowMod { cookie_mask: 0, ..narrow });
        assert_eq!(by_match(&told), None, "as it is");
    }
}
