//! A copy of the rows and columns that concern Baton (`ovs-vswitchd.conf.db(5)`).

use crate::error::Error;
use crate::value::{entry, optional, text, uuids};
use openflow::Dpid;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The bridges, controllers and managers of one Open vSwitch, by UUID.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Database {
    /// The managers of the one row of the table `Open_vSwitch`.
    pub(crate) roots: BTreeMap<String, Vec<String>>,
    pub(crate) bridges: BTreeMap<String, Bridge>,
    remotes: BTreeMap<String, Remote>,
    bytes: usize,
}

/// A row of the table `Bridge`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Bridge {
    /// Its name.
    pub name: String,
    /// Its datapath id, once it runs.
    pub dpid: Option<Dpid>,
    pub(crate) is_secure: bool,
    pub(crate) queue_size: Option<u64>,
    pub(crate) controllers: Vec<String>,
}

/// A row of the table `Controller` or `Manager`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Remote {
    pub(crate) target: String,
    default_port: u16,
    /// The value of [`MARK`] in `external_ids`.
    pub(crate) mark: String,
    pub(crate) is_connected: bool,
    pub(crate) is_out_of_band: bool,
    pub(crate) is_service: bool,
    pub(crate) has_async_messages: bool,
    pub(crate) inactivity_probe: Option<u64>,
    pub(crate) max_backoff: Option<u64>,
    pub(crate) queue_size: Option<u64>,
    pub(crate) rate_limit: Option<u64>,
    pub(crate) dscp: Option<u8>,
}

impl Database {
    /// Returns the `<monitor-requests>` for all that is read here.
    pub(crate) fn monitor_requests() -> Value {
        let columns = |names: &str| json!({ "columns": Vec::from_iter(names.split(' ')) });
        let remote =
            "target external_ids other_config connection_mode inactivity_probe max_backoff";
        let controller =
            "is_connected type enable_async_messages controller_queue_size controller_rate_limit";
        json!({
            "Open_vSwitch": columns("manager_options"),
            "Bridge": columns("name datapath_id fail_mode other_config controller"),
            "Controller": columns(&format!("{remote} {controller}")),
            "Manager": columns(remote),
        })
    }

    /// Applies `<table-updates>` (RFC 7047 §4.1.6).
    pub(crate) fn update(&mut self, tables: &Value) -> Result<(), Error> {
        for (table, rows) in tables.as_object().into_iter().flatten() {
            for (uuid, change) in rows.as_object().into_iter().flatten() {
                self.set(table, uuid, change.get("new"));
                if self.bytes > MAX_BYTES {
                    return Err(Error::LargeDatabase(MAX_BYTES));
                }
            }
        }
        Ok(())
    }

    /// Replaces a row by an object of columns, or deletes it.
    pub fn set(&mut self, table: &str, uuid: &str, row: Option<&Value>) {
        let remote = |port| row.map(|row| Remote::read(row, port));
        let (old, new) = match table {
            "Open_vSwitch" => {
                replace(&mut self.roots, uuid, row.map(|row| uuids(&row["manager_options"])))
            }
            "Bridge" => replace(&mut self.bridges, uuid, row.map(Bridge::read)),
            "Controller" => replace(&mut self.remotes, uuid, remote(6653)),
            "Manager" => replace(&mut self.remotes, uuid, remote(6640)),
            _ => return,
        };
        self.bytes = self.bytes + new - old;
    }

    /// Returns every bridge.
    pub fn bridges(&self) -> impl Iterator<Item = &Bridge> {
        self.bridges.values()
    }

    pub(crate) fn remotes<'a>(
        &'a self,
        uuids: &'a [String],
    ) -> impl Iterator<Item = (&'a str, &'a Remote)> {
        uuids.iter().filter_map(|uuid| Some((uuid.as_str(), self.remotes.get(uuid)?)))
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Bridge {
    fn read(row: &Value) -> Self {
        Self {
            name: text(&row["name"]),
            dpid: text(&row["datapath_id"]).parse().ok(),
            is_secure: optional(&row["fail_mode"]) == "secure",
            queue_size: text(entry(&row["other_config"], "controller-queue-size")).parse().ok(),
            controllers: uuids(&row["controller"]),
        }
    }
}

impl Remote {
    fn read(row: &Value, default_port: u16) -> Self {
        let column = |name| optional(&row[name]);
        Self {
            target: text(&row["target"]),
            default_port,
            mark: text(entry(&row["external_ids"], MARK)),
            is_connected: column("is_connected") == true,
            is_out_of_band: column("connection_mode") == "out-of-band",
            is_service: column("type") == "service",
            has_async_messages: column("enable_async_messages") != false,
            inactivity_probe: column("inactivity_probe").as_u64(),
            max_backoff: column("max_backoff").as_u64(),
            queue_size: column("controller_queue_size").as_u64(),
            rate_limit: column("controller_rate_limit").as_u64(),
            dscp: text(entry(&row["other_config"], "dscp")).parse().ok(),
        }
    }

    /// Returns the `HOST:PORT` that the switch dials, or `None` for a listener or a Unix socket.
    pub(crate) fn address(&self) -> Option<String> {
        let ("tcp" | "ssl", address) = self.target.split_once(':')? else { return None };
        let has_port = address.contains(':') && !address.ends_with(']');
        Some(if has_port { address.to_owned() } else { format!("{address}:{}", self.default_port) })
    }
}

/// Replaces or deletes a row, and returns its bytes before and after.
fn replace<R: Row>(table: &mut BTreeMap<String, R>, uuid: &str, row: Option<R>) -> (usize, usize) {
    let bytes = |row: &R| size_of::<(String, R)>() + uuid.len() + row.heap_bytes();
    let sizes = (table.remove(uuid).as_ref().map_or(0, bytes), row.as_ref().map_or(0, bytes));
    table.extend(row.map(|row| (uuid.to_owned(), row)));
    sizes
}

trait Row {
    fn heap_bytes(&self) -> usize;
}

impl Row for Vec<String> {
    fn heap_bytes(&self) -> usize {
        self.iter().map(|uuid| size_of::<String>() + uuid.len()).sum()
    }
}

impl Row for Bridge {
    fn heap_bytes(&self) -> usize {
        self.name.len() + self.controllers.heap_bytes()
    }
}

impl Row for Remote {
    fn heap_bytes(&self) -> usize {
        self.target.len() + self.mark.len()
    }
}

/// The key in `external_ids` by which a cluster recognises its rows after their nodes have gone.
pub(crate) const MARK: &str = "baton";
const MAX_BYTES: usize = 4 << 20;
