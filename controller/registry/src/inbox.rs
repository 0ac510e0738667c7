//! The inputs on their way to one connection of an application.
//!
//! An event behind [`Input::Alone`] goes out once all earlier ones are answered, and nothing follows until its own reply.
//! If the connection ends meanwhile, that event has ended it, and no other.
//!
//! Background work may take minutes, so events never wait for it. Work that was open when a connection ended is *suspect*: it begins
//! while no event is alone, and one piece at a time. If the connection ends during that second attempt too, the work has failed.

use baton_app::protocol::{Event, Input, Reply};
use openflow::Dpid;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::sync::mpsc::UnboundedReceiver;

/// The receiving end of a connection. An empty batch asks for a sign of life.
#[derive(Debug)]
pub struct Inbox {
    batches: UnboundedReceiver<Vec<Input>>,
    held: Vec<Input>,
    /// The suspect work that has yet to begin.
    suspects: VecDeque<Input>,
    awaited: Arc<Awaited>,
}

/// The last event that has gone out, until its reply has come.
#[derive(Debug, Default)]
pub(crate) struct Awaited {
    last: Mutex<Option<Open>>,
    answered: Notify,
    work: Mutex<Work>,
    /// The replies of a connection that does not serve yet.
    pub(crate) rehearsed: Mutex<Option<Vec<(Dpid, Reply)>>>,
}

#[derive(Clone, Copy, Debug)]
struct Open {
    event: (Dpid, u64),
    is_alone: bool,
}

/// Background work, by its switch and its number. That number stays the same in every attempt.
#[derive(Debug, Default)]
struct Work {
    open: BTreeSet<(Dpid, u64)>,
    /// How many connections have ended during each.
    ends: BTreeMap<(Dpid, u64), u8>,
    /// What has come again after two such ends, and has no reply yet.
    failed: Vec<(Dpid, u64)>,
}

/// Suspect work that is remembered. Other nodes may have finished it.
const MAX_SUSPECTS: usize = 16_384;

impl Awaited {
    /// Returns one that knows the same suspect work, and awaits nothing.
    pub(crate) fn for_next_connection(&self) -> Self {
        let work = Work { ends: self.work.lock().ends.clone(), ..Work::default() };
        Self { work: Mutex::new(work), ..Self::default() }
    }

    /// Takes in that the connection has ended.
    pub(crate) fn suspect_open_work(&self) {
        let Work { open, ends, .. } = &mut *self.work.lock();
        if ends.len() >= MAX_SUSPECTS {
            ends.clear();
        }
        std::mem::take(open).into_iter().for_each(|id| *ends.entry(id).or_default() += 1);
    }

    /// Returns the replies to the work that the application does not get again.
    pub(crate) fn take_failed_work(&self) -> impl Iterator<Item = (Dpid, Reply)> + use<> {
        std::mem::take(&mut self.work.lock().failed).into_iter().map(|(dpid, number)| {
            let error = Some("the application has ended twice during this work".to_owned());
            (dpid, Reply { number, error, ..Reply::default() })
        })
    }

    /// Takes in replies, by their switches and numbers.
    pub(crate) fn answer(&self, mut replies: impl Iterator<Item = (Dpid, u64)> + Clone) {
        let mut work = self.work.lock();
        if !work.open.is_empty() {
            for id in replies.clone() {
                work.open.take(&id).and_then(|id| work.ends.remove(&id));
            }
        }
        drop(work);
        if self.last.lock().take_if(|last| replies.any(|it| it == last.event)).is_some() {
            self.answered.notify_one();
        }
    }

    /// Returns the event that is alone at the application.
    pub(crate) fn alone(&self) -> Option<(Dpid, u64)> {
        self.last.lock().filter(|last| last.is_alone).map(|last| last.event)
    }
}

impl Inbox {
    pub(crate) fn new(batches: UnboundedReceiver<Vec<Input>>, awaited: Arc<Awaited>) -> Self {
        Self { batches, held: Vec::new(), suspects: VecDeque::new(), awaited }
    }

    /// Waits for the next inputs; returns `None` once the node has ended the connection.
    pub async fn recv(&mut self) -> Option<Vec<Input>> {
        while !self.batches.is_closed() {
            if let Some(inputs) = self.try_recv() {
                return Some(inputs);
            }
            let is_held_up = !self.held.is_empty();
            tokio::select! {
                batch = self.batches.recv() => if let Some(inputs) = self.pass(batch?) {
                    return Some(inputs);
                },
                () = self.awaited.answered.notified(), if is_held_up => {}
            }
        }
        None
    }

    /// Returns the inputs that may go out now.
    pub fn try_recv(&mut self) -> Option<Vec<Input>> {
        let batch = self.batches.try_recv().ok();
        if batch.is_none() && self.held.is_empty() {
            return None;
        }
        self.pass(batch.unwrap_or_default())
    }

    fn pass(&mut self, mut batch: Vec<Input>) -> Option<Vec<Input>> {
        if batch.iter().any(|input| work_of(input).is_some()) {
            self.take_suspects(&mut batch);
        }
        if self.held.is_empty() {
            self.held = batch;
        } else {
            self.held.extend(batch);
        }
        let mut last = self.awaited.last.lock();
        let mark = self.held.iter().position(|input| matches!(input, Input::Alone));
        let is_alone = mark == Some(0);
        if last.is_some_and(|last| last.is_alone || is_alone) {
            return None;
        }
        let end = if is_alone {
            self.held.remove(0);
            self.held.iter().position(|input| event_of(input).is_some()).map(|at| at + 1)
        } else {
            mark
        };
        let rest = self.held.split_off(end.unwrap_or(self.held.len()));
        let mut inputs = std::mem::replace(&mut self.held, rest);
        let newest = inputs.iter().rev().find_map(event_of);
        *last = newest.map(|event| Open { event, is_alone }).or(*last);
        if !is_alone && self.held.is_empty() && !self.suspects.is_empty() {
            let work = &mut *self.awaited.work.lock();
            if !work.open.iter().any(|id| work.ends.contains_key(id)) {
                inputs.extend(self.suspects.pop_front());
                work.open.extend(inputs.last().and_then(work_of));
            }
        }
        Some(inputs)
    }

    /// Takes suspect and failed work out of a batch, and records the other work as open.
    fn take_suspects(&mut self, batch: &mut Vec<Input>) {
        let work = &mut *self.awaited.work.lock();
        for input in std::mem::take(batch) {
            let id = work_of(&input);
            match id.and_then(|id| work.ends.get(&id)) {
                None => {
                    work.open.extend(id);
                    batch.push(input);
                }
                Some(1) => self.suspects.push_back(input),
                Some(_) => work.failed.extend(id),
            }
        }
    }
}

fn work_of(input: &Input) -> Option<(Dpid, u64)> {
    match input {
        Input::Event { dpid, number, event: Event::Work { .. }, .. } => Some((*dpid, *number)),
        _ => None,
    }
}

/// Returns the switch and the number of an event that is answered in its turn, unlike background work.
fn event_of(input: &Input) -> Option<(Dpid, u64)> {
    match input {
        Input::Event { event: Event::Work { .. }, .. } => None,
        Input::Event { dpid, number, .. } => Some((*dpid, *number)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::mpsc::unbounded_channel;

    #[test]
    fn an_event_that_is_to_be_alone_has_no_other_switchs_event_beside_it() {
        let tick =
            |dpid| Input::Event { dpid: Dpid(dpid), number: 7, unix_ms: 0, event: Event::Tick };
        let ((sender, batches), awaited) = (unbounded_channel(), Arc::<Awaited>::default());
        let mut inbox = Inbox::new(batches, Arc::clone(&awaited));
        let mut next = || {
            let inputs = std::iter::from_fn(|| inbox.try_recv()).flatten();
            Vec::from_iter(inputs.filter_map(|input| Some(event_of(&input)?.0.0)))
        };
        sender.send(vec![tick(1), tick(2), Input::Alone, tick(3), tick(4)]).unwrap();
        sender.send(vec![tick(5)]).unwrap();
        assert_eq!((next(), awaited.alone()), (vec![1, 2], None));
        awaited.answer([(Dpid(1), 7)].into_iter());
        assert_eq!(next(), [0; 0]);
        awaited.answer([(Dpid(2), 7)].into_iter());
        assert_eq!((next(), awaited.alone()), (vec![3], Some((Dpid(3), 7))));
        awaited.answer([(Dpid(3), 7)].into_iter());
        assert_eq!((next(), awaited.alone()), (vec![4, 5], None));
    }

    #[test]
    fn of_the_work_that_was_open_at_an_end_only_that_which_ends_another_connection_fails() {
        let input = |number, event| Input::Event { dpid: Dpid(1), number, unix_ms: 0, event };
        let work = |number| input(number, Event::Work { name: String::new(), json: String::new() });
        let reconnect = |before: &Awaited| {
            before.suspect_open_work();
            let ((sender, batches), awaited) =
                (unbounded_channel(), Arc::new(before.for_next_connection()));
            let mut inbox = Inbox::new(batches, Arc::clone(&awaited));
            let pass = move |batch| {
                sender.send(batch).unwrap();
                let inputs = std::iter::from_fn(|| inbox.try_recv()).flatten();
                Vec::from_iter(inputs.filter_map(|it| Some(work_of(&it).or(event_of(&it))?.1)))
            };
            (pass, awaited)
        };
        let (mut pass, first) = reconnect(&Awaited::default());
        assert_eq!(pass(vec![work(1), work(2), work(3)]), [1, 2, 3]);

        let (mut pass, second) = reconnect(&first);
        assert_eq!(pass(vec![work(1), work(2), work(3), Input::Alone, input(9, Event::Tick)]), [9]);
        second.answer([(Dpid(1), 9)].into_iter());
        assert_eq!((pass(vec![]), pass(vec![input(10, Event::Tick)])), (vec![1], vec![10]));
        second.answer([(Dpid(1), 1)].into_iter());
        assert_eq!(pass(vec![]), [2]);

        let (mut pass, third) = reconnect(&second);
        assert_eq!(pass(vec![work(2), work(3)]), [3]);
        assert_eq!(Vec::from_iter(third.take_failed_work().map(|(_, it)| it.number)), [2]);
    }
}
