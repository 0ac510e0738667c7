//! Fair scheduling of TLS handshake steps.
//!
//! A step takes up to a millisecond of processor time, so a flood can demand more than there is. Sources are served round-robin.
//! Within a source, started handshakes go first, so that their work is not wasted; then the newest, which has the most time left. No
//! step waits while a permit is free.

use super::pending::{ConnectionId, Source};
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use tokio::sync::{Notify, oneshot};

/// Limits the concurrent handshake steps of one listener.
#[derive(Clone, Debug)]
pub(super) struct Scheduler(Arc<Mutex<Queue>>);

#[derive(Debug)]
struct Queue {
    free: usize,
    /// The keys of `waiting`, in round-robin order. Some may have no request left.
    rotation: VecDeque<Source>,
    waiting: BTreeMap<Source, BTreeMap<Priority, oneshot::Sender<Permit>>>,
}

/// Whether the handshake has started, and its connection. The greatest goes first.
type Priority = (bool, ConnectionId);

/// Allows one step; released when dropped.
#[derive(Debug)]
struct Permit(Scheduler);

impl Scheduler {
    pub(super) fn new(at_once: usize) -> Self {
        let queue =
            Queue { free: at_once.max(1), rotation: VecDeque::new(), waiting: BTreeMap::new() };
        Self(Arc::new(Mutex::new(queue)))
    }

    /// Runs `work`, holding a permit during each poll.
    pub(super) async fn paced<F: Future>(
        &self,
        source: Source,
        id: ConnectionId,
        work: F,
    ) -> F::Output {
        let mut work = pin!(work);
        let woken = Arc::new(Woken::default());
        let waker = Waker::from(Arc::clone(&woken));
        let mut begun = false;
        loop {
            let permit = self.permit(source, (begun, id)).await;
            let step = work.as_mut().poll(&mut Context::from_waker(&waker));
            drop(permit);
            match step {
                Poll::Ready(output) => return output,
                Poll::Pending => woken.0.notified().await,
            }
            begun = true;
        }
    }

    async fn permit(&self, source: Source, priority: Priority) -> Permit {
        let queued = self.0.lock().request(source, priority);
        let Some(granted) = queued else { return Permit(self.clone()) };
        let _gone = Withdrawal { scheduler: self, source, priority };
        match granted.await {
            Ok(permit) => permit,
            // Only this future's own withdrawal drops the sender.
            Err(_) => std::future::pending().await,
        }
    }

    fn release(&self) {
        let next = self.0.lock().next();
        if let Some(next) = next {
            // If the receiver is gone, the permit is dropped and passes on.
            let _ = next.send(Permit(self.clone()));
        }
    }
}

impl Queue {
    /// Takes a free permit, or queues a request and returns its receiver.
    fn request(&mut self, source: Source, priority: Priority) -> Option<oneshot::Receiver<Permit>> {
        if self.free > 0 {
            self.free -= 1;
            return None;
        }
        let (grant, granted) = oneshot::channel();
        let waiting = self.waiting.entry(source).or_insert_with(|| {
            self.rotation.push_back(source);
            BTreeMap::new()
        });
        waiting.insert(priority, grant);
        Some(granted)
    }

    /// Returns the request that gets a released permit. Without one, the permit becomes free.
    fn next(&mut self) -> Option<oneshot::Sender<Permit>> {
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

impl Drop for Permit {
    fn drop(&mut self) {
        self.0.release();
    }
}

/// Withdraws a request once its owner is gone or served.
struct Withdrawal<'a> {
    scheduler: &'a Scheduler,
    source: Source,
    priority: Priority,
}

impl Drop for Withdrawal<'_> {
    fn drop(&mut self) {
        let mut queue = self.scheduler.0.lock();
        let request =
            queue.waiting.get_mut(&self.source).and_then(|waiting| waiting.remove(&self.priority));
        drop(queue);
        drop(request);
    }
}

/// Signals that the next step is ready.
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

    /// Queues these requests for one permit, and returns their indices in the order served.
    async fn order(connections: &[(u8, bool)]) -> Vec<ConnectionId> {
        let scheduler = Scheduler::new(1);
        let held = scheduler.permit(source(0), (false, 99)).await;
        let order = Arc::new(Mutex::new(vec![]));
        let mut tasks = vec![];
        for (id, (last, begun)) in (0..).zip(connections.to_vec()) {
            let (scheduler, order) = (scheduler.clone(), Arc::clone(&order));
            tasks.push(tokio::spawn(async move {
                let permit = scheduler.permit(source(last), (begun, id)).await;
                order.lock().push(id);
                drop(permit);
            }));
            yield_now().await;
        }
        drop(held);
        for task in tasks {
            task.await.unwrap();
        }
        assert_eq!(scheduler.0.lock().free, 1);
        order.lock().clone()
    }

    #[tokio::test]
    async fn started_handshakes_go_first_then_the_newest() {
        assert_eq!(order(&[(1, false), (1, true), (1, false)]).await, [1, 2, 0]);
    }

    #[tokio::test]
    async fn sources_take_turns() {
        let flood = [(1, false); 4];
        let order = order(&[&flood[..], &[(2, false), (3, false)]].concat()).await;
        assert_eq!(order, [3, 4, 5, 2, 1, 0]);
    }

    #[tokio::test]
    async fn a_cancelled_request_leaks_no_permit() {
        let scheduler = Scheduler::new(1);
        let held = scheduler.permit(source(1), (false, 0)).await;
        let gone = tokio::spawn({
            let scheduler = scheduler.clone();
            async move { scheduler.permit(source(2), (false, 1)).await.0.0.lock().free }
        });
        yield_now().await;
        gone.abort();
        assert!(gone.await.is_err());
        let is_nobody_waiting = scheduler.0.lock().waiting.values().all(BTreeMap::is_empty);
        assert!(is_nobody_waiting, "its request is withdrawn");
        drop(held);
        assert_eq!(scheduler.0.lock().free, 1);
        scheduler.permit(source(1), (false, 2)).await;
        assert!(scheduler.0.lock().waiting.is_empty() && scheduler.0.lock().rotation.is_empty());
    }

    #[tokio::test]
    async fn each_poll_holds_a_permit() {
        let scheduler = Scheduler::new(1);
        let mut steps = 0;
        let work = std::future::poll_fn(|cx| {
            assert_eq!(scheduler.0.lock().free, 0, "each step holds a permit");
            steps += 1;
            cx.waker().wake_by_ref();
            if steps < 3 { Poll::Pending } else { Poll::Ready(steps) }
        });
        assert_eq!(scheduler.paced(source(1), 1, work).await, 3);
        assert_eq!(scheduler.0.lock().free, 1);
    }
}
