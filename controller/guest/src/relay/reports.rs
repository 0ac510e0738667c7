//! The way from the switch to the guest.

use super::duty::is_arp_request;
use super::{InForce, Relay, Tables};
use crate::liveness::Liveness;
use crate::opening::OPEN_FOR;
use crate::xids::renumber;
use crate::{Answered, Count, Host, reserved};
use openflow::{ErrorCode, FlowRemoved, Frame, Message, NiciraMessage, PacketIn, PortReason, Xid};
use seat::Writer;

impl Relay {
    /// Takes in a message of the switch; returns whether it concerns the guest alone.
    pub fn handle_switch(&mut self, host: &mut impl Host, frame: &Frame) -> bool {
        match &frame.message {
            Message::PacketIn(_) | Message::RoleStatus(_) | Message::ControllerStatus(_) => {}
            Message::PortStatus(status) => {
                if status.reason == PortReason::DELETE {
                    self.settings.forget_port(status.port.port_no);
                }
                self.missed.port_changed(host.now());
                if !self.opening.is_writing() {
                    self.opening.end();
                }
                self.report(host, frame.message.clone());
            }
            Message::FlowRemoved(removed) => self.report_removed(host, removed, frame),
            Message::Nicira(message) => match &**message {
                NiciraMessage::FlowRemoved(removed) => self.report_removed(host, removed, frame),
                message if self.formats.hear(message, self.version) => {}
                _ => return self.handle_answer(host, frame),
            },
            // The switch has changed hands under a write. The seat has the new owner send it again.
            Message::Error(error) if error.code == ErrorCode::BAD_REQUEST_IS_SLAVE => {
                self.tables = Tables::Unknown;
                self.late.handle_refusal(host);
                // It may have been the configuration, which no node repeats after a failover.
                if matches!(self.in_force, InForce::Own) && host.now() < self.opened_at + OPEN_FOR {
                    mark!(fresh_start_is_refused);
                    (self.in_force, self.is_judged) = (InForce::Unknown, false);
                }
            }
            _ => return self.handle_answer(host, frame),
        }
        false
    }

    pub(super) fn give(&mut self, host: &mut impl Host, mut packet: PacketIn, count: Count) {
        let original = self.formats.original(&packet, reserved::is_cookie);
        if !host.guest_has_room() {
            return host.count(Count::Dropped);
        }
        if reserved::is_cookie(packet.cookie) {
            packet.cookie = PacketIn::NO_COOKIE;
        }
        if is_arp_request(&packet.data) {
            host.guest_hears(&packet.data, count == Count::Given);
        }
        self.stopwatch
            .start(&packet, Answered { given_at: host.now(), is_copy: count == Count::Copied });
        let standard = Message::PacketIn(packet);
        if self.is_wanted(&standard) {
            self.tell(host, Xid(0), original.unwrap_or(standard));
            self.opening.end();
            host.count(count);
        }
    }

    fn report_removed(&mut self, host: &mut impl Host, removed: &FlowRemoved, frame: &Frame) {
        if !reserved::is_flow(removed.cookie, &removed.fields, removed.hard_timeout) {
            self.view.flow_removed(removed);
            self.unsent.flow_removed(removed);
            self.report(host, frame.message.clone());
        }
    }

    fn report(&self, host: &mut impl Host, message: Message) {
        if self.is_wanted(&message) {
            self.tell(host, Xid(0), message);
        }
    }

    /// Returns whether the guest knows the switch, and wants the message unasked.
    fn is_wanted(&self, message: &Message) -> bool {
        self.liveness.is_some() && self.end.wants(message)
    }

    fn handle_answer(&mut self, host: &mut impl Host, frame: &Frame) -> bool {
        if let Tables::Surveying(inventory) = &mut self.tables
            && inventory.hear(frame)
        {
            self.follow(host);
            return true;
        }
        if self.late.handle_reply(frame.xid) {
            return true;
        }
        if self.comparison.hear(frame) {
            self.compare(host);
            return true;
        }
        let Some(xid) = self.xids.resolve(frame) else { return false };
        let mut answer = renumber(frame, xid).message;
        match &mut answer {
            Message::MultipartReply(reply) => reserved::hide(&mut reply.body, host.declared()),
            Message::GetConfigReply(config) => {
                let suppressed = self.config.filter(|_| host.say() != Writer::Ours);
                *config = self.end.own_config(suppressed.unwrap_or(*config));
            }
            _ => {}
        }
        self.tell(host, xid, answer);
        if matches!(frame.message, Message::FeaturesReply(_)) && self.liveness.is_none() {
            self.liveness = Some(Liveness::new(self.timeouts));
            self.opening.greeted(host.now());
            self.ask_for_echo(host);
        }
        true
    }
}
