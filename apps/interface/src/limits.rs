//! The limits of an application, and the checks that keep them.

use crate::protocol::{Command, Reply};
use crate::{Change, State};
use openflow::{FlowMod, FlowModCommand, TableId};

/// Bytes of an application's name.
pub const MAX_NAME: usize = 64;
/// Bytes of a key.
pub const MAX_KEY: usize = 256;
/// Bytes of the keys and values that one event changes. In a conversion, only the durable keys count.
pub const MAX_CHANGES: usize = 256 << 10;
/// Bytes of the keys and values of one application at one switch.
pub const MAX_STATE: usize = 16 << 20;
/// Commands of one event.
pub const MAX_COMMANDS: usize = 1_000;
/// Bytes of a value of the cluster's state.
pub const MAX_CLUSTER_VALUE: usize = 16 << 10;
/// Bytes of an application's section of the `apply` file, as JSON.
pub const MAX_SECTION: usize = 1 << 20;
/// Bytes of the cluster's state of all applications.
pub const MAX_CLUSTER_STATE: usize = 4 << 20;
/// Bytes of the durable state of all applications at all switches.
pub const MAX_DURABLE: usize = 32 << 20;
/// Bytes of the argument of background work, and of a response.
pub const MAX_JSON: usize = 512 << 10;
/// The shortest interval of a timer that repeats.
pub const MIN_INTERVAL_MS: u64 = 10;
/// The highest number of a group. Baton's own lie above it.
pub const MAX_GROUP: u32 = tables::layout::groups::ADDRESSES.first - 1;
/// The highest number of a meter. Baton's own lie above it.
pub const MAX_METER: u32 = tables::layout::meters::OVERLOAD.0 - 1;
/// The highest priority of a flow. Access rules lie above it.
pub const MAX_PRIORITY: u16 = tables::layout::priorities::RULES.first - 1;
/// The highest table of a flow. Baton's pipeline lies above it.
pub const MAX_TABLE: u8 = tables::layout::tables::MULTICAST.last;

/// A limit that an event would exceed.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Exceeded {
    /// See [`MAX_KEY`].
    #[error("a key has {0} bytes, and may have 1 to {MAX_KEY}")]
    Key(usize),
    /// See [`MAX_CHANGES`].
    #[error(
        "the event changes {0} bytes of state, and may change {MAX_CHANGES}; spread them over several events"
    )]
    Changes(usize),
    /// See [`MAX_STATE`].
    #[error(
        "the state of the switch would have {0} bytes, and may have {MAX_STATE}; delete old keys"
    )]
    State(usize),
    /// See [`MAX_COMMANDS`].
    #[error(
        "the event has {0} commands, and may have {MAX_COMMANDS}; spread them over several events"
    )]
    Commands(usize),
    /// See [`MAX_CLUSTER_VALUE`].
    #[error("a value of the cluster's state has {0} bytes, and may have {MAX_CLUSTER_VALUE}")]
    ClusterValue(usize),
    /// See [`MAX_SECTION`].
    #[error("the section has {0} bytes as JSON, and may have {MAX_SECTION}")]
    Section(usize),
    /// See [`MAX_PRIORITY`].
    #[error("a flow has priority {0}, and may have {MAX_PRIORITY}: access rules come first")]
    Priority(u16),
    /// See [`MAX_TABLE`].
    #[error("a flow is in table {0}, and the last for applications is {MAX_TABLE}")]
    Table(u8),
    /// See [`MAX_JSON`].
    #[error("an argument or a response has {0} bytes, and may have {MAX_JSON}")]
    Json(usize),
    /// See [`MIN_INTERVAL_MS`].
    #[error("a timer repeats every {0} ms, and the shortest interval is {MIN_INTERVAL_MS} ms")]
    Interval(u64),
    /// See [`MAX_GROUP`].
    #[error("a group has number {0}, and the last for applications is {MAX_GROUP}")]
    Group(usize),
    /// See [`MAX_METER`].
    #[error("a meter has number {0}, and the last for applications is {MAX_METER}")]
    Meter(usize),
}

/// Returns whether an application may have this name: letters, digits, `-` and `_`.
pub fn is_name(name: &str) -> bool {
    (1..=MAX_NAME).contains(&name.len())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it))
}

/// Checks a reply to an event that found this state.
pub fn check(reply: &Reply, state: &State) -> Result<(), Exceeded> {
    check_conversion(reply, state, &[String::new()])
}

/// The same for the event that converts the state. It may change every key that does not begin with one of `durable`.
pub fn check_conversion(reply: &Reply, state: &State, durable: &[String]) -> Result<(), Exceeded> {
    within(reply.commands.len(), MAX_COMMANDS, Exceeded::Commands)?;
    reply.commands.iter().try_for_each(check_command)?;
    reply.changes.iter().try_for_each(|change| check_key(&change.key))?;
    let is_durable = |change: &&Change| durable.iter().any(|it| change.key.starts_with(it));
    within(
        reply.changes.iter().filter(is_durable).map(Change::bytes).sum(),
        MAX_CHANGES,
        Exceeded::Changes,
    )?;
    within(state.bytes_after(&reply.changes), MAX_STATE, Exceeded::State)
}

fn check_command(command: &Command) -> Result<(), Exceeded> {
    match command {
        Command::Flow(flow) | Command::Declare { flow: Some(flow), .. } => check_flow(flow),
        Command::Set { key, value, .. } => check_cluster_item(key, value.as_deref()),
        Command::Group(group) => {
            within(group.group_id.0 as usize, MAX_GROUP as usize, Exceeded::Group)
        }
        Command::Meter(meter) => {
            within(meter.meter_id.0 as usize, MAX_METER as usize, Exceeded::Meter)
        }
        Command::At(_, command) => check_command(command),
        Command::Timer { after_ms: Some(ms @ ..MIN_INTERVAL_MS), repeats: true, .. } => {
            Err(Exceeded::Interval(*ms))
        }
        Command::Timer { name, .. } | Command::Ask(name, _) => check_key(name),
        Command::Work { name, json } => {
            check_key(name).and(within(json.len(), MAX_JSON, Exceeded::Json))
        }
        Command::Respond { json, .. } => within(json.len(), MAX_JSON, Exceeded::Json),
        Command::TickSoon
        | Command::Port(_)
        | Command::Move { .. }
        | Command::Send { .. }
        | Command::Forward(_)
        | Command::Declare { flow: None, .. } => Ok(()),
    }
}

/// Checks a key and a value of the cluster's state.
pub fn check_cluster_item(key: &str, value: Option<&str>) -> Result<(), Exceeded> {
    check_key(key)?;
    within(value.map_or(0, str::len), MAX_CLUSTER_VALUE, Exceeded::ClusterValue)
}

/// As [`check_cluster_item`], for a write of an operator, who may also set the section.
pub fn check_stored_item(key: &str, value: Option<&str>) -> Result<(), Exceeded> {
    if key != crate::SECTION {
        return check_cluster_item(key, value);
    }
    within(value.map_or(0, str::len), MAX_SECTION, Exceeded::Section)
}

fn check_key(key: &str) -> Result<(), Exceeded> {
    if (1..=MAX_KEY).contains(&key.len()) { Ok(()) } else { Err(Exceeded::Key(key.len())) }
}

pub(crate) fn check_flow(flow: &FlowMod) -> Result<(), Exceeded> {
    match flow.table_id {
        TableId(table) if table > MAX_TABLE && flow.table_id != TableId::ALL => {
            Err(Exceeded::Table(table))
        }
        _ if flow.command == FlowModCommand::Add && flow.priority > MAX_PRIORITY => {
            Err(Exceeded::Priority(flow.priority))
        }
        _ => Ok(()),
    }
}

fn within(found: usize, most: usize, exceeded: fn(usize) -> Exceeded) -> Result<(), Exceeded> {
    if found <= most { Ok(()) } else { Err(exceeded(found)) }
}
