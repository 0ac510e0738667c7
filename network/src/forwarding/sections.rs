//! Keeps the compiled sections of a pipeline until their inputs change, and has those of the services.

use crate::{Context, Directory, Routing};

use crate::pipeline::Layout;
use crate::pipeline::numbered::RuleSections;
use crate::pipeline::services::{self, Switch, addresses, anchors, chains, groups, moves};
use crate::policy::rules::digest;
use std::hash::Hash;
use std::sync::Arc;
use tables::Section;

/// Each section with a digest of its inputs. They are asked for in the order in which the switch gets them.
#[derive(Debug, Default)]
pub(super) struct Sections {
    all: Vec<(u64, Section)>,
    next: usize,
    /// Flows that were compiled for this plan.
    compiled: usize,
    /// The inputs of all addresses, and of all groups.
    sharded: [u64; 2],
    /// The numbered rules, and their inputs.
    rules: (u64, RuleSections),
    /// The place of the paths.
    paths: usize,
}

/// Sections that addresses, and groups, are spread over, so that a change compiles few of them.
const SHARDS: usize = 64;
/// Sections of every plan: one for probes, three for rules, five for forwarding, and seven more for services.
const COUNT: usize = 16 + 2 * SHARDS;

impl Sections {
    /// Adds the next section, compiled anew if its inputs have changed.
    pub(super) fn add(&mut self, inputs: impl Hash, compile: impl FnOnce() -> Section) {
        self.all.resize_with(COUNT, Default::default);
        let (inputs, section) = (digest(&inputs), &mut self.all[self.next]);
        if section.0 != inputs {
            *section = (inputs, compile());
            self.compiled += section.1.len();
        }
        self.next += 1;
    }

    /// Adds the section that [`Self::repair_paths`] replaces.
    pub(super) fn add_paths(&mut self, inputs: impl Hash, compile: impl FnOnce() -> Section) {
        self.paths = self.next;
        self.add(inputs, compile);
    }

    /// Replaces the paths of the last plan, here and at the switch; returns whether that changes a flow.
    pub(super) fn repair_paths(
        &mut self,
        inputs: impl Hash,
        paths: Section,
        installed: &mut tables::Pipeline,
    ) -> bool {
        self.all[self.paths] = (digest(&inputs), Arc::clone(&paths));
        installed.repair(self.paths, paths)
    }

    /// Returns the sections of a numbered list. `setup` is a digest of the layout and the policy.
    pub(super) fn rules(&mut self, setup: u64, at: Layout, cx: &Context<'_>) -> Arc<[Section]> {
        if std::mem::replace(&mut self.rules.0, setup) != setup {
            self.rules.1.compile(at, cx.setup, cx.dpid);
        }
        self.rules.1.all()
    }

    /// Adds the sections of the services. `setup` and `ports` are digests of the policy, and of the ports and links.
    pub(super) fn add_services(
        &mut self,
        switch: Switch<'_>,
        routing: &Routing,
        directory: Option<&Directory>,
        [setup, ports]: [u64; 2],
    ) {
        let entries = digest(&(setup, switch.entries.revision, switch.cut_off));
        // A class takes a new backend before that gets connections.
        for compile in [chains::compile, groups::copies, services::uplinks] {
            self.add((entries, ports), || compile(switch));
        }
        let before = std::mem::replace(&mut self.sharded, [entries, digest(&(entries, ports))]);
        if before[1] == self.sharded[1] {
            self.next += SHARDS;
        } else {
            let shared = groups::Shared::of(switch);
            let inputs = digest(&(setup, ports, &shared));
            for shard in shards(switch.entries.groups(), |it| it.1.address) {
                self.add((inputs, &shard), || groups::compile(switch, &shared, &shard));
            }
        }
        self.add((entries, ports), || moves::compile(switch, routing));
        if before[0] == entries {
            self.next += 1 + SHARDS;
        } else {
            let shared = addresses::Shared::of(switch, routing);
            self.add((switch.at, &shared), || shared.compile(switch));
            for shard in &shards(switch.entries.addresses(), |it| it.1.ip) {
                self.add((switch.at, shard, switch.cut_off), || addresses::compile(switch, shard));
            }
        }
        let directory = directory.filter(|_| anchors::are_needed(switch, routing));
        self.add((entries, ports, directory.map(Directory::revision)), || {
            directory.map(|it| anchors::compile(switch, routing, it)).unwrap_or_default()
        });
        self.add((entries, ports), || services::entrance(switch));
    }

    /// Returns all sections, of which those that were not added are empty, and how many flows were compiled.
    pub(super) fn finish(&mut self) -> (Vec<Section>, usize) {
        if self.next < COUNT {
            self.all[self.next..].fill_with(Default::default);
            self.sharded = [0; 2];
        }
        self.next = 0;
        (
            self.all.iter().map(|(_, it)| Arc::clone(it)).collect(),
            std::mem::take(&mut self.compiled),
        )
    }
}

/// Spreads items over the shards by their keys.
fn shards<T, K: Hash>(items: impl Iterator<Item = T>, key: impl Fn(&T) -> K) -> [Vec<T>; SHARDS] {
    let mut shards = [const { Vec::new() }; SHARDS];
    items.for_each(|it| shards[digest(&key(&it)) as usize % SHARDS].push(it));
    shards
}
