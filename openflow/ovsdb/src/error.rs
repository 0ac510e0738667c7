//! What a switch can do wrong.

/// Why a connection cannot go on.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Error {
    /// The bytes are not JSON objects.
    #[error("the bytes are not OVSDB; this port is for `ovs-vsctl set-manager`")]
    NotJson,
    /// A message exceeds the limit.
    #[error("a message has more than {0} bytes")]
    LongMessage(usize),
    /// The rows exceed the limit.
    #[error("the bridges, controllers and managers take more than {0} bytes")]
    LargeDatabase(usize),
    /// The switch refuses the monitor request.
    #[error("the switch does not show its bridges: {0}")]
    NoMonitor(String),
}
