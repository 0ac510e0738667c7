//! What becomes of a packet-in: the one place that decides it.
//!
//! ```text
//! owner   Process ──marker──> Shadow ──done──> Discard   aborted: Shadow ──release──> Process
//! target  Discard ──start──> Buffer ─cut─> Buffer ──release──> Process
//! ```
//!
//! A target buffers from the moment that it may hear packet-ins, and remembers where its cut is: what
//! came before the cut is the source's to process, and is needed only if the source dies.
//!
//! An owner with several candidates shadows from the first marker, and marks the place of each: once it has
//! chosen, it processes what came before that candidate's marker, and goes on holding the rest.

use crate::NodeId;
use std::collections::VecDeque;
use std::ops::Range;

/// Holds packet-ins back, in the switch's order, or lets them through.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct Gate<P, L> {
    mode: Mode,
    held: L,
    /// How many of `held` came before the cut.
    early: usize,
    /// What another party kept: it comes after the early ones and before all others.
    taken: Vec<P>,
    /// How many of `held` came before each candidate's marker.
    marks: Vec<(NodeId, usize)>,
    overflows: Overflows,
    limit: Limit,
}

/// What a gate keeps its entries in. A seat's gate has the buffer that its backlog and its copies have too.
pub trait Line<P> {
    /// Returns how many entries it has, and their bytes.
    fn size(&self) -> Limit;
    /// Returns the entry at `place`, counted from the oldest.
    fn at(&self, place: usize) -> &P;
    /// Appends `entry`, which takes `bytes` bytes of memory.
    fn add(&mut self, entry: P, bytes: usize);
    /// Removes and returns the oldest entry.
    fn remove_oldest(&mut self) -> Option<P>;
}

/// Counts the packet-ins that found no room. They are lost only if they turn out to be this node's.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
struct Overflows {
    /// Those since the cut.
    count: usize,
    /// How many of them came before each candidate's marker, if any did.
    before: Vec<(NodeId, usize)>,
}

/// What a gate does with the next packet-in.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum Mode {
    /// This node answers for the switch.
    Process,
    /// This node may have to answer: as the target of a hand-over that is under way.
    Buffer,
    /// This node may have to answer again: as a source past its cut, or an owner without a lease.
    Shadow,
    /// Another node answers.
    Discard,
}

/// Bounds of what a gate holds back.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub struct Limit {
    /// Packet-ins.
    pub packets: usize,
    /// Bytes of packet-ins.
    pub bytes: usize,
}

impl Default for Limit {
    fn default() -> Self {
        Self { packets: 100_000, bytes: 64 << 20 }
    }
}

/// What becomes of one packet-in.
#[derive(Clone, Debug, Eq, PartialEq)]
#[must_use]
pub enum Verdict<P> {
    /// To be processed now.
    Process(P),
    /// Held back.
    Held,
    /// Another node's.
    Discarded(P),
    /// It should have been held back, but a bound is reached.
    Overflow(P),
}

/// A change of what a gate does.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum Order {
    /// Holds back what comes, as a target.
    Buffer,
    /// What is held was the source's; what comes is the target's.
    Cut,
    /// Holds back what comes, as a source past its cut.
    Shadow,
    /// Here is a candidate's marker; the first of each counts.
    Mark(NodeId),
    /// Lets through what came before a candidate's marker, and goes on holding the rest back.
    Choose(NodeId),
    /// Lets through what came since the cut, forgets the rest, and processes from now on.
    Release,
    /// Lets through all that is held, and processes from now on.
    ReleaseAll,
    /// Forgets what is held, and discards from now on.
    Drop,
}

impl<P, L: Line<P>> Gate<P, L> {
    /// Returns a gate that discards everything.
    pub fn on(held: L, limit: Limit) -> Self {
        Self {
            mode: Mode::Discard,
            held,
            early: 0,
            taken: Vec::new(),
            marks: Vec::new(),
            overflows: Overflows::default(),
            limit,
        }
    }

    /// Returns what becomes of the next packet-in.
    pub fn mode(&self) -> Mode {
        self.mode
    }

    /// Returns how many packet-ins are held back that came since the cut, what was taken over included.
    pub fn held(&self) -> usize {
        self.taken.len() + self.len() - self.early
    }

    /// Returns what is held back since the cut, in the switch's order.
    pub fn kept(&self) -> impl Iterator<Item = &P> {
        self.taken.iter().chain(self.entries(self.early..self.len()))
    }

    /// Returns the packet-ins that `order` would forget, in the switch's order.
    pub fn dropped_by(&self, order: Order) -> impl Iterator<Item = &P> {
        let count = match order {
            Order::Release => self.early,
            Order::Drop => self.len(),
            _ => 0,
        };
        self.entries(0..count)
    }

    /// Takes in what another party kept: it came before all that is held back here since the cut, wherever
    /// that will be.
    ///
    /// Its bound was the other party's, which held no more than its own limit allows. What comes when nothing is
    /// held back any more has come before, or too late.
    pub fn take_over(&mut self, kept: Vec<P>) {
        if self.mode == Mode::Buffer {
            self.taken.extend(kept);
        }
    }

    /// Removes and returns what came before `candidate`'s marker: nothing, if that has not come.
    pub(crate) fn take_before(&mut self, candidate: NodeId) -> VecDeque<P> {
        let marked = self.marks.iter().position(|(marked, _)| *marked == candidate);
        let count = marked.map_or(0, |place| self.marks.remove(place).1);
        for before in self.marks.iter_mut().map(|(_, before)| before).chain([&mut self.early]) {
            *before = before.saturating_sub(count);
        }
        self.remove(count)
    }

    /// Returns what came before `candidate`'s marker, once, and goes on holding it.
    pub fn show_before(&mut self, candidate: NodeId) -> impl Iterator<Item = &P> {
        let marked = self.marks.iter().position(|(marked, _)| *marked == candidate);
        let count = marked.map_or(0, |place| self.marks.remove(place).1);
        self.entries(0..count)
    }

    /// Decides what becomes of `packet`, which takes `bytes` bytes of memory.
    pub fn offer(&mut self, packet: P, bytes: usize) -> Verdict<P> {
        match self.mode {
            Mode::Process => Verdict::Process(packet),
            Mode::Discard => Verdict::Discarded(packet),
            Mode::Buffer | Mode::Shadow => {
                let full = self.len() >= self.limit.packets
                    || self.bytes().saturating_add(bytes) > self.limit.bytes;
                if full {
                    self.add_overflows(1);
                    return Verdict::Overflow(packet);
                }
                self.held.add(packet, bytes);
                Verdict::Held
            }
        }
    }

    /// Holds `packet` back whatever the bounds, unless nothing is held back.
    pub fn keep(&mut self, packet: P) {
        if matches!(self.mode, Mode::Buffer | Mode::Shadow) {
            self.held.add(packet, 0);
        }
    }

    /// Returns the memory of what is held back.
    pub fn bytes(&self) -> usize {
        self.held.size().bytes
    }

    /// Returns the memory that held packet-ins may take.
    pub fn max_bytes(&self) -> usize {
        self.limit.bytes
    }

    /// Changes that limit.
    pub fn set_max_bytes(&mut self, bytes: usize) {
        self.limit.bytes = bytes;
    }

    /// Counts packet-ins that were dropped elsewhere for lack of room.
    pub fn add_overflows(&mut self, count: usize) {
        self.overflows.count += count;
    }

    /// Returns how many packet-ins `order` would let through, if there had been room for them.
    pub fn lost_by(&self, order: Order) -> usize {
        match order {
            Order::Release | Order::ReleaseAll => self.overflows.count,
            Order::Choose(candidate) => {
                let marked = self.overflows.before.iter().find(|(marked, _)| *marked == candidate);
                marked.map_or(0, |(_, count)| *count)
            }
            Order::Buffer | Order::Cut | Order::Shadow | Order::Mark(_) | Order::Drop => 0,
        }
    }

    /// Carries `order` out; returns the packet-ins to process now, in the switch's order.
    #[must_use = "what is returned is held nowhere else"]
    pub fn order(&mut self, order: Order) -> VecDeque<P> {
        self.assert_invariants();
        // The winner of a race may see the markers of slower candidates after its release.
        if self.mode == Mode::Process && matches!(order, Order::Buffer | Order::Shadow) {
            self.marks.clear();
        }
        match order {
            Order::Buffer => self.mode = Mode::Buffer,
            Order::Shadow => self.mode = Mode::Shadow,
            Order::Cut => (self.early, self.overflows) = (self.len(), Overflows::default()),
            Order::Mark(candidate) => {
                if self.marks.iter().all(|(marked, _)| *marked != candidate) {
                    self.marks.push((candidate, self.len()));
                    let Overflows { count, before } = &mut self.overflows;
                    before.extend((*count > 0).then_some((candidate, *count)));
                }
            }
            Order::Choose(candidate) => {
                let before = self.take_before(candidate);
                self.marks.clear();
                self.overflows.count -= self.lost_by(order);
                self.overflows.before.clear();
                return before;
            }
            Order::Release => {
                self.remove(self.early);
                self.early = 0;
                return self.empty(Mode::Process);
            }
            Order::ReleaseAll => return self.empty(Mode::Process),
            Order::Drop => drop(self.empty(Mode::Discard)),
        }
        VecDeque::new()
    }

    fn assert_invariants(&self) {
        debug_assert!(
            matches!(self.mode, Mode::Buffer | Mode::Shadow)
                || self.len() == 0 && self.taken.is_empty(),
            "a gate that processes or discards holds nothing"
        );
        debug_assert!(self.early <= self.len(), "the cut lies within what is held");
        debug_assert!(self.marks.iter().all(|it| it.1 <= self.len()), "so does each mark");
        debug_assert!(self.marks.is_sorted_by_key(|it| it.1), "marks have the order of the stream");
    }

    /// Lets go of everything: what came before the cut, what was taken over, what came since.
    fn empty(&mut self, mode: Mode) -> VecDeque<P> {
        let mut all = self.remove(self.early);
        all.extend(std::mem::take(&mut self.taken));
        all.extend(self.remove(self.len()));
        (self.mode, self.early, self.overflows) = (mode, 0, Overflows::default());
        self.marks.clear();
        all
    }

    fn len(&self) -> usize {
        self.held.size().packets
    }

    fn entries(&self, places: Range<usize>) -> impl Iterator<Item = &P> {
        places.map(|place| self.held.at(place))
    }

    fn remove(&mut self, oldest: usize) -> VecDeque<P> {
        (0..oldest).filter_map(|_| self.held.remove_oldest()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Numbers, each with its bytes.
    type List = VecDeque<(u32, usize)>;

    impl Line<u32> for List {
        fn size(&self) -> Limit {
            Limit { packets: self.len(), bytes: self.iter().map(|(_, bytes)| bytes).sum() }
        }

        fn at(&self, place: usize) -> &u32 {
            &self[place].0
        }

        fn add(&mut self, entry: u32, bytes: usize) {
            self.push_back((entry, bytes));
        }

        fn remove_oldest(&mut self) -> Option<u32> {
            self.pop_front().map(|(entry, _)| entry)
        }
    }

    fn gate_with(orders: &[Order]) -> Gate<u32, List> {
        let mut gate = Gate::on(List::new(), Limit { packets: 3, bytes: 1_000 });
        for &order in orders {
            assert!(gate.order(order).is_empty());
        }
        gate
    }

    #[test]
    fn an_heir_processes_all_that_it_heard() {
        let mut gate = gate_with(&[Order::Buffer]);
        let _ = gate.offer(1, 10);
        let _ = gate.order(Order::Cut);
        let _ = gate.offer(2, 10);
        assert_eq!(gate.order(Order::ReleaseAll), [1, 2]);
    }

    #[test]
    fn a_source_that_chooses_processes_what_came_before_that_marker() {
        let mut gate = gate_with(&[Order::Shadow, Order::Mark(NodeId(1))]);
        let _ = gate.offer(1, 10);
        assert!(gate.order(Order::Mark(NodeId(2))).is_empty());
        let _ = gate.offer(2, 10);
        assert!(gate.order(Order::Mark(NodeId(1))).is_empty(), "the first counts");
        assert_eq!(gate.order(Order::Choose(NodeId(2))), [1]);
        assert_eq!((gate.mode(), gate.held()), (Mode::Shadow, 1));
        assert_eq!(gate.order(Order::Release), [2]);
    }

    #[test]
    fn a_late_marker_of_one_race_does_not_count_in_the_next() {
        let mut gate =
            gate_with(&[Order::Buffer, Order::Release, Order::Mark(NodeId(1)), Order::Shadow]);
        let _ = gate.offer(1, 10);
        assert!(gate.order(Order::Mark(NodeId(1))).is_empty());
        assert_eq!(gate.order(Order::Choose(NodeId(1))), [1]);
    }

    #[test]
    fn a_backup_gives_up_what_came_before_the_winner_s_marker_once() {
        let mut gate = gate_with(&[Order::Buffer]);
        let _ = gate.offer(1, 10);
        assert!(gate.order(Order::Cut).is_empty());
        let _ = gate.offer(2, 10);
        assert!(gate.take_before(NodeId(1)).is_empty(), "its marker has not come");
        assert!(gate.order(Order::Mark(NodeId(1))).is_empty());
        let _ = gate.offer(3, 10);
        assert_eq!(gate.take_before(NodeId(1)), [1, 2]);
        assert!(gate.take_before(NodeId(1)).is_empty());
        assert!(gate.kept().eq(&[3]));
    }

    #[test]
    fn what_another_kept_comes_before_what_was_heard_since_the_cut() {
        let mut gate = gate_with(&[Order::Buffer]);
        let _ = gate.offer(1, 10);
        let _ = gate.order(Order::Cut);
        let _ = gate.offer(4, 10);
        gate.take_over(vec![2, 3]);
        assert!(gate.kept().eq(&[2, 3, 4]));
        assert_eq!(gate.held(), 3);
        assert_eq!(gate.order(Order::Release), [2, 3, 4]);
        assert_eq!(gate.offer(5, 10), Verdict::Process(5));
    }

    #[test]
    fn what_another_kept_may_come_before_the_cut_is_known() {
        let mut gate = gate_with(&[Order::Buffer]);
        gate.take_over(vec![1, 2]);
        let _ = gate.offer(2, 10);
        assert!(gate.order(Order::Cut).is_empty());
        let _ = gate.offer(3, 10);
        assert_eq!(
            gate.order(Order::Release),
            [1, 2, 3],
            "only what was heard before the cut is dropped"
        );
    }

    #[test]
    fn what_another_kept_and_tells_again_is_not_kept_for_the_next_time() {
        for order in [Order::ReleaseAll, Order::Drop] {
            let mut gate = gate_with(&[Order::Buffer, order]);
            gate.take_over(vec![1]);
            assert!(gate.order(Order::Buffer).is_empty());
            assert_eq!(gate.held(), 0, "{order:?}");
        }
    }

    #[test]
    fn what_a_choice_lets_through_makes_room() {
        let mut gate = gate_with(&[Order::Shadow]);
        assert_eq!(gate.offer(1, 900), Verdict::Held);
        assert!(gate.order(Order::Mark(NodeId(1))).is_empty());
        assert_eq!(gate.order(Order::Choose(NodeId(1))), [1]);
        assert_eq!(gate.offer(2, 900), Verdict::Held);
    }

    #[test]
    fn both_bounds_hold_and_what_is_refused_comes_back() {
        let mut gate = gate_with(&[Order::Shadow]);
        assert_eq!(gate.offer(1, 1_001), Verdict::Overflow(1));
        for packet in 0..3 {
            assert_eq!(gate.offer(packet, 10), Verdict::Held);
        }
        assert_eq!(gate.offer(9, 10), Verdict::Overflow(9));
        assert_eq!(gate.order(Order::Release), [0, 1, 2]);
    }

    #[test]
    fn what_finds_no_room_is_lost_only_at_the_node_that_had_to_answer_it() {
        let winner = NodeId(2);
        let [mut source, target] =
            [(Order::Shadow, Order::Mark(winner)), (Order::Buffer, Order::Cut)].map(
                |(mode, cut)| {
                    let mut gate = gate_with(&[mode]);
                    (0..5).for_each(|packet| _ = gate.offer(packet, 10));
                    assert!(gate.order(cut).is_empty());
                    (5..9).for_each(|packet| _ = gate.offer(packet, 10));
                    gate
                },
            );
        assert_eq!((source.lost_by(Order::Choose(winner)), target.lost_by(Order::Release)), (2, 4));
        assert_eq!(source.order(Order::Choose(winner)), [0, 1, 2]);
        assert_eq!([Order::Drop, Order::Release].map(|order| source.lost_by(order)), [0, 4]);
    }

    #[test]
    fn a_standby_discards_and_forgets() {
        let mut gate = gate_with(&[Order::Buffer]);
        let _ = gate.offer(1, 10);
        assert!(gate.order(Order::Drop).is_empty());
        assert_eq!(gate.offer(2, 10), Verdict::Discarded(2));
        assert!(gate.order(Order::ReleaseAll).is_empty());
    }
}
