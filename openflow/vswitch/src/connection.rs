use super::Output;
use openflow::channel::SwitchEnd;
use openflow::{Frame, Message, ShortId, Version, Xid};

/// Number of a controller connection of a switch.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct ConnectionId(pub u64);

/// One controller connection, as the switch sees it.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(super) struct Connection {
    pub(super) end: SwitchEnd,
    pub(super) short_id: ShortId,
    /// The messages of open bundles, each with its bundle.
    pub(super) bundled: Vec<(u32, Frame)>,
}

impl Connection {
    /// Returns a connection that awaits the controller's hello, and the switch's own.
    pub(super) fn open(versions: &[Version]) -> (Self, Frame) {
        let (end, hello) = SwitchEnd::open(versions);
        (Self { end, short_id: ShortId::UNDEFINED, bundled: Vec::new() }, hello)
    }

    /// Returns the message in the version agreed on.
    pub(super) fn frame(&self, xid: Xid, message: Message) -> Option<Frame> {
        self.end.version().map(|version| Frame { version, xid, message })
    }

    /// Returns the output that sends a message that nobody asked for, if the controller wants it.
    pub(super) fn send(&self, to: ConnectionId, message: Message) -> Option<Output> {
        let frame = self.frame(Xid(0), message).filter(|frame| self.end.wants(&frame.message))?;
        Some(Output::Send { to, frame })
    }
}
