//! How switches differ from Open vSwitch, as the sources of some of them show.

use openflow::{ErrorCode, GenerationId, Message, Role, RoleRequest, TableId, Version};

/// What a switch does differently; by default nothing.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
pub struct Quirks {
    /// How it handles role requests.
    pub roles: Roles,
    /// Whether it does not notify a demoted master, as OpenFlow 1.3 allows.
    pub demotes_silently: bool,
    /// The first table that takes flows of controllers; those before it only lead there.
    pub first_table: TableId,
    /// Whether it refuses to send a packet-in on demand.
    pub refuses_markers: bool,
    /// Whether its tables have no room for a further flow; one that is there can be replaced.
    pub is_full: bool,
    /// It knows no bundles.
    pub has_no_bundles: bool,
    /// How many packets it keeps for controllers that ask for their first bytes only.
    pub buffers: u16,
}

/// How a switch handles role requests.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
pub enum Roles {
    /// It keeps them.
    #[default]
    Kept,
    /// It does not know the message.
    Unknown,
    /// It answers every request with `MASTER` and generation id 0, and changes nothing.
    AlwaysMaster,
    /// It tells the role, and refuses to change it.
    Fixed,
}

impl Roles {
    /// Returns the answer to a role request of a switch that does not keep roles.
    pub(super) fn answer(
        self,
        asked: Role,
        version: Version,
    ) -> Option<Result<Message, ErrorCode>> {
        let reply = |role, generation| Ok(Message::RoleReply(RoleRequest::new(role, generation)));
        match self {
            Self::Kept => None,
            // Roles of OpenFlow 1.0 are an extension.
            Self::Unknown if version == Version::V1_0 => {
                Some(Err(ErrorCode::BAD_REQUEST_EXPERIMENTER))
            }
            Self::Unknown => Some(Err(ErrorCode::BAD_REQUEST_TYPE)),
            Self::AlwaysMaster => Some(reply(Role::Master, GenerationId(0))),
            Self::Fixed if asked == Role::NoChange => {
                Some(reply(Role::Equal, GenerationId::UNDEFINED))
            }
            Self::Fixed => Some(Err(ErrorCode::ROLE_UNSUPPORTED)),
        }
    }
}
