//! Two applications whose state shows what became of each packet-in, and their processes at a node.

use super::link::Link;
use crate::numbered::Numbered;
use crate::seeded::Seeded;
use baton_app::{Application, Manifest, Outcome, Packet, Runner, State, Switch, Verdict};
use seat::apps::chain::Presence;
use std::fmt;

/// The applications, in the order of the chain.
pub(super) const NAMES: [&str; 2] = ["counter", "recorder"];
/// The key under which each application counts the numbered packets.
const COUNT: &str = "count";

/// One application beside one node.
pub(super) struct Process {
    place: usize,
    make: fn() -> Box<dyn Application>,
    pub(super) runner: Runner,
    /// Grows each time that it starts. What is on its way to an earlier run is lost.
    pub(super) connection: u64,
    pub(super) is_up: bool,
    pub(super) inputs: Link,
    pub(super) replies: Link,
}

/// Counts the packets, and passes them on.
struct Counter;

/// Counts the packets too, records how often it has seen each, and sends it on with the count behind it.
struct Recorder;

impl Process {
    pub(super) fn new(place: usize, rng: &mut Seeded) -> Self {
        let mean = Link::draw_mean(rng);
        let (inputs, replies) = (Link::new(mean), Link::new(mean));
        let make: fn() -> Box<dyn Application> =
            if place == 0 { || Box::new(Counter) } else { || Box::new(Recorder) };
        Self {
            place,
            make,
            runner: Runner::new(make()),
            connection: 1,
            is_up: true,
            inputs,
            replies,
        }
    }

    /// Puts another application in its place.
    pub(super) fn running(self, make: fn() -> Box<dyn Application>) -> Self {
        Self { make, runner: Runner::new(make()), ..self }
    }

    /// Starts it anew, without memory.
    pub(super) fn start(&mut self) {
        (self.runner, self.connection, self.is_up) =
            (Runner::new((self.make)()), self.connection + 1, true);
    }

    pub(super) fn presence(&self) -> Presence {
        match self.is_up {
            true => Presence::Up { connection: self.connection, manifest: Manifest::default() },
            false => Presence::Away,
        }
    }
}

impl fmt::Debug for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {:?}", NAMES[self.place], self.presence())
    }
}

impl Application for Counter {
    fn gained(&mut self, switch: &mut Switch<'_>) -> Outcome {
        switch.flow("priority=5,in_port=2,actions=drop")
    }

    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet<'_>) -> Outcome<Verdict> {
        if Numbered::decode(packet.data).is_some() {
            increment(switch, COUNT);
        }
        Ok(Verdict::Pass)
    }
}

impl Application for Recorder {
    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet<'_>) -> Outcome<Verdict> {
        let Some(Numbered { number, .. }) = Numbered::decode(packet.data) else {
            return Ok(Verdict::Pass);
        };
        increment(switch, &number.to_string());
        let count = increment(switch, COUNT);
        switch.send("output:2", [&packet.data[..], &count.to_be_bytes()].concat())?;
        Ok(Verdict::Consume)
    }
}

/// Returns how many packets an application has counted.
pub(super) fn count(state: &State) -> u64 {
    value(state.get(COUNT).map(|bytes| &**bytes))
}

/// Returns how often the recorder has seen a packet.
pub(super) fn times_seen(state: &State, number: u64) -> u64 {
    value(state.get(&number.to_string()).map(|bytes| &**bytes))
}

/// Returns the count that the recorder has put behind a packet.
pub(super) fn count_behind(packet: &[u8]) -> u64 {
    value(Some(packet))
}

fn increment(switch: &mut Switch<'_>, key: &str) -> u64 {
    let next = value(switch.get_bytes(key)) + 1;
    switch.set_bytes(key, &next.to_be_bytes());
    next
}

fn value(bytes: Option<&[u8]>) -> u64 {
    bytes.and_then(<[u8]>::last_chunk).map_or(0, |bytes| u64::from_be_bytes(*bytes))
}
