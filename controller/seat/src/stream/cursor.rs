//! The cursor: a flow that no packet reaches, whose cookie is the position of the last bundle.
//!
//! ```text
//! | 0xba03 | name 24 | count 24 |
//! ```

use migration::delivery::{Name, Position};
use network::declared::cookie::{CURSOR, MASK};
use openflow::{
    FlowMod, FlowStatsRequest, Match, Message, MultipartRequest, MultipartRequestBody, PortNo,
    TableId, key,
};

/// The ethertype of checkpoints, which never pass the tables.
const ETHERTYPE: u16 = 0x88b5;

/// Returns the command that sets the cursor.
pub(crate) fn write(position: Position, table: TableId) -> Message {
    let fields = Match::any().with(key::IN_PORT, PortNo::CONTROLLER).with(key::ETH_TYPE, ETHERTYPE);
    let (after, count) = (u32::from(position.after), position.count & Name::MASK);
    let cookie = CURSOR | u64::from(after) << 24 | u64::from(count);
    Message::FlowMod(FlowMod::add().with_table(table).with_match(fields).with_cookie(cookie))
}

/// Returns the command that deletes it.
pub(crate) fn delete() -> Message {
    Message::FlowMod(FlowMod::delete().with_cookie_filter(CURSOR, MASK))
}

/// Returns the request that reads it.
pub(crate) fn request() -> Message {
    let request = FlowStatsRequest { cookie: CURSOR, cookie_mask: MASK, ..FlowStatsRequest::all() };
    Message::MultipartRequest(MultipartRequest::new(MultipartRequestBody::Flow(request)))
}

/// Returns the position in a cursor's cookie, which has no digest.
pub fn read(cookie: u64) -> Option<Position> {
    let count = cookie as u32 & Name::MASK;
    (cookie & MASK == CURSOR)
        .then(|| Position { count, ..Position::at(((cookie >> 24) as u32).into()) })
}
