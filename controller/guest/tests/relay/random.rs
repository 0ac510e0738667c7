//! Random histories, judged by a second switch that gets the guest's writes directly.

use super::*;
use openflow::{Action, FlowModCommand, Match, PortNo, TableId, key};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

#[derive(Clone, Debug)]
enum Event {
    Write(Box<FlowMod>),
    Turn(Writer),
    LapseAfter(usize),
    Pass(u64),
}

fn change() -> impl Strategy<Value = FlowMod> {
    use FlowModCommand::{Add, Delete, DeleteStrict, Modify, ModifyStrict};
    let command = select(vec![Add, Add, Add, Modify, ModifyStrict, Delete, DeleteStrict]);
    (command, 0..2_u8, 1..3_u16, 0..3_u32, 1..3_u32, 0..2_u64, 0..2_u64).prop_map(
        |(command, table, priority, from, to, cookie, cookie_mask)| {
            let fields = if from == 0 {
                Match::any()
            } else {
                Match::any().with(key::IN_PORT, PortNo(from))
            };
            let flow = FlowMod::add()
                .with_table(TableId(table))
                .with_actions([Action::output(PortNo(to))]);
            FlowMod { command, priority, fields, cookie, cookie_mask, ..flow }
        },
    )
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        6 => change().prop_map(|change| Event::Write(Box::new(change))),
        3 => select(vec![Writer::Ours, Writer::Undecided, Writer::Vacant]).prop_map(Event::Turn),
        1 => (0..3_usize).prop_map(Event::LapseAfter),
        1 => (1..5_u64).prop_map(Event::Pass),
    ]
}

fn table(switch: &Switch) -> Vec<String> {
    let text = |it: &vswitch::Flow| {
        format!("{:?}", (it.table_id, it.priority, &it.fields, it.cookie, &it.instructions))
    };
    let mut flows: Vec<_> = switch.flows().iter().map(text).collect();
    flows.sort();
    flows
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 10_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "test-all: slow"]
    fn the_switch_ends_up_as_if_a_lone_guest_had_never_lost_it(
        events in vec(event(), 0..40),
        claims: bool,
    ) {
        let (mut rig, mut direct) = (Rig::new(Writer::Vacant), Rig::new(Writer::Vacant));
        rig.declare(flow(9));
        if claims {
            rig.write(FlowMod::delete());
        }
        for event in events {
            match event {
                Event::Write(change) => {
                    direct.other_writes((*change).clone());
                    rig.write(*change);
                }
                Event::Turn(say) => drop(rig.turn(say)),
                Event::LapseAfter(writes) => rig.node.writes_left = writes,
                Event::Pass(seconds) => drop(rig.pass(seconds)),
            }
        }
        rig.node.writes_left = usize::MAX;
        rig.turn(Writer::Ours);
        direct.declare(flow(9));
        prop_assert_eq!(table(&rig.node.switch), table(&direct.node.switch));
    }

    #[test]
    fn no_damaged_message_of_a_standby_changes_the_switch(
        change in change(),
        kind in 0..36_u8,
        damage in vec((8..56_usize, any::<u8>()), 0..4),
    ) {
        let mut bytes = encoded(XID, &Message::FlowMod(change)).to_vec();
        bytes[1] = kind;
        damage.into_iter().for_each(|(index, byte)| bytes[index] = byte);
        let mut rig = Rig::new(STANDBY);
        let _ = rig.relay.handle_guest(&mut rig.node, &bytes.into());
        prop_assert_eq!(rig.writes(), []);
    }
}
