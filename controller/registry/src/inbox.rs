//! The inputs on their way to one connection of an application.
//!
//! An event behind [`Input::Alone`] goes out once all earlier ones are answered, and nothing follows until its own reply.
//! If the connection ends meanwhile, that event has ended it, and no other.

use baton_app::protocol::{Event, Input, Reply};
use openflow::Dpid;
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::sync::mpsc::UnboundedReceiver;

/// The receiving end of a connection. An empty batch asks for a sign of life.
#[derive(Debug)]
pub struct Inbox {
    batches: UnboundedReceiver<Vec<Input>>,
    held: Vec<Input>,
    awaited: Arc<Awaited>,
}

/// The last event that has gone out, until its reply has come.
#[derive(Debug, Default)]
pub(crate) struct Awaited {
    last: Mutex<Option<Open>>,
    answered: Notify,
    /// The replies of a connection that does not serve yet.
    pub(crate) rehearsed: Mutex<Option<Vec<(Dpid, Reply)>>>,
}

#[derive(Clone, Copy, Debug)]
struct Open {
    event: (Dpid, u64),
    is_alone: bool,
}

impl Awaited {
    /// Takes in replies, by their switches and numbers.
    pub(crate) fn answer(&self, mut replies: impl Iterator<Item = (Dpid, u64)>) {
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
        Self { batches, held: Vec::new(), awaited }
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

    fn pass(&mut self, batch: Vec<Input>) -> Option<Vec<Input>> {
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
        let inputs = std::mem::replace(&mut self.held, rest);
        let newest = inputs.iter().rev().find_map(event_of);
        *last = newest.map(|event| Open { event, is_alone }).or(*last);
        Some(inputs)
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
}
