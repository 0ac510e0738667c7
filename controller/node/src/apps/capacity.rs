//! `lab.capacity`: an application that only takes time, so that an experiment can overload a node without overloading the machine.
//!
//! It is one server for all switches of the node, which take turns. Only packet-ins that the node answers reach an application, so a
//! standby's copies cost nothing, and the backlog lies where a move finds it.

use baton_app::protocol::{Event, Input, Reply};
use baton_app::{Manifest, Verdict};
use baton_config::Apps;
use baton_registry::Registry;
use openflow::Dpid;
use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::num::NonZeroU32;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The events that wait for their turns.
struct Server {
    per_packet: Duration,
    is_random: bool,
    /// The number and the cost of each event. A session's window bounds its queue, and none is empty.
    queues: BTreeMap<Dpid, VecDeque<(u64, Duration)>>,
    /// The switch that has had the last turn.
    last: Dpid,
    /// The switch whose turn has begun. Another one must not interrupt it, or short times would overtake long ones.
    begun: Option<Dpid>,
    /// When that turn ended. The next follows from this and not from the clock, so late timers do not lower the capacity.
    free_at: Instant,
}

/// Answers so many packet-ins a second, for the life of the process.
pub(super) async fn run(per_second: NonZeroU32, is_random: bool, registry: Arc<Registry>) {
    while let Ok((attachment, mut batches)) =
        registry.attach(Apps::CAPACITY, Manifest::default(), Default::default())
    {
        let mut server = Server { is_random, ..Server::new(per_second, Instant::now()) };
        loop {
            let due = server.next().map(|(_, due)| due);
            tokio::select! {
                batch = batches.recv() => {
                    let Some(inputs) = batch else { break };
                    inputs.into_iter().for_each(|input| server.handle(input, Instant::now()));
                }
                () = sleep_until(due.unwrap_or(server.free_at)), if due.is_some() => {}
            }
            let (replies, busy) = server.serve(Instant::now());
            attachment.answer(replies, busy);
        }
    }
}

impl Server {
    fn new(per_second: NonZeroU32, now: Instant) -> Self {
        let per_packet = Duration::from_secs(1) / per_second.get();
        Self {
            per_packet,
            is_random: false,
            queues: BTreeMap::new(),
            last: Dpid(0),
            begun: None,
            free_at: now,
        }
    }

    fn handle(&mut self, input: Input, now: Instant) {
        if self.queues.is_empty() {
            self.free_at = now;
        }
        match input {
            Input::Event { dpid, number, event, .. } => {
                let mut cost = self.per_packet * u32::from(matches!(event, Event::Packet(_)));
                if self.is_random {
                    cost = cost.mul_f64(
                        (u64::MAX as f64 / RandomState::new().hash_one(()).max(1) as f64).ln(),
                    );
                }
                self.queues.entry(dpid).or_default().push_back((number, cost));
            }
            // The earlier events are asked again, here or at another node, and must not be charged twice.
            Input::Load { dpid, .. } | Input::Lost(dpid) => {
                let earlier = self.queues.get_mut(&dpid).into_iter().flatten();
                earlier.for_each(|(_, cost)| *cost = Duration::ZERO);
            }
            Input::Shared(_) | Input::Alone | Input::Rewind(_) | Input::Update { .. } => {}
        }
    }

    /// Returns the switch whose turn it is, and when that ends.
    fn next(&self) -> Option<(Dpid, Instant)> {
        let later = self.queues.range((Excluded(self.last), Unbounded));
        let (&dpid, queue) = self
            .begun
            .and_then(|it| self.queues.get_key_value(&it))
            .or(later.chain(&self.queues).next())?;
        Some((dpid, self.free_at + queue.front()?.1))
    }

    /// Returns the replies that are due, and the time that they have taken.
    fn serve(&mut self, now: Instant) -> (Vec<(Dpid, Reply)>, Duration) {
        let (mut replies, began) = (Vec::new(), self.free_at);
        while let Some((dpid, due)) = self.next().filter(|(_, due)| *due <= now) {
            let queue = self.queues.entry(dpid).or_default();
            let free = queue.iter().skip(1).take_while(|(_, cost)| cost.is_zero()).count();
            let pass = |number| Reply { number, verdict: Verdict::Pass, ..Reply::default() };
            replies.extend(queue.drain(..=free).map(|(number, _)| (dpid, pass(number))));
            if queue.is_empty() {
                self.queues.remove(&dpid);
            }
            (self.last, self.begun, self.free_at) = (dpid, None, due);
        }
        self.begun = self.next().map(|(dpid, _)| dpid);
        (replies, self.free_at - began)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_app::protocol::OwnedPacket;
    use openflow::PortNo;

    #[test]
    fn switches_share_one_server_and_what_has_moved_away_costs_nothing() {
        let (began, ms) = (Instant::now(), Duration::from_millis);
        let mut server = Server::new(NonZeroU32::new(100).unwrap(), began);
        for (number, dpid) in (1..).zip([1, 1, 1, 2, 2].map(Dpid)) {
            let event = Event::Packet(OwnedPacket::new(PortNo(1), Vec::new()));
            server.handle(Input::Event { dpid, number, unix_ms: 0, event }, began + ms(500));
        }
        let served = |server: &mut Server, at_ms| {
            let (replies, busy) = server.serve(began + ms(at_ms));
            (replies.iter().map(|(_, reply)| reply.number).collect::<Vec<_>>(), busy)
        };
        assert_eq!(served(&mut server, 509), (vec![], ms(0)), "idle time is no credit");
        assert_eq!(served(&mut server, 525), (vec![1, 4], ms(20)));
        server.handle(Input::Lost(Dpid(1)), began + ms(525));
        assert_eq!(served(&mut server, 530), (vec![2, 3, 5], ms(10)));
    }
}
