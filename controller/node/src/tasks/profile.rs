//! Tells the log this node's settings that must be the same at all, and keeps the node from switches while it lacks a guard.

use baton_config::Config;
use baton_log::Log;
use baton_registry::Registry;
use seat::apps::chain::Presence;
use state::{Op, Profile};
use std::collections::BTreeMap;

/// Returns the profile of a configuration. Only its applications know whether they are guards.
pub(crate) fn of(config: &Config) -> Profile {
    let tables = &config.flow_tables;
    // A list of thousands of switches would not fit into an entry of the log.
    let add = |sum: u64, (dpid, table): (&openflow::Dpid, &u8)| {
        (sum ^ dpid.0).wrapping_mul(0x0100_0000_01b3).wrapping_add((*table).into())
    };
    let digest = tables.single.iter().fold(0, add);
    let others = [
        ("openflow.table", tables.default != 0, tables.default.to_string()),
        (
            "openflow.tables",
            !tables.single.is_empty(),
            format!("a list with the digest {digest:x}"),
        ),
        (
            "openflow.link_timeout_ms",
            config.link_timeout != network::LINK_TIMEOUT,
            config.link_timeout.as_millis().to_string(),
        ),
        (
            "guest.packet_ins",
            !config.guest.hears_all,
            if config.guest.gets_copies { "standby" } else { "owner" }.to_owned(),
        ),
        ("guest.rest_unstored", config.guest.is_one, format!("{:?}", config.unstored_calls)),
    ];
    let others = others.into_iter().filter(|(_, is_set, _)| *is_set);
    Profile {
        chain: config.apps.chain.iter().map(|app| app.name.clone()).collect(),
        guards: Default::default(),
        has_one_guest: config.guest.address.map(|_| config.guest.is_one),
        others: BTreeMap::from_iter(others.map(|(key, _, value)| (key.to_owned(), value))),
    }
}

/// Does both; to be called before the node reports its sessions.
pub(super) async fn follow(configured: &Profile, log: &Log, registry: &Registry) {
    let mut profile = configured.clone();
    let known = log.consensus.read(|state| state.profile(log.id));
    for slot in registry.apps.slots.iter().filter(|slot| configured.chain.contains(&slot.name)) {
        let link = slot.link.lock();
        let is_up = matches!(link.presence, Presence::Up { .. });
        if if is_up { link.options.guards } else { known.guards.contains(&slot.name) } {
            profile.guards.insert(slot.name.clone());
        }
    }
    let (lacks_guard, is_due) = log.consensus.read(|state| {
        let is_due = !state.knows_profile(log.id, &profile);
        (state.missing_guard(log.id, &profile.chain).is_some(), is_due)
    });
    registry.set_lacks_guard(lacks_guard);
    if is_due && log.lease.is_valid() {
        // The next round repeats it after a failure.
        let _ = log.propose(Op::Profile(log.id, profile)).await;
    }
}
