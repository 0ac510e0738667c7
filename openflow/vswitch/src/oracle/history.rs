//! What a switch has sent, and what has come back. An answer counts once the switch has carried it out.

use super::Span;
use std::collections::VecDeque;

/// The numbered packet-ins of one switch.
#[derive(Clone, Debug, Default)]
pub struct History {
    packets: VecDeque<Packet>,
    /// The number of the first of `packets`.
    first: u64,
    newest_answered: Option<u64>,
}

/// One packet-in. It is *lost* if it has no answer in the end.
#[derive(Clone, Debug)]
pub struct Packet {
    /// When the switch sent it.
    pub raised_at: u64,
    /// To whom.
    pub recipients: Recipients,
    /// Its first answer.
    pub first: Option<Answer>,
    /// Whether that came after the answer to a later packet-in.
    pub is_out_of_order: bool,
    /// Its further answers.
    pub repeats: Vec<Answer>,
}

/// What an answer is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Arrival {
    /// The first to its packet-in, and no later packet-in has one.
    InOrder,
    /// The first to its packet-in, after the answer to a later one.
    OutOfOrder,
    /// So many answers to its packet-in have come before.
    Repeat(usize),
    /// The history has no such packet-in.
    Stray,
}

impl History {
    /// Returns an empty history whose first packet-in is `number`.
    pub fn starting_at(number: u64) -> Self {
        Self { first: number, ..Self::default() }
    }

    /// Returns the number of the next packet-in.
    pub fn next_number(&self) -> u64 {
        self.first + self.packets.len() as u64
    }

    /// Records the next packet-in, and returns its number.
    pub fn raise(&mut self, raised_at: u64, recipients: Recipients) -> u64 {
        let (number, repeats) = (self.next_number(), Vec::new());
        let packet = Packet { raised_at, recipients, first: None, is_out_of_order: false, repeats };
        self.packets.push_back(packet);
        number
    }

    /// Records an answer to packet-in `number`.
    pub fn answer(&mut self, number: u64, answer: Answer) -> Arrival {
        let Some(packet) = self.place(number).and_then(|place| self.packets.get_mut(place)) else {
            return Arrival::Stray;
        };
        if packet.first.is_some() {
            packet.repeats.push(answer);
            return Arrival::Repeat(packet.repeats.len());
        }
        (packet.first, packet.is_out_of_order) =
            (Some(answer), Some(number) < self.newest_answered);
        self.newest_answered = self.newest_answered.max(Some(number));
        if packet.is_out_of_order { Arrival::OutOfOrder } else { Arrival::InOrder }
    }

    /// Returns packet-in `number`.
    pub fn get(&self, number: u64) -> Option<&Packet> {
        self.packets.get(self.place(number)?)
    }

    /// Returns the packet-ins with their numbers, the oldest first.
    pub fn packets(&self) -> impl DoubleEndedIterator<Item = (u64, &Packet)> + ExactSizeIterator {
        self.packets.iter().enumerate().map(|(place, packet)| (self.first + place as u64, packet))
    }

    /// Returns those that have no answer so far.
    pub fn unanswered(&self) -> impl Iterator<Item = (u64, &Packet)> {
        self.packets().filter(|(_, packet)| packet.first.is_none())
    }

    /// Removes the oldest packet-in.
    pub fn forget_oldest(&mut self) -> Option<Packet> {
        self.packets.pop_front().inspect(|_| self.first += 1)
    }

    /// Returns the number of the first packet-in that was raised after `at`.
    pub fn first_after(&self, at: u64) -> u64 {
        self.first + self.packets.partition_point(|packet| packet.raised_at <= at) as u64
    }

    /// Returns the time from the raising of a packet-in to its answer. If it has none, the next one that has an answer counts.
    pub fn life(&self, number: u64) -> Span {
        let from = self.get(number).map_or(0, |packet| packet.raised_at);
        let answer = (number..).map_while(|number| self.get(number)).find_map(|it| it.first);
        Span { from, until: answer.map_or(u64::MAX, |answer| answer.at) }
    }

    fn place(&self, number: u64) -> Option<usize> {
        usize::try_from(number.checked_sub(self.first)?).ok()
    }
}

impl Packet {
    /// Returns the number of its answers.
    pub fn answers(&self) -> u32 {
        u32::from(self.first.is_some()) + self.repeats.len() as u32
    }
}

/// An answer to a packet-in.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Answer {
    /// When it came, in microseconds.
    pub at: u64,
    /// The controller.
    pub by: u64,
}

/// Controllers that were sent a packet-in, by their numbers; those from 64 on are not told apart.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
pub struct Recipients(u64);

impl Recipients {
    /// Returns whether one of these is none of `failed`.
    pub fn outlive(self, failed: Self) -> bool {
        self.0 & !failed.0 != 0
    }

    /// Returns whether `number` is one of these.
    pub(crate) fn contains(self, number: u64) -> bool {
        self.with(number) == self
    }

    /// Returns their numbers.
    pub fn numbers(self) -> Vec<u64> {
        (0..64).filter(|number| self.0 & 1 << number != 0).collect()
    }

    /// Returns how many they are.
    pub fn count(self) -> u64 {
        self.0.count_ones().into()
    }

    /// Returns these and `number`.
    #[must_use]
    pub(crate) fn with(self, number: u64) -> Self {
        Self(self.0 | Self::from_iter([number]).0)
    }

    /// Returns these but for `number`.
    #[must_use]
    pub fn without(self, number: u64) -> Self {
        Self(self.0 & !Self::from_iter([number]).0)
    }
}

impl FromIterator<u64> for Recipients {
    fn from_iter<T: IntoIterator<Item = u64>>(numbers: T) -> Self {
        Self(numbers.into_iter().fold(0, |all, number| all | 1 << number.min(63)))
    }
}
