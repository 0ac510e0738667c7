//! Keeps the pipeline at a switch: reads what is there, and sends the difference.
//!
//! ```text
//!   Unknown ──> Reading ──> Idle ⇄ Sending
//!      ^                     │ a flow was removed, the count differs, or time has passed
//!      └─────────────────────┘
//! ```
//!
//! A change adds the new flows, waits for a barrier, adds the flows that lead to them, and then deletes the old ones. If the switch
//! refuses a rule, the old list stays in force; without one, no packet passes.

use super::found::Found;
use super::{COPY_METER, FLOOD_METER, Section, Stage};
use crate::declared::{Sender, cookie};
use crate::policy::rules::digest;
use openflow::{
    BandEffect, ErrorCode, FlowMod, FlowRemovedReason, FlowStats, FlowStatsRequest, Message,
    MeterBand, MeterFlags, MeterMod, MultipartReply, MultipartReplyBody, MultipartRequest,
    MultipartRequestBody, Version, Xid, ofctl,
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// Installs the pipeline of one switch, while this node owns it.
#[derive(Debug, Default)]
pub(crate) struct Installer {
    state: State,
    /// The flows that the switch has or was sent, by cookie, with a digest of their instructions.
    installed: BTreeMap<u64, u64>,
    /// The sections that `installed` consists of; none right after a reading.
    sections: Option<Vec<Section>>,
    queue: VecDeque<Change>,
    /// The messages that the next barrier confirms, with the cookies of those that add flows.
    sent: Vec<(Xid, Option<u64>)>,
    meters: Meters,
    /// What the first reading showed, until it is taken.
    found: Option<Found>,
    has_read: bool,
    /// Whether the flows are to be read again, once the switch has answered.
    is_in_doubt: bool,
    count_at: Duration,
    read_at: Duration,
    refusal: Option<(Stage, ErrorCode)>,
    /// Readings in a row that followed a refusal or a loss.
    failures: u32,
}

#[derive(Debug)]
enum State {
    /// The flows are read at this time.
    Unknown(Duration),
    Reading {
        xid: Xid,
        since: Duration,
        flows: BTreeMap<u64, u64>,
        found: Option<Box<Found>>,
    },
    Counting {
        xid: Xid,
        since: Duration,
    },
    Idle,
    Sending {
        barrier: Xid,
        since: Duration,
    },
}

#[derive(Debug)]
enum Change {
    Add(Section, usize),
    /// What follows waits until the switch has taken what came before.
    Wait,
    Delete(u64),
}

#[derive(Debug, Default)]
struct Meters {
    request: Option<Xid>,
    are_supported: bool,
    are_installed: bool,
}

/// Messages that are sent before a barrier.
const BATCH: usize = 1_000;
const TIMEOUT: Duration = Duration::from_secs(30);
/// Time between counts, which show that a flow was replaced, and between readings, which show that one was modified.
const COUNT_EVERY: Duration = Duration::from_secs(4);
const READ_EVERY: Duration = Duration::from_secs(60);
const READ_EVERY_PER_FLOW: Duration = Duration::from_millis(10);
/// How often flows that keep disappearing are installed without a pause, and the longest pause as a power of two seconds.
const LOSSES_AT_ONCE: u32 = 16;
const MAX_DOUBLINGS: u32 = 4;

impl Default for State {
    fn default() -> Self {
        Self::Unknown(Duration::ZERO)
    }
}

impl Installer {
    /// Forgets what the switch has: it may have restarted.
    pub(crate) fn forget(&mut self) {
        *self = Self { has_read: self.has_read, refusal: self.refusal, ..Self::default() };
    }

    /// Returns whether it knows what the switch has, and waits for nothing.
    pub(crate) fn is_idle(&self) -> bool {
        matches!(self.state, State::Idle)
    }

    /// Returns whether the switch has confirmed the last plan, as far as it took it.
    pub(crate) fn is_done(&self) -> bool {
        matches!(self.state, State::Idle | State::Counting { .. })
            && self.sections.is_some()
            && !self.is_in_doubt
    }

    /// Returns whether the switch may have lost flows since it confirmed a plan.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.is_in_doubt || matches!(self.state, State::Unknown(_))
    }

    pub(crate) fn has_meters(&self) -> bool {
        self.meters.are_supported
    }

    /// Returns the stage of a flow that the switch refuses, and its error.
    pub(crate) fn refusal(&self) -> Option<(Stage, ErrorCode)> {
        self.refusal
    }

    /// Returns whether the switch refuses a part of its rules.
    pub(crate) fn lacks_rules(&self) -> bool {
        self.refusal.is_some_and(|(stage, _)| stage <= Stage::Rules)
    }

    pub(crate) fn take_found(&mut self) -> Option<Found> {
        self.found.take()
    }

    /// Sends what is due.
    pub(crate) fn advance(&mut self, now: Duration, sender: &mut dyn Sender) {
        let is_watched = !self.installed.is_empty() || self.refusal.is_some();
        match self.state {
            State::Reading { since, .. }
            | State::Counting { since, .. }
            | State::Sending { since, .. } => {
                if now >= since + TIMEOUT {
                    self.state = State::Unknown(now);
                }
            }
            State::Unknown(at) if now >= at => self.read(now, sender),
            State::Unknown(_) => {}
            State::Idle if self.is_in_doubt => {
                self.failures += 1;
                self.state =
                    State::Unknown(now + pause(self.failures.saturating_sub(LOSSES_AT_ONCE)));
                self.advance(now, sender);
            }
            State::Idle if !self.queue.is_empty() => self.send(now, sender),
            State::Idle if is_watched && now >= self.read_at => self.read(now, sender),
            State::Idle if is_watched && now >= self.count_at => {
                self.count_at = now + COUNT_EVERY;
                if let Some(xid) = sender.send(&request(MultipartRequestBody::Aggregate(ours()))) {
                    self.state = State::Counting { xid, since: now };
                }
            }
            State::Idle => {}
        }
    }

    /// Makes the switch have these sections. It must be [idle](Self::is_idle); a section that is the same allocation is not compared.
    pub(crate) fn install(
        &mut self,
        sections: Vec<Section>,
        now: Duration,
        sender: &mut dyn Sender,
    ) {
        let before = self.sections.replace(sections.clone());
        let is_same = |place: usize| {
            before.as_ref().is_some_and(|it| Arc::ptr_eq(&it[place], &sections[place]))
        };
        let changed: Vec<usize> = (0..sections.len()).filter(|place| !is_same(*place)).collect();
        if before.is_none() {
            self.refusal = None;
        }
        let mut old: BTreeSet<u64> = match &before {
            Some(before) => {
                changed.iter().flat_map(|place| before[*place].iter()).map(|it| it.cookie).collect()
            }
            None => self.installed.keys().copied().collect(),
        };
        let mut entries = Vec::new();
        for section in changed.into_iter().map(|place| &sections[place]) {
            for (index, flow) in section.iter().enumerate() {
                old.remove(&flow.cookie);
                let change = || Change::Add(Arc::clone(section), index);
                match Stage::of(flow.cookie) {
                    _ if self.installed.contains_key(&flow.cookie) => {}
                    Some(Stage::Entry | Stage::Select) => entries.push((flow, change())),
                    _ => self.queue.push_back(change()),
                }
            }
        }
        // The list is chosen before packets are sent to it, and the rules are in force before anything is forwarded.
        entries.sort_by_key(|(flow, _)| std::cmp::Reverse((Stage::of(flow.cookie), flow.priority)));
        self.queue.extend((!entries.is_empty()).then_some(Change::Wait));
        self.queue.extend(entries.into_iter().map(|(_, change)| change));
        // Cookies sort by stage, so entries go first.
        self.queue.extend(old.into_iter().map(Change::Delete));
        if !self.queue.is_empty() {
            self.send(now, sender);
        }
    }

    /// Takes in a message of the switch; returns whether it was the installer's.
    pub(crate) fn handle(&mut self, xid: Xid, message: &Message, now: Duration) -> bool {
        match message {
            Message::BarrierReply => self.confirm(xid),
            Message::MultipartReply(reply) => self.handle_reply(xid, reply, now),
            Message::Error(error) => self.handle_error(xid, error.code, now),
            Message::FlowRemoved(removed) if self.installed.contains_key(&removed.cookie) => {
                if removed.reason == FlowRemovedReason::HARD_TIMEOUT {
                    self.installed.remove(&removed.cookie);
                    self.sections = None;
                } else {
                    self.is_in_doubt = true;
                }
                true
            }
            Message::FlowRemoved(removed) => Stage::of(removed.cookie).is_some(),
            _ => false,
        }
    }

    fn read(&mut self, now: Duration, sender: &mut dyn Sender) {
        self.meters.request = sender.send(&request(MultipartRequestBody::MeterFeatures));
        let Some(xid) = sender.send(&request(MultipartRequestBody::Flow(ours()))) else { return };
        self.queue.clear();
        self.meters.are_installed &= !self.is_in_doubt() && self.refusal.is_none();
        self.is_in_doubt = false;
        let found = (!self.has_read).then(Box::default);
        self.state = State::Reading { xid, since: now, flows: BTreeMap::new(), found };
    }

    fn handle_reply(&mut self, xid: Xid, reply: &MultipartReply, now: Duration) -> bool {
        match (&mut self.state, &reply.body) {
            (_, MultipartReplyBody::MeterFeatures(features))
                if self.meters.request == Some(xid) =>
            {
                let counts_packets =
                    features.capabilities & u32::from(MeterFlags::PKTPS.bits()) != 0;
                self.meters.are_supported = counts_packets && features.max_meter >= FLOOD_METER.0.0;
            }
            (State::Counting { xid: asked, .. }, MultipartReplyBody::Aggregate(stats))
                if *asked == xid =>
            {
                self.is_in_doubt |= stats.flow_count as usize != self.installed.len();
                self.failures = self.failures.saturating_sub(1);
                self.state = State::Idle;
            }
            (State::Reading { xid: asked, flows, found, .. }, MultipartReplyBody::Flow(part))
                if *asked == xid =>
            {
                flows.extend(
                    part.iter().map(|flow: &FlowStats| (flow.cookie, digest(&flow.instructions))),
                );
                if let Some(found) = found {
                    part.iter().for_each(|flow| found.learn(flow));
                }
                if !reply.has_more() {
                    self.finish_reading(now);
                }
            }
            _ => return false,
        }
        true
    }

    fn finish_reading(&mut self, now: Duration) {
        let State::Reading { mut flows, found, .. } =
            std::mem::replace(&mut self.state, State::Idle)
        else {
            return;
        };
        // A modified flow keeps its cookie. It counts as missing, so it is replaced.
        flows.retain(|cookie, has| {
            self.installed.get(cookie).is_none_or(|had| had == has || *had == UNKNOWN)
        });
        self.read_at = now + READ_EVERY + READ_EVERY_PER_FLOW * flows.len() as u32;
        self.count_at = now + COUNT_EVERY;
        (self.installed, self.sections, self.has_read) = (flows, None, true);
        self.found = found.map(|found| *found);
    }

    fn handle_error(&mut self, xid: Xid, code: ErrorCode, now: Duration) -> bool {
        if let Some(&(_, cookie)) = self.sent.iter().find(|(sent, _)| *sent == xid) {
            match cookie {
                _ if code == ErrorCode::BAD_REQUEST_IS_SLAVE => self.is_in_doubt = true,
                Some(cookie) => self.refuse(cookie, code, now),
                // A meter that exists is as good as a new one.
                None => {}
            }
            return true;
        }
        match self.state {
            State::Reading { xid: asked, .. } if asked == xid => {
                self.state = State::Unknown(now + TIMEOUT)
            }
            State::Counting { xid: asked, .. } if asked == xid => self.state = State::Idle,
            _ => return self.confirm(xid) || self.meters.request == Some(xid),
        }
        true
    }

    fn refuse(&mut self, cookie: u64, code: ErrorCode, now: Duration) {
        self.installed.remove(&cookie);
        if self.refusal.is_none() {
            self.failures += 1;
            self.read_at = now + pause(self.failures);
        }
        self.refusal = self
            .refusal
            .into_iter()
            .chain(Stage::of(cookie).map(|it| (it, code)))
            .min_by_key(|it| it.0);
    }

    fn confirm(&mut self, xid: Xid) -> bool {
        let is_ours = matches!(self.state, State::Sending { barrier, .. } if barrier == xid);
        if is_ours {
            self.state = State::Idle;
        }
        is_ours
    }

    fn send(&mut self, now: Duration, sender: &mut dyn Sender) {
        self.sent.clear();
        let barrier =
            self.send_batch(now, sender).and_then(|()| sender.send(&Message::BarrierRequest));
        self.state =
            barrier.map_or(State::Unknown(now), |barrier| State::Sending { barrier, since: now });
    }

    /// Returns `None` if a message may not be sent.
    fn send_batch(&mut self, now: Duration, sender: &mut dyn Sender) -> Option<()> {
        while self.sent.len() < BATCH {
            let is_rule = |cookie| matches!(Stage::of(cookie), Some(Stage::Select | Stage::Rules));
            match self.queue.pop_front() {
                None | Some(Change::Wait) => break,
                Some(Change::Add(section, index)) => self.add(&section[index], now, sender)?,
                Some(Change::Delete(cookie)) if self.lacks_rules() && is_rule(cookie) => {}
                Some(Change::Delete(cookie)) => {
                    let deletion = FlowMod::delete().with_cookie_filter(cookie, u64::MAX);
                    self.sent.push((sender.send(&Message::FlowMod(deletion))?, None));
                    self.installed.remove(&cookie);
                }
            }
        }
        Some(())
    }

    fn add(&mut self, flow: &FlowMod, now: Duration, sender: &mut dyn Sender) -> Option<()> {
        let stage = Stage::of(flow.cookie);
        if stage == Some(Stage::Select) && self.lacks_rules() {
            return Some(());
        }
        if stage >= Some(Stage::Port)
            && self.meters.are_supported
            && !std::mem::replace(&mut self.meters.are_installed, true)
        {
            for (id, rate) in [COPY_METER, FLOOD_METER] {
                let band = MeterBand { rate, burst_size: rate / 2, effect: BandEffect::Drop };
                let meter = MeterMod::add(id, MeterFlags::PKTPS | MeterFlags::BURST, vec![band]);
                self.sent.push((sender.send(&Message::MeterMod(meter))?, None));
            }
        }
        let message = Message::FlowMod(flow.clone());
        // Only a flood to a thousand ports is too long for a message.
        let fits = |version| ofctl::can_say(version, &message).is_ok();
        if stage >= Some(Stage::Flood) && !fits(Version::V1_3) && !fits(Version::V1_5) {
            self.refuse(flow.cookie, ErrorCode::BAD_ACTION_TOO_MANY, now);
            return Some(());
        }
        self.sent.push((sender.send(&message)?, Some(flow.cookie)));
        self.installed.insert(flow.cookie, UNKNOWN);
        Some(())
    }
}

/// The digest of a flow that the switch has not reported yet. A switch may describe a flow in other words than it was given.
const UNKNOWN: u64 = 0;

fn ours() -> FlowStatsRequest {
    FlowStatsRequest {
        cookie: cookie::PIPELINE,
        cookie_mask: cookie::MASK,
        ..FlowStatsRequest::all()
    }
}

fn request(body: MultipartRequestBody) -> Message {
    Message::MultipartRequest(MultipartRequest::new(body))
}

fn pause(failures: u32) -> Duration {
    failures
        .checked_sub(1)
        .map_or(Duration::ZERO, |it| Duration::from_secs(1 << it.min(MAX_DOUBLINGS)))
}
