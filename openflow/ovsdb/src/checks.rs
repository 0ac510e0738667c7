//! The settings of a bridge that void a guarantee.

use crate::cluster::{Cluster, by_address};
use crate::database::{Bridge, Database, Remote};

/// Something that needs attention.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Finding {
    /// What is wrong: a sentence without its subject, the bridge.
    pub what: String,
    /// What to do at the switch.
    pub next: String,
}

/// Returns what is wrong with a bridge, unless other controllers control it.
pub fn check(database: &Database, bridge: &Bridge, cluster: &Cluster) -> Vec<Finding> {
    let nodes = by_address(&cluster.controllers);
    let all = Vec::from_iter(database.remotes(&bridge.controllers));
    let dialled = all.iter().copied().filter(|(_, remote)| remote.address().is_some());
    let (ours, others): (Vec<_>, Vec<_>) = dialled
        .partition(|(_, remote)| remote.address().is_some_and(|to| nodes.contains_key(&*to)));
    let sessions = bridge.dpid.and_then(|dpid| cluster.switches.get(&dpid));
    let has_session = sessions.is_some_and(|sessions| !sessions.connected.is_empty());
    // Open vSwitch notes a new connection some seconds later.
    let is_connected = has_session || all.iter().any(|(_, remote)| remote.is_connected);
    if is_connected && ours.is_empty() && !has_session {
        return Vec::new();
    }

    let name = word(&bridge.name);
    let mut findings = Vec::new();
    let mut found = |what: &str, next| findings.push(Finding { what: what.to_owned(), next });
    let wanted = Vec::from_iter(nodes.keys().map(|address| cluster.target(address))).join(" ");
    let name_all = format!("ovs-vsctl set-controller {name} {wanted}");
    if all.is_empty() {
        found("has no controller", name_all);
    } else if !is_connected {
        let targets = all.iter().take(NAMED_ROWS).map(|(_, remote)| remote.target.as_str());
        let targets = Vec::from_iter(targets).join(", ");
        found(
            &format!("is connected to no controller: none answers at {targets}"),
            format!(
                "see the reason: ovs-vsctl --columns=target,status list Controller; without the kernel module, a bridge needs datapath_type=netdev; to name all nodes: {name_all}"
            ),
        );
    }
    if !bridge.is_secure {
        found(
            "has fail mode standalone: without a controller it forwards by itself, in loops too",
            format!("ovs-vsctl set-fail-mode {name} secure"),
        );
    }
    // A bridge that names no node reaches them by other addresses, such as those of proxies.
    let ours = if ours.is_empty() { others } else { ours };
    if is_short(bridge.queue_size) && ours.iter().any(|(_, remote)| remote.queue_size.is_none()) {
        found(
            "has a controller-queue-size below 100: it drops packet-ins in short bursts",
            format!("ovs-vsctl remove Bridge {name} other_config controller-queue-size"),
        );
    }
    for Harmful { column, applies, what } in HARMFUL {
        let rows = ours.iter().filter(|(_, remote)| applies(remote)).take(NAMED_ROWS);
        let clear = rows.map(|(uuid, _)| format!("clear Controller {} {column}", word(uuid)));
        let commands = Vec::from_iter(clear).join(" -- ");
        if !commands.is_empty() {
            found(what, format!("ovs-vsctl {commands}"));
        }
    }
    findings
}

/// A harmful value in a column of the table `Controller`.
struct Harmful {
    column: &'static str,
    applies: fn(&Remote) -> bool,
    what: &'static str,
}

const HARMFUL: [Harmful; 4] = [
    Harmful {
        column: "controller_rate_limit",
        applies: |remote| remote.rate_limit.is_some(),
        what: "has a controller_rate_limit: nodes get different packet-ins, so moves and failovers are not exact",
    },
    Harmful {
        column: "controller_queue_size",
        applies: |remote| is_short(remote.queue_size),
        what: "has a controller_queue_size below 100: it drops packet-ins in short bursts",
    },
    Harmful {
        column: "enable_async_messages",
        applies: |remote| !remote.has_async_messages,
        what: "has enable_async_messages=false: a node can miss packet-ins and changes of ports",
    },
    Harmful {
        column: "type",
        applies: |remote| remote.is_service,
        what: "has a node as a controller of type service: that node can miss packet-ins and changes of ports",
    },
];

fn is_short(queue_size: Option<u64>) -> bool {
    queue_size.is_some_and(|size| size < DEFAULT_QUEUE_SIZE)
}

/// Returns a switch's text as one word of a command that a user may paste.
fn word(text: &str) -> &str {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if text.len() <= MAX_WORD_BYTES && text.bytes().all(is_plain) { text } else { "NAME" }
}

const DEFAULT_QUEUE_SIZE: u64 = 100;
/// Rows that one finding names.
const NAMED_ROWS: usize = 128;
const MAX_WORD_BYTES: usize = 64;
