//! Under random events the switch ends with the declared and the foreign flows, and never lacks a flow that stays declared.

use super::*;
use crate::Kind;
use openflow::{Instructions, Match};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use vswitch::Flow;

/// What can happen.
#[derive(Clone, Debug)]
enum Act {
    /// A name is declared anew, or no more.
    Declare(u8, Option<FlowSpec>),
    /// A group is declared anew, or no more.
    DeclareGroup(u8, Option<u8>),
    /// A foreign controller adds a flow, possibly in a declared flow's place.
    AddForeign(u8),
    /// A foreign controller modifies all flows.
    ModifyAll(u8),
    DeleteAll,
    Restart,
    /// Another node owns the switch, and what was in flight is lost.
    ChangeOwner,
    Fill(bool),
    /// So many messages arrive.
    Exchange(u8),
    /// So many tenths of a second pass.
    Pass(u8),
}

/// A flow that is declared.
#[derive(Clone, Debug)]
struct FlowSpec {
    place: u8,
    does: Effect,
}

#[derive(Clone, Debug)]
enum Effect {
    Output(u8),
    Group(u8),
    /// Something that the switch refuses.
    Impossible,
}

/// The reconciler, the switch, and what the log would say.
struct World {
    lab: Lab,
    flows: BTreeMap<u8, FlowSpec>,
    groups: BTreeMap<u8, Declared<GroupMod>>,
}

/// A flow: cookie, priority, match, and what it does.
type Reported = (u64, u16, Match, Instructions);

const FOREIGN: u64 = 7;

fn steps() -> impl Strategy<Value = Vec<Act>> {
    let effect = prop_oneof![
        4 => (1..5_u8).prop_map(Effect::Output),
        2 => (1..4_u8).prop_map(Effect::Group),
        1 => Just(Effect::Impossible),
    ];
    let spec = (0..6_u8, effect).prop_map(|(place, does)| FlowSpec { place, does });
    let step = prop_oneof![
        8 => (0..6_u8, proptest::option::weighted(0.8, spec)).prop_map(|(n, spec)| Act::Declare(n, spec)),
        4 => (1..4_u8, proptest::option::weighted(0.7, 1..5_u8)).prop_map(|(n, out)| Act::DeclareGroup(n, out)),
        2 => (0..6_u8).prop_map(Act::AddForeign),
        1 => (1..5_u8).prop_map(Act::ModifyAll),
        1 => Just(Act::DeleteAll),
        1 => Just(Act::Restart),
        2 => Just(Act::ChangeOwner),
        1 => any::<bool>().prop_map(Act::Fill),
        8 => (0..12_u8).prop_map(Act::Exchange),
        4 => (0..200_u8).prop_map(Act::Pass),
    ];
    proptest::collection::vec(step, 0..40)
}

fn fields(place: u8) -> FlowMod {
    drops(1 + u32::from(place % 3)).with_priority(5 + u16::from(place / 3))
}

impl FlowSpec {
    fn flow(&self) -> FlowMod {
        let flow = fields(self.place);
        match self.does {
            Effect::Output(port) => flow.with_actions([Action::output(PortNo(port.into()))]),
            Effect::Group(number) => flow.with_actions([Action::Group(GroupId(number.into()))]),
            Effect::Impossible => flow.with_actions([Action::PopVlan]),
        }
    }
}

impl World {
    fn new() -> Self {
        Self { lab: Lab::new(), flows: BTreeMap::new(), groups: BTreeMap::new() }
    }

    fn declare(&mut self) {
        let flows = self.flows.iter().map(|(name, spec)| flow(&name.to_string(), spec.flow()));
        let revision = self.lab.target.revision;
        let old = std::mem::take(&mut self.lab.target);
        // The log lists each content that a retired group may have.
        let retired = self.groups.values().filter(|group| group.claim == Claim::Retired);
        let earlier = retired.flat_map(|last| {
            (2..5).map(|port| Declared {
                spec: group(last.spec.group_id.0, Action::output(PortNo(port))).into(),
                ..last.clone()
            })
        });
        let mut target =
            Target::new(revision, flows, self.groups.values().cloned().chain(earlier), []);
        // What did not change is shared, as in the log.
        let mut shared = old.flows.clone();
        for flow in old.flows.iter().filter(|flow| target.flows.named(&flow.name) != Some(flow)) {
            shared.remove(flow);
        }
        for flow in target.flows.iter().filter(|flow| old.flows.named(&flow.name) != Some(flow)) {
            shared.insert(flow.clone());
        }
        target.flows = shared;
        self.lab.target = target;
        self.lab.declare();
    }

    /// Does what the log does: it remembers which groups are there, and lists those that are to go until they have gone.
    fn follow_states(&mut self) {
        let mut has_changed = false;
        for status in self.lab.reconciler.states() {
            let alone = self.lab.reconciler.flow_states(&status.name);
            assert!(status.kind != Kind::Flow || alone.contains(&status), "{status:?}: {alone:?}");
            let number = status.name.strip_prefix('g').and_then(|number| number.parse::<u8>().ok());
            let Some(number) = number else { continue };
            let Some(group) = self.groups.get_mut(&number) else { continue };
            match status.state {
                State::Installed | State::Rewritten if group.claim == Claim::Vacant => {
                    (group.claim, has_changed) = (Claim::Held, true);
                }
                State::Removed => {
                    self.groups.remove(&number);
                    has_changed = true;
                }
                _ => {}
            }
        }
        if has_changed {
            self.declare();
        }
    }

    fn take(&mut self, step: &Act) {
        match step {
            Act::Declare(name, spec) => {
                match spec {
                    Some(spec) => drop(self.flows.insert(*name, spec.clone())),
                    None => drop(self.flows.remove(name)),
                }
                self.declare();
            }
            Act::DeclareGroup(number, out) => {
                // There are no foreign groups here, so each may be claimed.
                let port = PortNo(out.unwrap_or(1).into());
                let group = group((*number).into(), Action::output(port));
                let claim = if out.is_some() { Claim::Held } else { Claim::Retired };
                let group = Declared::new(&format!("g{number}"), group).with_claim(claim);
                self.groups.insert(*number, group);
                self.declare();
            }
            Act::AddForeign(place) => {
                // A place can be taken while a flow for it is on its way: OpenFlow has no means against that.
                (0..5).for_each(|_| self.pass(0));
                let flow = fields(*place).with_cookie(FOREIGN);
                self.lab.send_foreign([Message::FlowMod(flow)]);
            }
            Act::ModifyAll(port) => {
                let actions = [Action::output(PortNo((*port).into()))];
                self.lab.send_foreign([Message::FlowMod(FlowMod::modify().with_actions(actions))]);
            }
            Act::DeleteAll => self.lab.delete_flows(),
            Act::Restart => self.lab.restart_switch(),
            Act::ChangeOwner => self.lab.change_owner(),
            Act::Fill(is_full) => self.lab.fill_tables(*is_full),
            Act::Exchange(messages) => {
                let mut arrives = || self.exchange();
                (0..*messages).all(|_| arrives());
            }
            Act::Pass(tenths) => (0..*tenths).for_each(|_| self.pass(100)),
        }
    }

    fn pass(&mut self, ms: u64) {
        self.lab.tick();
        while self.exchange() {}
        self.follow_states();
        self.lab.now += Duration::from_millis(ms);
    }

    /// Delivers one message, and checks its effect on the flows.
    fn exchange(&mut self) -> bool {
        let before = self.lab.switch.flows().to_vec();
        let was_there = self.lab.exchange();
        let after = self.lab.switch.flows();
        if before == after {
            return was_there;
        }
        let foreign = |flows: &[Flow]| -> Vec<Flow> {
            flows.iter().filter(|flow| flow.cookie == FOREIGN).cloned().collect()
        };
        assert_eq!(foreign(&before), foreign(after), "somebody else's flow was touched");
        for (cookie, flow) in self.wanted() {
            let is_it = |it: &&Flow| {
                (it.cookie, place(it)) == (cookie, (flow.priority, &flow.fields))
                    && it.instructions == flow.instructions
            };
            let had = before.iter().any(|flow| is_it(&flow));
            assert!(!had || after.iter().any(|flow| is_it(&flow)), "{flow:?} was there, and went");
            let is_taken = |it: &Flow| place(it) == (flow.priority, &flow.fields);
            assert!(!before.iter().any(is_taken) || after.iter().any(is_taken), "a gap: {flow:?}");
        }
        was_there
    }

    /// Returns the flows that are to be at the switch, by their cookies: of two in one place the first.
    fn wanted(&self) -> Vec<(u64, FlowMod)> {
        let names: Vec<String> = self.flows.keys().map(u8::to_string).collect();
        let cookies = cookie::of_names(names.iter().map(|name| &**name));
        let mut places = BTreeSet::new();
        let flows = cookies.into_iter().zip(self.flows.values());
        flows
            .filter(|(_, spec)| places.insert(spec.place))
            .map(|(c, spec)| (c, spec.flow()))
            .collect()
    }

    /// Returns the flows that can be at the switch: their groups are there, and nobody else is in their place.
    fn possible(&self) -> BTreeSet<Reported> {
        let groups = self.lab.switch.groups();
        let has_group = |number: u8| groups.iter().any(|it| it.group_id == GroupId(number.into()));
        let is_possible = |flow: &FlowMod| {
            let spec = self.flows.values().find(|spec| spec.flow() == *flow).unwrap();
            let foreign = self.lab.switch.flows().iter().filter(|flow| flow.cookie == FOREIGN);
            let is_free = foreign.map(place).all(|it| it != (flow.priority, &flow.fields));
            is_free
                && match spec.does {
                    Effect::Output(_) => true,
                    Effect::Group(number) => has_group(number),
                    Effect::Impossible => false,
                }
        };
        let flows = self.wanted().into_iter().filter(|(_, flow)| is_possible(flow));
        flows
            .map(|(cookie, flow)| (cookie, flow.priority, flow.fields, flow.instructions))
            .collect()
    }
}

fn place(flow: &Flow) -> (u16, &Match) {
    (flow.priority, &flow.fields)
}

proptest! {
    #[test]
    fn in_the_end_the_switch_has_what_is_declared(steps in steps()) {
        let mut world = World::new();
        for step in &steps {
            world.take(step);
        }
        world.take(&Act::Fill(false));
        (0..400).for_each(|_| world.pass(1_000));
        let possible = world.possible();
        let there: BTreeSet<_> = world.lab.switch.flows().iter()
            .filter(|flow| flow.cookie != FOREIGN)
            .map(|flow| (flow.cookie, flow.priority, flow.fields.clone(), flow.instructions.clone()))
            .collect();
        prop_assert!(possible.is_subset(&there), "missing: {:?}\nthere: {:?}", possible, there);
        // An old flow stays while its successor, by name or by place, is refused.
        let awaited = world.wanted().into_iter().filter(|(cookie, _)| possible.iter().all(|it| it.0 != *cookie));
        let awaited: Vec<_> = awaited.collect();
        let is_right = |it: &&Reported| {
            let is_awaited = |(cookie, flow): &(u64, FlowMod)| {
                *cookie == it.0 || (flow.priority, &flow.fields) == (it.1, &it.2)
            };
            possible.contains(*it) || awaited.iter().any(is_awaited)
        };
        prop_assert_eq!(there.iter().filter(is_right).count(), there.len(), "too many: {:?}", there);
        for (number, group) in &world.groups {
            let id = GroupId((*number).into());
            let is_there = world.lab.switch.groups().iter().any(|group| group.group_id == id);
            let user = drops(1).with_actions([Action::Group(id)]).instructions;
            let is_used = world.lab.switch.flows().iter().any(|flow| flow.instructions == user)
                || world.wanted().iter().any(|(_, flow)| flow.instructions == user);
            prop_assert_eq!(is_there, group.claim == Claim::Held || is_used, "group {}", number);
        }
        // Afterwards only refused objects cause writes.
        let is_quiet = possible.len() == world.flows.len();
        world.lab.sent.clear();
        (0..100).for_each(|_| world.pass(1_000));
        prop_assert!(!is_quiet || world.lab.changes_and_queries().0 == 0);
    }
}
