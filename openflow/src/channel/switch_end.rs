//! The switch's side of a connection: the greeting, echoes, and which messages the controller wants unasked.
//!
//! ```text
//!   switch                              controller
//!      |---------- HELLO, bitmap ----------->|   open
//!      |<--------- HELLO, bitmap ------------|   Greeted, or Incompatible
//!      |<--------- ECHO_REQUEST, GET_ASYNC --|   Answered; so is a message that cannot be read
//!      |<--------- SET_ASYNC ----------------|   Taken
//!      |<--------- all the rest -------------|   Request
//! ```

use super::masks::Masks;
use crate::{
    AsyncConfig, ErrorCode, ErrorMessage, Frame, Hello, Message, PacketInReason, Role,
    SwitchConfig, Version, Xid,
};
use bytes::Bytes;

/// One connection to a controller, as a state machine without I/O.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct SwitchEnd {
    /// The controller's role. The switch sets it, because an election concerns all of its connections.
    pub role: Role,
    version: Option<Version>,
    masks: Masks,
}

/// What a message of the controller calls for.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Received {
    /// The version is agreed on.
    Greeted,
    /// There is no version in common: send this, then close the connection.
    Incompatible(Frame),
    /// Send this.
    Answered(Frame),
    /// Nothing is left to do.
    Taken,
    /// The message is for the switch itself.
    Request(Frame),
}

impl SwitchEnd {
    /// Returns a connection that awaits the controller's hello, and the hello of a switch that speaks `versions`.
    pub fn open(versions: &[Version]) -> (Self, Frame) {
        let version = highest(versions);
        let hello = Hello::offering(versions)
            .unwrap_or(Hello { highest: version.wire(), elements: vec![] });
        // "Equal is the default role" (OpenFlow 1.3.5 §6.3.4).
        let end = Self { role: Role::Equal, version: None, masks: Masks::default() };
        (end, Frame { version, xid: Xid(0), message: Message::Hello(hello) })
    }

    /// Takes in one whole message; `versions` are those given to [`Self::open`].
    pub fn handle(&mut self, bytes: &Bytes, versions: &[Version]) -> Received {
        let Some(version) = self.version else { return self.greet(bytes, versions) };
        let answer = |xid, message| Received::Answered(Frame { version, xid, message });
        let frame = match Frame::decode(bytes) {
            Ok(frame) => frame,
            Err(refusal) => return answer(refusal.xid, Message::Error(refusal.reply())),
        };
        match frame.message {
            // Only the first hello has a meaning.
            Message::Hello(_) => Received::Taken,
            // A controller that refuses the version says so in its own.
            Message::Error(_) => Received::Request(frame),
            _ if frame.version != version => {
                let data = bytes.slice(..bytes.len().min(ErrorMessage::MAX_QUOTE));
                let error = ErrorMessage { code: ErrorCode::BAD_REQUEST_VERSION, data };
                answer(frame.xid, Message::Error(error))
            }
            Message::EchoRequest(data) => answer(frame.xid, Message::EchoReply(data)),
            Message::GetAsyncRequest => {
                answer(frame.xid, Message::GetAsyncReply(self.masks.to_config()))
            }
            Message::SetAsync(config) => {
                self.set_async(&config);
                Received::Taken
            }
            Message::SetConfig(config) if version == Version::V1_0 => {
                self.masks
                    .set_invalid_ttl(config.flags & SwitchConfig::INVALID_TTL_TO_CONTROLLER != 0);
                Received::Request(frame)
            }
            _ => Received::Request(frame),
        }
    }

    /// Returns the switch's configuration as this connection sees it: in OpenFlow 1.0, one flag is the connection's own.
    pub fn own_config(&self, mut config: SwitchConfig) -> SwitchConfig {
        if self.version == Some(Version::V1_0) {
            config.flags &= !SwitchConfig::INVALID_TTL_TO_CONTROLLER;
            if self.masks.packet_in(Role::Master, PacketInReason::INVALID_TTL) {
                config.flags |= SwitchConfig::INVALID_TTL_TO_CONTROLLER;
            }
        }
        config
    }

    /// Returns the version agreed on; nothing before the controller's hello.
    pub fn version(&self) -> Option<Version> {
        self.version
    }

    /// Sets the masks that `config` names, and leaves the rest.
    pub fn set_async(&mut self, config: &AsyncConfig) {
        self.masks.set(config);
    }

    /// Returns whether the controller, in its role, wants this message unasked.
    pub fn wants(&self, message: &Message) -> bool {
        match message {
            Message::PacketIn(packet) => self.masks.packet_in(self.role, packet.reason),
            Message::PortStatus(status) => self.masks.port_status(self.role, status.reason),
            Message::FlowRemoved(removed) => self.masks.flow_removed(self.role, removed.reason),
            _ => true,
        }
    }

    /// Agrees on a version, or refuses the connection (OpenFlow 1.3.5 §6.3.1).
    fn greet(&mut self, bytes: &Bytes, versions: &[Version]) -> Received {
        let frame = Frame::decode(bytes).ok();
        self.version = frame.as_ref().and_then(|frame| match &frame.message {
            Message::Hello(hello) => hello.negotiate(versions),
            _ => None,
        });
        if let Some(version) = self.version {
            self.masks = Masks::of(version);
            return Received::Greeted;
        }
        let message = Message::Error(ErrorMessage {
            code: ErrorCode::HELLO_INCOMPATIBLE,
            data: Bytes::from_static(b"no version in common"),
        });
        let xid = frame.map_or(Xid(0), |frame| frame.xid);
        Received::Incompatible(Frame { version: highest(versions), xid, message })
    }
}

fn highest(versions: &[Version]) -> Version {
    versions.iter().copied().max().unwrap_or(Version::V1_3)
}
