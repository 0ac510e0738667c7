//! The meter: a flood that goes on is dropped by the switch that raises it, and costs nobody else anything.
//!
//! ```text
//!              held back for AFTER             nothing too much for LEAVE_AFTER
//!   Nothing ─────────────────────────> Set ────────────────────────────────────> Nothing
//!      ^ found at the switch, left by an earlier owner ─^
//! ```
//!
//! It is on the flow that asks the controller about packets, and on no other: markers of hand-overs, which a
//! controller has the switch send, and discovery frames, for which there is a flow beside it, are not counted. The meter
//! of all packets to the controller (`OFPM_CONTROLLER`) would count both.
//!
//! A new owner of a switch asks for what is there, takes it over, and takes it away in its time.

use openflow::{
    BandEffect, FlowMod, Instruction, Match, Message, MeterBand, MeterConfig, MeterFeatures,
    MeterFlags, MeterId, MeterMod, MeterModCommand, MultipartReplyBody, MultipartRequest,
    MultipartRequestBody, key,
};
use std::time::Duration;

/// What is known of the meter at one switch, and whether it is wanted there.
#[derive(Clone, Debug, Default)]
pub(super) struct Meter {
    /// How meters can measure there; `None` if it has none, or has not said it.
    able: Option<MeterFlags>,
    /// Packet-ins a second that the meter lets through, if it is set; 0 of one that was found.
    set: Option<u32>,
    /// Packet-ins that were shed until the last look.
    shed: u64,
    /// For how long some were shed at every look, and for how long none were.
    over_for: Duration,
    calm_for: Duration,
}

/// What is to be done at the switch.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum MeterChange {
    /// Have it drop what is more than so many packet-ins a second.
    Set(u32, MeterFlags),
    /// Have it drop at another rate.
    Change(u32, MeterFlags),
    /// Have it drop nothing any more.
    Take,
}

/// Number of the meter, which nobody else is likely to use, and which every switch with meters has room for.
const METER: MeterId = MeterId(0xba70);
/// Cookie of the flow beside it.
const COOKIE: u64 = 0x6261_746f_6e00_0002;
/// Above the flow that asks about everything.
const PRIORITY: u16 = 1;
/// Ethertypes of discovery frames: LLDP, and for experiments.
const DISCOVERY: [u16; 2] = [0x88cc, 0x88b5];
/// How long a switch must have been held back.
const AFTER: Duration = Duration::from_secs(1);
/// How long nothing may have been too much.
const LEAVE_AFTER: Duration = Duration::from_secs(10);
/// Longest time between looks after which nothing was shed that still counts as going on.
const LULL: Duration = Duration::from_millis(300);
/// Fewest packet-ins a second that a meter lets through.
const LEAST: u32 = 100;
/// Parts of a second whose packet-ins may come at once.
const BURSTS_PER_SECOND: u32 = 10;
/// Bit of `OFPMBT_DROP`.
const DROP: u32 = 1 << 1;

impl Meter {
    /// Returns what is asked of a switch by whoever answers for it newly.
    pub(super) fn questions() -> [Message; 2] {
        [MultipartRequestBody::MeterFeatures, MultipartRequestBody::MeterConfig(METER)]
            .map(|body| Message::MultipartRequest(MultipartRequest::new(body)))
    }

    /// Takes in what the switch answers; a switch without meters answers neither.
    pub(super) fn learn(&mut self, answer: &MultipartReplyBody) {
        match answer {
            MultipartReplyBody::MeterFeatures(features) => self.able = abilities(features),
            MultipartReplyBody::MeterConfig(all) => {
                let ours = |meter: &MeterConfig| meter.meter_id == METER;
                if self.set.is_none() && all.iter().any(ours) {
                    (self.set, self.calm_for) = (Some(0), Duration::ZERO);
                }
            }
            _ => {}
        }
    }

    /// Returns whether a meter is at the switch.
    pub(super) fn is_set(&self) -> bool {
        self.set.is_some()
    }

    /// Returns whether no time is being counted: there is no meter, and nothing was shed of late.
    pub(super) fn is_calm(&self) -> bool {
        !self.is_set() && self.over_for.is_zero()
    }

    /// Looks after `elapsed` at how many packet-ins were shed so far, and how many a second there may be; returns what is to
    /// be done.
    pub(super) fn look(
        &mut self,
        elapsed: Duration,
        shed: u64,
        ceiling: Option<u32>,
    ) -> Option<MeterChange> {
        let over = ceiling.is_some() && shed > self.shed;
        self.shed = shed;
        self.calm_for = if over { Duration::ZERO } else { self.calm_for + elapsed };
        let goes_on = over || self.calm_for <= LULL;
        self.over_for = if goes_on { self.over_for + elapsed } else { Duration::ZERO };
        if self.set.is_some() && self.calm_for >= LEAVE_AFTER {
            self.set = None;
            return Some(MeterChange::Take);
        }
        let (able, rate) = (self.able?, ceiling?.max(LEAST));
        if !over || self.over_for < AFTER {
            return None;
        }
        match self.set.replace(rate) {
            None => Some(MeterChange::Set(rate, able)),
            // What is shed still is more than what a ceiling varies by.
            Some(last) if last > rate + rate / 4 || last == 0 => {
                Some(MeterChange::Change(rate, able))
            }
            Some(last) => {
                self.set = Some(last);
                None
            }
        }
    }
}

impl MeterChange {
    /// Returns the commands that do it; `miss` is the flow that asks about everything, without a meter.
    pub(super) fn commands(self, miss: FlowMod) -> Vec<Message> {
        let rated = |command, rate, flags| Message::MeterMod(meter(command, rate, flags));
        // A meter that was found there may have lost its flows.
        let with_flows = |meter, miss: FlowMod| {
            vec![
                meter,
                Message::FlowMod(beside(&miss, DISCOVERY[0])),
                Message::FlowMod(beside(&miss, DISCOVERY[1])),
                Message::FlowMod(metered(miss)),
            ]
        };
        match self {
            Self::Set(rate, flags) => with_flows(rated(MeterModCommand::Add, rate, flags), miss),
            Self::Change(rate, flags) => {
                with_flows(rated(MeterModCommand::Modify, rate, flags), miss)
            }
            // With a meter all flows go that use it: none may use it any more.
            Self::Take => vec![
                Message::FlowMod(miss),
                Message::FlowMod(FlowMod::delete().with_cookie_filter(COOKIE, u64::MAX)),
                Message::MeterMod(MeterMod::delete(METER)),
            ],
        }
    }
}

/// Returns how a switch measures packets a second, if it can, and drops.
fn abilities(features: &MeterFeatures) -> Option<MeterFlags> {
    let can = MeterFlags::from_bits_retain(features.capabilities as u16);
    let enough = features.max_meter >= METER.0 && features.band_types & DROP != 0;
    let wanted = MeterFlags::PKTPS | MeterFlags::BURST;
    (enough && can.contains(MeterFlags::PKTPS)).then_some(can & wanted)
}

fn meter(command: MeterModCommand, rate: u32, flags: MeterFlags) -> MeterMod {
    let burst_size = (rate / BURSTS_PER_SECOND).max(1);
    let band = MeterBand { rate, burst_size, effect: BandEffect::Drop };
    MeterMod { command, flags, meter_id: METER, bands: vec![band] }
}

fn metered(miss: FlowMod) -> FlowMod {
    let rest = miss.instructions.clone();
    miss.with_instructions([Instruction::Meter(METER)].into_iter().chain(rest))
}

/// Returns the flow that has discovery frames of one ethertype come unmetered.
fn beside(miss: &FlowMod, ethertype: u16) -> FlowMod {
    let frames = Match::any().with(key::ETH_TYPE, ethertype);
    miss.clone().with_cookie(COOKIE).with_match(frames).with_priority(PRIORITY)
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::{Action, PortNo};

    const TICK: Duration = Duration::from_millis(100);

    fn able() -> Meter {
        let mut meter = Meter::default();
        let capabilities =
            (MeterFlags::PKTPS | MeterFlags::BURST | MeterFlags::STATS).bits().into();
        let features = MeterFeatures {
            max_meter: 65_535,
            band_types: DROP,
            capabilities,
            ..Default::default()
        };
        meter.learn(&MultipartReplyBody::MeterFeatures(features));
        meter
    }

    /// Looks so many times, while this much is shed between looks.
    fn look(meter: &mut Meter, times: usize, sheds: u64, ceiling: Option<u32>) -> Vec<MeterChange> {
        let one = |_| {
            let shed = meter.shed + sheds;
            meter.look(TICK, shed, ceiling)
        };
        (0..times).filter_map(one).collect()
    }

    const FLAGS: MeterFlags = MeterFlags::PKTPS.union(MeterFlags::BURST);

    #[test]
    fn a_flood_that_goes_on_is_metered_until_it_has_been_over_for_long() {
        let mut meter = able();
        assert_eq!(look(&mut meter, 9, 50, Some(5_000)), []);
        assert_eq!(look(&mut meter, 9, 50, Some(5_000)), [MeterChange::Set(5_000, FLAGS)], "once");
        assert_eq!(look(&mut meter, 90, 0, None), []);
        assert_eq!(look(&mut meter, 1, 50, Some(5_000)), [], "not over yet");
        assert_eq!(look(&mut meter, 120, 0, None), [MeterChange::Take], "once");
        assert!(!meter.is_set());
    }

    #[test]
    fn a_short_flood_is_none_of_its_business() {
        let mut meter = able();
        for _ in 0..10 {
            assert_eq!(look(&mut meter, 6, 50, Some(5_000)), []);
            assert_eq!(look(&mut meter, 6, 0, Some(5_000)), []);
        }
    }

    #[test]
    fn the_meter_follows_a_share_that_shrinks() {
        let mut meter = able();
        look(&mut meter, 20, 50, Some(5_000));
        assert_eq!(look(&mut meter, 1, 50, Some(4_500)), []);
        assert_eq!(look(&mut meter, 2, 50, Some(2_000)), [MeterChange::Change(2_000, FLAGS)]);
    }

    #[test]
    fn what_an_earlier_owner_left_is_taken_away() {
        let mut meter = Meter::default();
        let left = MeterConfig { flags: FLAGS, meter_id: METER, bands: vec![] };
        meter.learn(&MultipartReplyBody::MeterConfig(vec![left]));
        assert!(meter.is_set());
        assert_eq!(look(&mut meter, 120, 0, None), [MeterChange::Take]);
        let other = MeterConfig { flags: FLAGS, meter_id: MeterId(1), bands: vec![] };
        meter.learn(&MultipartReplyBody::MeterConfig(vec![other]));
        assert!(!meter.is_set(), "that is another's");
    }

    #[test]
    fn without_meters_nothing_is_asked_of_a_switch() {
        let mut meter = Meter::default();
        assert_eq!(look(&mut meter, 100, 50, Some(5_000)), []);
        let few = MeterFeatures {
            max_meter: 16,
            band_types: DROP,
            capabilities: 2,
            ..Default::default()
        };
        meter.learn(&MultipartReplyBody::MeterFeatures(few));
        assert_eq!(look(&mut meter, 100, 50, Some(5_000)), []);
    }

    #[test]
    fn no_flow_uses_the_meter_when_it_goes_and_discovery_never_does() {
        let to_controller = [Action::output(PortNo::CONTROLLER)];
        let miss = FlowMod::add().with_cookie(1).with_actions(to_controller);
        let set = MeterChange::Set(5_000, FLAGS).commands(miss.clone());
        let change = MeterChange::Change(5_000, FLAGS).commands(miss.clone());
        assert_eq!(set[1..], change[1..], "somebody may have deleted them");
        let [
            Message::MeterMod(_),
            Message::FlowMod(lldp),
            Message::FlowMod(beacons),
            Message::FlowMod(metered),
        ] = &set[..]
        else {
            panic!("{set:?}");
        };
        assert_eq!(metered.instructions[0], Instruction::Meter(METER));
        assert_eq!(metered.instructions[1..], miss.instructions[..]);
        for beside in [lldp, beacons] {
            assert_eq!((beside.priority, &beside.instructions), (PRIORITY, &miss.instructions));
        }
        let take = MeterChange::Take.commands(miss.clone());
        assert_eq!(take[0], Message::FlowMod(miss), "the same flow without it comes first");
        assert!(matches!(take[2], Message::MeterMod(_)));
    }
}
