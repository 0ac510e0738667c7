//! Requests about the guest's own connection. At the switch they would change the node's role, or silence the marker of a
//! hand-over, so the relay answers them.
//!
//! A guest gets the role that it asks for, and hears of no move: Floodlight would clear the tables each time it became master.

use super::Relay;
use super::duty::{DRAIN_XID, WINDOW_XID};
use crate::Host;
use crate::wanted::Request;
use openflow::nicira::PacketInFormat;
use openflow::{
    ErrorCode, GenerationId, Message, MultipartFlags, MultipartReply, MultipartReplyBody,
    MultipartRequest, MultipartRequestBody, NiciraMessage, Role, RoleRequest, Version, Xid,
};

impl Relay {
    /// Deals with a request if it is about the connection; returns whether nothing is left to do.
    pub(super) fn answer_locally(
        &mut self,
        host: &mut impl Host,
        xid: Xid,
        request: &Message,
    ) -> Result<bool, ErrorCode> {
        match request {
            Message::EchoReply(_) if xid == DRAIN_XID => self.handle_drain_echo(host),
            Message::EchoReply(_) => {
                self.window.note_reply(host.now());
                self.probe_window(host);
                if xid != WINDOW_XID {
                    self.liveness.iter_mut().for_each(|liveness| liveness.answered());
                    self.note_echo_reply(host);
                }
            }
            Message::RoleRequest(request) => {
                let reply = self.change_role(request)?;
                self.opening.greeted(host.now());
                self.tell(host, xid, Message::RoleReply(reply));
            }
            Message::SetConfig(config) => {
                self.config = Some(*config);
                return Ok(false);
            }
            Message::ShortId(_) => {}
            _ if self.end.role == Role::Slave && request.changes_switch() => {
                return Err(ErrorCode::BAD_REQUEST_IS_SLAVE);
            }
            Message::Nicira(request) => return self.answer_nicira(host, xid, request),
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Has the switch send packets with an invalid TTL again, if the guest asks for them after its configuration has turned them off.
    pub(super) fn follow_masks(&mut self, host: &mut impl Host) {
        let Some(config) = self.config else { return };
        let own = self.end.own_config(config);
        if own.flags & !config.flags != 0 {
            self.config = Some(own);
            self.submit(host, Request { xid: None, message: Message::SetConfig(own) });
        }
    }

    /// Shows a standby's guest its own flows while it repeats a REST call; returns whether the request was for those. Ryu's router
    /// forgets a route only if it finds the route's flow, which the deciding guest has deleted by then.
    pub(super) fn answer_from_view(&self, host: &mut impl Host, request: &Request) -> bool {
        let (
            Message::MultipartRequest(MultipartRequest {
                body: MultipartRequestBody::Flow(wanted),
                ..
            }),
            Some(xid),
        ) = (&request.message, request.xid)
        else {
            return false;
        };
        let is_repeating = host.is_repeating();
        if is_repeating {
            let parts = self.view.flow_stats(wanted).map(|flow| (MultipartFlags::MORE, vec![flow]));
            for (flags, flows) in parts.chain([(MultipartFlags::empty(), Vec::new())]) {
                self.tell(
                    host,
                    xid,
                    Message::MultipartReply(MultipartReply {
                        flags,
                        body: MultipartReplyBody::Flow(flows),
                    }),
                );
            }
        }
        is_repeating
    }

    fn answer_nicira(
        &mut self,
        host: &mut impl Host,
        xid: Xid,
        request: &NiciraMessage,
    ) -> Result<bool, ErrorCode> {
        match request {
            NiciraMessage::RoleRequest(role) => {
                self.end.role = (*role).into();
                self.tell(host, xid, Message::Nicira(Box::new(NiciraMessage::RoleReply(*role))));
            }
            NiciraMessage::SetAsyncConfig(config) | NiciraMessage::SetAsyncConfig2(config) => {
                self.end.set_async(config);
                self.follow_masks(host);
            }
            NiciraMessage::SetPacketInFormat(format) => {
                if *format <= PacketInFormat::NXT_PACKET_IN2 {
                    self.formats.set(*format);
                }
                // The standard form can be made from the others. The switch refuses a form that it lacks.
                return Ok(*format == PacketInFormat::STANDARD);
            }
            NiciraMessage::SetControllerId(_) => return Err(ErrorCode::BAD_REQUEST_PERMISSIONS),
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Changes the role as a switch with one controller does (OpenFlow 1.3.5 §6.3.5).
    fn change_role(&mut self, request: &RoleRequest) -> Result<RoleRequest, ErrorCode> {
        if matches!(request.role, Role::Master | Role::Slave) && self.version > Version::V1_0 {
            if self.generation.is_some_and(|newest| request.generation_id.is_older_than(newest)) {
                return Err(ErrorCode::ROLE_STALE);
            }
            self.generation = Some(request.generation_id);
        }
        if request.role != Role::NoChange {
            self.end.role = request.role;
        }
        Ok(RoleRequest::new(self.end.role, self.generation.unwrap_or(GenerationId::UNDEFINED)))
    }
}
