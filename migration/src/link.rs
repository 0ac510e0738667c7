//! The rule for messages between nodes: each arrives once and in order, or both ends learn that the peer is lost.
//!
//! The sender numbers its messages, keeps each until the receiver has acknowledged it, and sends those that it keeps again on a new
//! connection. No message waits for an acknowledgement. A sender that gets none, or has no room left, drops what it keeps. The receiver
//! learns that from the gap in the numbers. A new process sees no gap before its first message, so that message must tell it.

use std::collections::VecDeque;

/// The messages to one node that it has not acknowledged.
#[derive(Debug)]
pub struct Outbox<T> {
    kept: VecDeque<T>,
    /// The messages before those. Numbers begin at 1.
    before: u64,
    /// How many of them the present connection has taken.
    sent: usize,
    /// The ticks for which the oldest one has waited. A node that stands still counts none, and so does not blame its peer.
    ticks: u32,
    is_lost: bool,
}

/// The number of the last message from one process.
#[derive(Debug, Default)]
pub struct Inbox(Option<u64>);

/// What a message is to its receiver.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Arrival {
    /// It follows the last one.
    Next,
    /// It has come before.
    Repeat,
    /// It is new, and the sender has dropped some before it.
    AfterLoss,
}

/// The sender has given its peer up, and has dropped these messages.
#[derive(Debug)]
pub struct Lost<T>(pub VecDeque<T>);

/// The messages that are kept for one node: twice the pieces of the largest state of a switch.
const MAX_KEPT: usize = 8_192;

impl<T> Default for Outbox<T> {
    fn default() -> Self {
        Self { kept: VecDeque::new(), before: 0, sent: 0, ticks: 0, is_lost: false }
    }
}

impl<T> Outbox<T> {
    /// Adds a message, if necessary in place of all others.
    pub fn push(&mut self, message: T) -> Result<(), Lost<T>> {
        let result = if self.kept.len() < MAX_KEPT { Ok(()) } else { Err(self.give_up()) };
        self.kept.push_back(message);
        result
    }

    /// Returns the next message for the present connection, and its number.
    pub fn send(&mut self) -> Option<(u64, &T)> {
        let message = self.kept.get(self.sent)?;
        self.sent += 1;
        Some((self.before + self.sent as u64, message))
    }

    /// Takes in that the receiver has the messages up to `number`.
    pub fn acknowledge(&mut self, number: u64) {
        let count = number.saturating_sub(self.before).min(self.kept.len() as u64) as usize;
        if count > 0 {
            self.kept.drain(..count);
            self.before += count as u64;
            self.sent = self.sent.saturating_sub(count);
            self.ticks = 0;
            self.is_lost = false;
        }
    }

    /// Begins a new connection with the same process.
    pub fn rewind(&mut self) {
        self.sent = 0;
    }

    /// Forgets the messages that were sent, because their receiver will never acknowledge them.
    pub fn forget_sent(&mut self) {
        self.acknowledge(self.before + self.sent as u64);
    }

    /// Counts a tick, and gives up if a message has waited for more than `patience` of them.
    pub fn tick(&mut self, patience: u32) -> Result<(), Lost<T>> {
        self.ticks += u32::from(!self.is_empty());
        if self.ticks > patience { Err(self.give_up()) } else { Ok(()) }
    }

    /// Returns whether no message waits.
    pub fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    /// Returns whether a message has waited for the whole time between two ticks.
    pub fn is_blocked(&self) -> bool {
        self.ticks > 1
    }

    /// Returns whether it has given up, and the receiver may not know that yet.
    pub fn is_lost(&self) -> bool {
        self.is_lost
    }

    fn give_up(&mut self) -> Lost<T> {
        let before = self.before + self.kept.len() as u64;
        Lost(std::mem::replace(self, Self { before, is_lost: true, ..Self::default() }).kept)
    }
}

impl Inbox {
    /// Takes in the number of a message.
    pub fn receive(&mut self, number: u64) -> Arrival {
        let last = self.0;
        self.0 = last.max(Some(number));
        match last.map(|last| number.saturating_sub(last)) {
            Some(0) => Arrival::Repeat,
            // An earlier process of this node may have got the first messages.
            Some(1) | None => Arrival::Next,
            Some(_) => Arrival::AfterLoss,
        }
    }

    /// Returns the number to acknowledge.
    pub fn last(&self) -> u64 {
        self.0.unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_message_arrives_once_and_in_order_or_both_ends_know(steps in prop::collection::vec(0..8_u8, 0..300)) {
            let (mut outbox, mut inbox) = (Outbox::default(), Inbox(Some(0)));
            // The present connection, and the one before it, which may still deliver.
            let mut wires = [VecDeque::new(), VecDeque::new()];
            let (mut pushed, mut received, mut dropped) = (0, 0, Vec::new());
            let calm_end = [0].into_iter().chain([1, 3].repeat(steps.len() + 1));
            for step in steps.into_iter().chain(calm_end) {
                match step {
                    0 => {
                        pushed += 1;
                        outbox.push(pushed).unwrap();
                    }
                    1 | 2 => wires[0].extend(outbox.send().map(|(number, message)| (number, *message))),
                    3 | 4 => {
                        let Some((number, message)) = wires[usize::from(step - 3)].pop_front() else { continue };
                        match inbox.receive(number) {
                            Arrival::Repeat => continue,
                            Arrival::Next => prop_assert_eq!(message, received + 1),
                            Arrival::AfterLoss => {
                                prop_assert!(message > received + 1 && (received + 1..message).all(|it| dropped.contains(&it)));
                            }
                        }
                        received = message;
                    }
                    5 => outbox.acknowledge(inbox.last()),
                    6 => {
                        wires[1] = std::mem::take(&mut wires[0]);
                        outbox.rewind();
                    }
                    _ => dropped.extend(outbox.tick(3).err().into_iter().flat_map(|lost| lost.0)),
                }
            }
            prop_assert_eq!(received, pushed);
        }
    }

    #[test]
    fn a_full_outbox_is_lost_until_a_later_message_has_arrived() {
        let mut outbox = Outbox::default();
        (0..MAX_KEPT).for_each(|_| outbox.push(()).unwrap());
        assert_eq!(outbox.push(()).unwrap_err().0.len(), MAX_KEPT);
        let (number, ()) = outbox.send().unwrap();
        outbox.acknowledge(number - 1);
        assert!(outbox.is_lost());
        outbox.acknowledge(number);
        assert!(!outbox.is_lost() && outbox.is_empty());
    }
}
