//! The flow that asks the controller about every packet that no other flow takes: whether it is at the switch, and
//! when it is put there again.
//!
//! ```text
//!            FLOW_REMOVED, or a comparison without it: at once; after a pause if that keeps happening
//!   There ───────────────────────────────────────────────────────────────────────────────────────────> put again
//!            the switch refuses it: after a pause, which grows
//! ```
//!
//! Without that flow a switch drops what it does not know, and nobody hears of it. The switch tells of its removal, but
//! not if it was replaced, or if the message was lost with a session: so the owner also asks now and then.

use openflow::{
    FlowMod, FlowRemoved, FlowStats, FlowStatsRequest, Match, MultipartRequest,
    MultipartRequestBody, PortNo, Version, Xid,
};
use std::time::Duration;

/// What the owner of a switch knows of that flow.
#[derive(Clone, Debug, Default)]
pub(super) struct MissFlow {
    /// When it was sent last.
    put_at: Option<Duration>,
    /// Since when it is missing, and is to be put at the earliest.
    missing: Option<Duration>,
    /// When it would be missing next if it went every [`LOSS_EVERY`].
    next_loss: Duration,
    /// Times in a row that the switch refused it.
    refusals: u32,
    /// The question under way, when it was asked, and whether the flow is in what has come of the answer.
    question: Option<(Xid, Duration, bool)>,
    /// Whether the switch does not answer such questions.
    mute: bool,
    compared_at: Option<Duration>,
}

/// What is to be done.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Task {
    /// Send the flow.
    Put,
    /// Ask whether the switch has it.
    Compare,
}

/// Time between two comparisons.
const COMPARE_EVERY: Duration = Duration::from_secs(4);
/// Time that a switch has for an answer, before the question counts as lost.
const TIMEOUT: Duration = Duration::from_secs(30);
/// How often a flow that keeps going is put again, after [`LOSSES_AT_ONCE`] times without a pause.
const LOSS_EVERY: Duration = Duration::from_secs(5);
const LOSSES_AT_ONCE: u32 = 16;
/// The longest pause after a refusal is two to this power, in seconds.
const MAX_DOUBLINGS: u32 = 6;
/// How long an error may be on its way.
const SETTLED_AFTER: Duration = Duration::from_secs(1);

impl MissFlow {
    /// Records that the flow is on its way to the switch.
    pub(super) fn put(&mut self, now: Duration) {
        (self.put_at, self.missing) = (Some(now), None);
        // What was asked before says nothing about it.
        (self.question, self.compared_at) = (None, Some(now));
    }

    /// Records that the switch does not have the flow any more.
    pub(super) fn lose(&mut self, now: Duration) {
        if self.missing.is_some() {
            return;
        }
        self.next_loss = self.next_loss.max(now) + LOSS_EVERY;
        let at = self.next_loss.saturating_sub(LOSS_EVERY * LOSSES_AT_ONCE);
        self.missing = Some(now.max(at));
    }

    /// Records that the switch has refused the flow; returns whether that is new.
    pub(super) fn refuse(&mut self, now: Duration) -> bool {
        self.refusals += 1;
        self.missing = Some(now + pause(self.refusals));
        self.refusals == 1
    }

    /// Returns whether the flow is to be put again.
    pub(super) fn is_missing(&self) -> bool {
        self.missing.is_some()
    }

    /// Returns whether the switch refuses the flow, as far as is known.
    pub(super) fn is_refused(&self) -> bool {
        self.refusals > 0
    }

    /// Returns whether the switch has just turned out to take a flow that it had refused.
    pub(super) fn takes_it_again(&mut self, now: Duration) -> bool {
        let is_taken = self.put_at.is_some_and(|at| now >= at + SETTLED_AFTER);
        let is_new = self.refusals > 0 && self.missing.is_none() && is_taken;
        if is_new {
            self.refusals = 0;
        }
        is_new
    }

    /// Returns what is due. Comparisons are rarer by the factor `slowness`.
    pub(super) fn due(&mut self, now: Duration, slowness: u32) -> Option<Task> {
        if let Some(at) = self.missing {
            return (now >= at).then_some(Task::Put);
        }
        if self.question.is_some_and(|(_, asked_at, _)| now >= asked_at + TIMEOUT) {
            (self.question, self.mute) = (None, true);
        }
        let is_due = self.compared_at.is_none_or(|at| now >= at + COMPARE_EVERY * slowness);
        (is_due && !self.mute && self.question.is_none()).then_some(Task::Compare)
    }

    /// Records that the question was sent.
    pub(super) fn ask(&mut self, xid: Xid, now: Duration) {
        (self.question, self.compared_at) = (Some((xid, now, false)), Some(now));
    }

    /// Takes in a part of the answer to `xid`, if that is the question; `more` is to come or not.
    pub(super) fn learn(
        &mut self,
        xid: Xid,
        flows: &[FlowStats],
        miss: &FlowMod,
        more: bool,
        now: Duration,
    ) {
        let Some((_, _, found)) = self.question.as_mut().filter(|question| question.0 == xid)
        else {
            return;
        };
        let is_miss = |flow: &FlowStats| is_miss(miss, flow.cookie, flow.priority, &flow.fields);
        *found |= flows.iter().any(is_miss);
        if more {
            return;
        }
        if !std::mem::take(found) {
            self.lose(now);
        }
        self.question = None;
    }

    /// Records that the switch refused a message; returns whether it was the question.
    pub(super) fn is_question(&mut self, xid: Xid) -> bool {
        let is_question = self.question.take_if(|question| question.0 == xid).is_some();
        self.mute |= is_question;
        is_question
    }
}

/// Returns the question which flows lead to the controller as `miss` does; OpenFlow 1.0 cannot ask for a cookie.
pub(super) fn question(miss: &FlowMod, version: Version) -> MultipartRequest {
    let (cookie, cookie_mask) = match version {
        Version::V1_0 => (0, 0),
        Version::V1_3 | Version::V1_4 | Version::V1_5 => (miss.cookie, u64::MAX),
    };
    let request = FlowStatsRequest {
        table_id: miss.table_id,
        out_port: PortNo::CONTROLLER,
        cookie,
        cookie_mask,
        ..FlowStatsRequest::all()
    };
    MultipartRequest::new(MultipartRequestBody::Flow(request))
}

/// Returns whether `removed` was the flow.
pub(super) fn was_miss(miss: &FlowMod, removed: &FlowRemoved) -> bool {
    is_miss(miss, removed.cookie, removed.priority, &removed.fields)
}

/// Returns whether `flow` is what puts it there.
pub(super) fn puts_miss(miss: &FlowMod, flow: &FlowMod) -> bool {
    is_miss(miss, flow.cookie, flow.priority, &flow.fields) && flow.command == miss.command
}

fn is_miss(miss: &FlowMod, cookie: u64, priority: u16, fields: &Match) -> bool {
    (cookie, priority) == (miss.cookie, miss.priority) && fields.fields().is_empty()
}

fn pause(doublings: u32) -> Duration {
    Duration::from_secs(1 << doublings.min(MAX_DOUBLINGS))
}

#[cfg(test)]
mod tests {
    use super::*;
    use network::miss;
    use openflow::{FlowModFlags, Message, TableId, key};

    const S: Duration = Duration::from_secs(1);

    /// Does what is due every tenth of a second; returns how often the flow was put.
    fn keep(
        miss_flow: &mut MissFlow,
        seconds: u32,
        mut after: impl FnMut(&mut MissFlow, Duration),
    ) -> u32 {
        let mut puts = 0;
        for tenth in 0..seconds * 10 {
            let now = S * 1_000 + S * tenth / 10;
            if miss_flow.due(now, 1) == Some(Task::Put) {
                miss_flow.put(now);
                puts += 1;
                after(miss_flow, now);
            }
        }
        puts
    }

    fn stats(flow: &FlowMod) -> FlowStats {
        FlowStats {
            table_id: flow.table_id,
            duration_sec: 0,
            duration_nsec: 0,
            priority: flow.priority,
            idle_timeout: 0,
            hard_timeout: 0,
            flags: FlowModFlags::empty(),
            importance: 0,
            cookie: flow.cookie,
            packet_count: 0,
            byte_count: 0,
            other_stats: vec![],
            fields: flow.fields.clone(),
            instructions: flow.instructions.clone(),
        }
    }

    #[test]
    fn what_somebody_deletes_now_and_then_is_put_back_at_once() {
        let mut miss_flow = MissFlow::default();
        miss_flow.put(Duration::ZERO);
        for second in (100..110).chain(120..125) {
            miss_flow.lose(S * second);
            assert_eq!(miss_flow.due(S * second, 1), Some(Task::Put), "{second}");
            miss_flow.put(S * second);
        }
    }

    #[test]
    fn a_switch_that_throws_it_out_at_once_is_no_loop() {
        let mut miss_flow = MissFlow::default();
        miss_flow.lose(S * 1_000);
        let puts = keep(&mut miss_flow, 1_000, MissFlow::lose);
        assert!((200..220).contains(&puts), "{puts} times in 1,000 s");
    }

    #[test]
    fn a_switch_that_refuses_it_is_asked_ever_more_rarely_and_told_once() {
        let mut miss_flow = MissFlow::default();
        let mut told = 0;
        miss_flow.lose(S * 1_000);
        let puts = keep(&mut miss_flow, 1_000, |miss_flow, now| {
            told += u32::from(miss_flow.refuse(now));
            assert!(!miss_flow.takes_it_again(now + S));
        });
        assert!((10..30).contains(&puts), "{puts} times in 1,000 s");
        assert_eq!(told, 1);
        miss_flow.put(S * 3_000);
        assert!(!miss_flow.takes_it_again(S * 3_000), "an error may be on its way");
        assert!(miss_flow.takes_it_again(S * 3_001));
        assert!(!miss_flow.takes_it_again(S * 3_002), "it was already reported");
    }

    #[test]
    fn a_comparison_finds_what_no_message_told() {
        let (mut miss_flow, miss) = (MissFlow::default(), miss());
        assert_eq!(
            miss_flow.due(Duration::ZERO, 1),
            Some(Task::Compare),
            "a new owner asks at once"
        );
        miss_flow.ask(Xid(1), Duration::ZERO);
        let others = miss.clone().with_cookie(7);
        let learnt = miss.clone().with_match(Match::any().with(key::IN_PORT, PortNo(1)));
        miss_flow.learn(Xid(1), &[stats(&others), stats(&miss)], &miss, true, S);
        miss_flow.learn(Xid(1), &[], &miss, false, S);
        assert_eq!(miss_flow.due(S, 1), None);
        assert_eq!(miss_flow.due(COMPARE_EVERY, 1), Some(Task::Compare));
        miss_flow.ask(Xid(2), COMPARE_EVERY);
        miss_flow.learn(Xid(1), &[], &miss, false, COMPARE_EVERY);
        assert_eq!(miss_flow.due(COMPARE_EVERY, 1), None, "an answer to something else");
        miss_flow.learn(Xid(2), &[stats(&others), stats(&learnt)], &miss, false, COMPARE_EVERY);
        assert_eq!(miss_flow.due(COMPARE_EVERY, 1), Some(Task::Put));
    }

    #[test]
    fn who_does_not_answer_is_not_asked_again() {
        let mut refuses = MissFlow::default();
        refuses.ask(Xid(1), Duration::ZERO);
        assert!(!refuses.is_question(Xid(2)));
        assert!(refuses.is_question(Xid(1)));
        let mut says_nothing = MissFlow::default();
        says_nothing.ask(Xid(1), Duration::ZERO);
        for miss_flow in [&mut refuses, &mut says_nothing] {
            assert!((1..1_000).all(|second| miss_flow.due(S * second, 1).is_none()));
        }
    }

    #[test]
    fn the_question_is_about_the_table_of_the_flow() {
        let miss = miss().with_table(TableId(100));
        for version in Version::ALL {
            let question = question(&miss, version);
            let MultipartRequestBody::Flow(asked) = &question.body else { panic!() };
            assert_eq!(asked.table_id, TableId(100));
            let message = Message::MultipartRequest(question);
            assert!(openflow::encode(version, Xid(1), &message, &mut vec![]).is_ok(), "{version}");
        }
        assert!(puts_miss(&miss, &miss));
        assert!(!puts_miss(&miss, &FlowMod::delete().with_cookie(miss.cookie)));
    }
}
