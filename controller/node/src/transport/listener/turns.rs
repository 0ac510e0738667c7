//! Whose turn it is to have a step of a TLS handshake computed.
//!
//! A step takes up to a millisecond of a processor, and floods ask for more of them than there are. The sources take turns, as
//! far as they have steps waiting; of one source a guest whose handshake has begun goes first, for what was spent on it is
//! lost otherwise, and then the newest, which has the most time left to finish. With a turn free nobody waits.

use super::doorstep::{Source, Ticket};
use std::collections::{BTreeMap, VecDeque};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use tokio::sync::{Notify, oneshot};

/// The turns of one door, so many at a time.
#[derive(Clone, Debug)]
pub(super) struct Turns(Arc<Mutex<Queue>>);

#[derive(Debug)]
struct Queue {
    free: usize,
    /// Sources that have somebody waiting, or had: the next one first. Each stands here once, as it does in `waiting`.
    rotation: VecDeque<Source>,
    waiting: BTreeMap<Source, BTreeMap<Urgency, oneshot::Sender<Turn>>>,
}

/// Whether a handshake has begun, and whose it is: the greatest goes first.
type Urgency = (bool, Ticket);

/// Leave to compute a step; given back when dropped.
#[derive(Debug)]
struct Turn(Turns);

impl Turns {
    pub(super) fn new(at_once: usize) -> Self {
        let queue =
            Queue { free: at_once.max(1), rotation: VecDeque::new(), waiting: BTreeMap::new() };
        Self(Arc::new(Mutex::new(queue)))
    }

    /// Carries `work` out for a guest, a step at a time, each when it is its turn.
    pub(super) async fn paced<F: Future>(
        &self,
        source: Source,
        ticket: Ticket,
        work: F,
    ) -> F::Output {
        let mut work = pin!(work);
        let woken = Arc::new(Woken::default());
        let waker = Waker::from(Arc::clone(&woken));
        let mut begun = false;
        loop {
            let turn = self.turn(source, (begun, ticket)).await;
            let step = work.as_mut().poll(&mut Context::from_waker(&waker));
            drop(turn);
            match step {
                Poll::Ready(output) => return output,
                Poll::Pending => woken.0.notified().await,
            }
            begun = true;
        }
    }

    async fn turn(&self, source: Source, urgency: Urgency) -> Turn {
        let asked = self.queue().ask(source, urgency);
        let Some(granted) = asked else { return Turn(self.clone()) };
        let _gone = Withdrawal { turns: self, source, urgency };
        match granted.await {
            Ok(turn) => turn,
            // Senders are dropped only for a turn that was withdrawn, by whoever would wait here.
            Err(_) => std::future::pending().await,
        }
    }

    fn pass_on(&self) {
        let next = self.queue().next();
        if let Some(next) = next {
            // Whoever has just gone gives it back at once.
            let _ = next.send(Turn(self.clone()));
        }
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Queue {
    /// Takes a free turn, or returns what the next one comes by.
    fn ask(&mut self, source: Source, urgency: Urgency) -> Option<oneshot::Receiver<Turn>> {
        if self.free > 0 {
            self.free -= 1;
            return None;
        }
        let (grant, granted) = oneshot::channel();
        let waiting = self.waiting.entry(source).or_insert_with(|| {
            self.rotation.push_back(source);
            BTreeMap::new()
        });
        waiting.insert(urgency, grant);
        Some(granted)
    }

    /// Returns who has the turn that has come free; if nobody wants it, it stays free.
    fn next(&mut self) -> Option<oneshot::Sender<Turn>> {
        while let Some(source) = self.rotation.pop_front() {
            let waiting = self.waiting.get_mut(&source);
            if let Some((_, grant)) = waiting.and_then(BTreeMap::pop_last) {
                self.rotation.push_back(source);
                return Some(grant);
            }
            self.waiting.remove(&source);
        }
        self.free += 1;
        None
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.0.pass_on();
    }
}

/// Takes a wish back when whoever had it has gone, or has got it.
struct Withdrawal<'a> {
    turns: &'a Turns,
    source: Source,
    urgency: Urgency,
}

impl Drop for Withdrawal<'_> {
    fn drop(&mut self) {
        let mut queue = self.turns.queue();
        let wish =
            queue.waiting.get_mut(&self.source).and_then(|waiting| waiting.remove(&self.urgency));
        drop(queue);
        drop(wish);
    }
}

/// Says that a step can be done.
#[derive(Default)]
struct Woken(Notify);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::IpAddr;
    use tokio::task::yield_now;

    fn source(last: u8) -> IpAddr {
        [192, 0, 2, last].into()
    }

    /// Has guests of these sources wait in this order for one turn, and returns by ticket who got it when.
    async fn order(guests: &[(u8, bool)]) -> Vec<Ticket> {
        let turns = Turns::new(1);
        let held = turns.turn(source(0), (false, 99)).await;
        let order = Arc::new(Mutex::new(vec![]));
        let mut tasks = vec![];
        for (ticket, (last, begun)) in (0..).zip(guests.to_vec()) {
            let (turns, order) = (turns.clone(), Arc::clone(&order));
            tasks.push(tokio::spawn(async move {
                let turn = turns.turn(source(last), (begun, ticket)).await;
                order.lock().unwrap().push(ticket);
                drop(turn);
            }));
            yield_now().await;
        }
        drop(held);
        for task in tasks {
            task.await.unwrap();
        }
        assert_eq!(turns.queue().free, 1);
        order.lock().unwrap().clone()
    }

    #[tokio::test]
    async fn of_one_source_who_has_begun_goes_first_and_then_the_newest() {
        assert_eq!(order(&[(1, false), (1, true), (1, false)]).await, [1, 2, 0]);
    }

    #[tokio::test]
    async fn sources_take_turns() {
        let storm = [(1, false); 4];
        let order = order(&[&storm[..], &[(2, false), (3, false)]].concat()).await;
        assert_eq!(order, [3, 4, 5, 2, 1, 0]);
    }

    #[tokio::test]
    async fn who_goes_takes_no_turn_away() {
        let turns = Turns::new(1);
        let held = turns.turn(source(1), (false, 0)).await;
        let gone = tokio::spawn({
            let turns = turns.clone();
            async move { turns.turn(source(2), (false, 1)).await.0.queue().free }
        });
        yield_now().await;
        gone.abort();
        assert!(gone.await.is_err());
        let is_nobody_waiting = turns.queue().waiting.values().all(BTreeMap::is_empty);
        assert!(is_nobody_waiting, "its wish went with it");
        drop(held);
        assert_eq!(turns.queue().free, 1);
        turns.turn(source(1), (false, 2)).await;
        assert!(turns.queue().waiting.is_empty() && turns.queue().rotation.is_empty());
    }

    #[tokio::test]
    async fn work_is_polled_in_turn_and_each_time_it_is_woken() {
        let turns = Turns::new(1);
        let mut steps = 0;
        let work = std::future::poll_fn(|cx| {
            assert_eq!(turns.queue().free, 0, "each step takes a turn");
            steps += 1;
            cx.waker().wake_by_ref();
            if steps < 3 { Poll::Pending } else { Poll::Ready(steps) }
        });
        assert_eq!(turns.paced(source(1), 1, work).await, 3);
        assert_eq!(turns.queue().free, 1);
    }
}
