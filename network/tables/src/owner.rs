//! The writers of flows.

use crate::layout::cookies;
use crate::stage::Stage;

/// Who wrote a flow. A new writer is a new variant, so the compiler shows every place that must know it.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum Owner {
    /// Reactive forwarding, which includes the table-miss flow.
    Forwarding,
    /// The overload meter.
    Meter,
    /// The pipeline.
    Pipeline(Stage),
    /// The cursor of `exactly-once`.
    Cursor,
    /// A declaration in the log, of a user, a service or a connection; or a rule as a plain flow.
    Declared,
    /// An application. The cookies of its flows derive from the [cookie of its name](crate::cookie::of_app).
    Application,
    /// Another program, such as a guest or `ovs-ofctl`. The cookie of a hand-over's marker is secret, and looks foreign too.
    Foreign,
}

impl Owner {
    /// Returns the owner of the flow with this cookie.
    #[inline]
    pub fn of(cookie: u64) -> Self {
        match Stage::of(cookie) {
            Some(stage) => Self::Pipeline(stage),
            None if cookie == cookies::METER => Self::Meter,
            // All cookies that begin with "baton" in ASCII are reserved.
            None if cookie >> 24 == cookies::FORWARDING >> 24 => Self::Forwarding,
            None if cookies::DECLARED.contains(cookie) => Self::Declared,
            None if cookies::CURSOR.contains(cookie) => Self::Cursor,
            None if cookies::APPLICATIONS.contains(cookie) => Self::Application,
            None => Self::Foreign,
        }
    }

    /// Returns whether Baton writes such flows by itself, without a user's declaration or program.
    #[inline]
    pub fn is_baton(self) -> bool {
        match self {
            Self::Forwarding | Self::Meter | Self::Pipeline(_) | Self::Cursor => true,
            Self::Declared | Self::Application | Self::Foreign => false,
        }
    }
}
