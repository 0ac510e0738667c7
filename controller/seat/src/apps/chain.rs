//! Asks the applications about events, one application after the other, and many events at once.
//!
//! ```text
//!   jobs   [ done ] [ at application 2 ] [ at application 1 ] [ not asked yet ]
//!            takes effect next
//! ```
//!
//! Each application gets its events in the order in which they take effect, and answers each as if the earlier ones had. If one does
//! not, the chain restarts.

use super::agenda::Source;
use super::effects::is_flood;
use super::journal::identity;
use baton_app::protocol::{Command, Event, Reply};
use baton_app::{Manifest, Verdict};
use std::collections::VecDeque;

/// How an application serves this node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Presence {
    /// It answers.
    Up {
        /// Grows each time that it connects.
        connection: u64,
        /// What it has said of itself.
        manifest: Manifest,
    },
    /// It has failed. Events wait for it, or for another node.
    Away,
    /// It has been away for too long, and is skipped.
    Out,
    /// It is a service without a section, and is skipped.
    Idle,
}

/// The applications of a node, and the events of one switch that have not taken effect.
#[derive(Clone, Debug)]
pub(crate) struct Chain {
    apps: Vec<Member>,
    jobs: VecDeque<Job>,
    number: u64,
}

#[derive(Clone, Debug)]
struct Member {
    presence: Presence,
    /// Whether its copy of the state is the true one, with the changes of its waiting replies.
    is_loaded: bool,
    /// Whether its answer to [`Event::Gained`] has taken effect.
    has_gained: bool,
    /// Whether that answer was a failure.
    has_failed_gain: bool,
    /// Whether packets are dropped instead of skipping it.
    guards: bool,
    /// The identities of the events that were open when its last instance ended. One of them may have ended it.
    suspects: Vec<u64>,
    /// Questions after which those are forgotten, because another node has answered them.
    patience: usize,
}

/// One event on its way along the chain.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    /// The event.
    pub event: Event,
    /// The replies so far, each with the place of its application.
    pub replies: Vec<(usize, Reply)>,
    /// The item of an application's agenda that has caused it.
    pub(crate) source: Option<(usize, Source)>,
    /// Its time, once an application has been asked.
    pub(crate) unix_ms: Option<u64>,
    /// The applications that are still to see it.
    ahead: std::ops::Range<usize>,
    /// The number under which the first of them was asked.
    asked: Option<u64>,
    places: std::ops::Range<usize>,
}

/// A question to an application.
#[derive(Debug)]
pub(crate) struct Question<'a> {
    /// The application's place.
    pub app: usize,
    /// Whether it needs the state first.
    pub needs_state: bool,
    /// Whether the event may have ended an instance before.
    pub is_suspect: bool,
    /// The number that its reply repeats.
    pub number: u64,
    /// The event.
    pub event: &'a Event,
    /// Its time, which the first question sets.
    pub unix_ms: &'a mut Option<u64>,
}

/// Events of one switch that are asked at once.
pub(crate) const WINDOW: usize = 256;
/// Events besides packet-ins that wait for an application; further ones are dropped.
const MAX_JOBS: usize = 16_384;
/// Suspects are the oldest events, so they come again within a few windows, or never.
const PATIENCE: usize = 4 * WINDOW;

impl Chain {
    /// Returns a chain of applications that are away. Events get numbers above `number`.
    pub(crate) fn new(apps: usize, number: u64) -> Self {
        let member = Member {
            presence: Presence::Away,
            is_loaded: false,
            has_gained: false,
            has_failed_gain: false,
            guards: false,
            suspects: Vec::new(),
            patience: 0,
        };
        Self { apps: vec![member; apps], jobs: VecDeque::new(), number }
    }

    /// Returns how an application serves.
    pub(crate) fn presence(&self, app: usize) -> Presence {
        self.apps[app].presence
    }

    /// Records how an application serves; returns whether the chain has restarted for it.
    pub(crate) fn set_presence(&mut self, app: usize, presence: Presence) -> bool {
        let has_changed = self.apps[app].presence != presence;
        if has_changed {
            let open = self.jobs.iter().filter(|job| job.asked.is_some() && job.ahead.start == app);
            let open = Vec::from_iter(open.map(|job| identity(&job.event)));
            self.restart();
            let member = &mut self.apps[app];
            (member.presence, member.is_loaded, member.has_gained) = (presence, false, false);
            if presence == Presence::Away && !open.is_empty() {
                (member.suspects, member.patience) = (open, PATIENCE);
            }
        }
        has_changed
    }

    pub(crate) fn is_loaded(&self, app: usize) -> bool {
        self.apps[app].is_loaded
    }

    /// Returns a number that no other question has.
    pub(crate) fn next_number(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    /// Returns how many events wait.
    pub(crate) fn len(&self) -> usize {
        self.jobs.len()
    }

    /// Returns whether none does.
    pub(crate) fn is_empty(&self) -> bool {
        self.jobs.is_empty()
    }

    /// Adds an event for one application, or for all.
    pub(crate) fn push(&mut self, event: Event, only: Option<usize>) {
        let is_repeat = matches!(event, Event::Tick | Event::Changed)
            && self
                .jobs
                .iter()
                .any(|job| job.event == event && Some(job.places.start) == only && job.is_new());
        if !is_repeat && self.jobs.len() < MAX_JOBS {
            self.jobs
                .push_back(Job::new(event, only.map_or(0..self.apps.len(), |app| app..app + 1)));
        }
    }

    /// Adds an event of an application's agenda. A restart drops it, and the agenda adds it again.
    pub(crate) fn push_due(&mut self, app: usize, event: Event, source: Source) {
        self.jobs.push_back(Job { source: Some((app, source)), ..Job::new(event, app..app + 1) });
    }

    pub(crate) fn set_guards(&mut self, app: usize, guards: bool) {
        self.apps[app].guards = guards;
    }

    /// Returns the next event, if all its replies are there.
    pub(crate) fn complete(&self) -> Option<&Job> {
        self.jobs.front().filter(|job| job.ahead.is_empty())
    }

    /// Makes the replies of these applications to the next event failed ones.
    pub(crate) fn fail(&mut self, apps: &[usize], why: &str) {
        let replies = self.jobs.front_mut().into_iter().flat_map(|job| &mut job.replies);
        replies
            .filter(|(app, _)| apps.contains(app))
            .for_each(|(_, reply)| reply.error = Some(why.to_owned()));
    }

    /// Puts [`Event::Gained`] first for each application that lacks it. To be called before the first question after a restart.
    pub(crate) fn greet(&mut self) {
        for (app, member) in self.apps.iter().enumerate().rev() {
            let is_due = matches!(member.presence, Presence::Up { .. })
                && !member.has_gained
                && !member.is_loaded;
            if is_due && !self.is_gaining(app) {
                self.jobs.push_front(Job::new(Event::Gained, app..app + 1));
            }
        }
    }

    /// Takes in that the [`Event::Gained`] which was taken out has had no effect.
    pub(crate) fn fail_gain(&mut self, app: usize) {
        self.apps[app].has_failed_gain = true;
    }

    /// Adds that event again, if it has failed for an application.
    pub(crate) fn repeat_gain(&mut self, app: usize) {
        let member = &self.apps[app];
        if member.has_gained && member.has_failed_gain && !self.is_gaining(app) {
            self.push(Event::Gained, Some(app));
        }
    }

    fn is_gaining(&self, app: usize) -> bool {
        self.jobs.iter().any(|job| job.event == Event::Gained && job.places.start == app)
    }

    /// Asks each event as far along the chain as the order allows.
    pub(crate) fn ask(&mut self, mut ask: impl FnMut(Question<'_>)) {
        // Earlier events have been asked at all applications below this place.
        let mut open = self.apps.len();
        for job in self.jobs.iter_mut().take(2 * WINDOW) {
            while job.ahead.clone().next().is_some_and(|app| {
                matches!(self.apps[app].presence, Presence::Out | Presence::Idle)
            }) {
                let app = job.ahead.start;
                job.ahead.start += 1;
                if self.apps[app].guards && job.is_guarded() {
                    job.replies
                        .push((app, Reply { verdict: Verdict::Consume, ..Reply::default() }));
                    job.ahead.start = job.ahead.end;
                }
            }
            let Some(app) = job.ahead.clone().next() else { continue };
            let member = &mut self.apps[app];
            if job.asked.is_none() && app < open && member.presence != Presence::Away {
                self.number += 1;
                job.asked = Some(self.number);
                let needs_state = !std::mem::replace(&mut member.is_loaded, true);
                member.patience = member.patience.saturating_sub(1);
                let is_suspect =
                    member.patience > 0 && member.suspects.contains(&identity(&job.event));
                ask(Question {
                    app,
                    needs_state,
                    is_suspect,
                    number: self.number,
                    event: &job.event,
                    unix_ms: &mut job.unix_ms,
                });
            }
            open = open.min(app + usize::from(job.asked.is_some()));
        }
    }

    /// Takes in the replies of an application, in order. Those to questions before a restart are dropped.
    pub(crate) fn take_replies(&mut self, app: usize, replies: Vec<Reply>) {
        let mut jobs = self
            .jobs
            .iter_mut()
            .filter(|job| job.asked.is_some() && job.ahead.start == app)
            .peekable();
        for reply in replies {
            let Some(job) = jobs.next_if(|job| job.asked == Some(reply.number)) else { continue };
            let member = &mut self.apps[app];
            if member.patience > 0 && reply.error.is_none() {
                let cleared = identity(&job.event);
                member.suspects.retain(|suspect| *suspect != cleared);
            }
            let ends = matches!(job.event, Event::Packet(_))
                && (reply.verdict != Verdict::Pass || reply.error.is_some());
            (job.ahead.start, job.asked) = (if ends { job.ahead.end } else { app + 1 }, None);
            job.replies.push((app, reply));
        }
    }

    /// Returns the next event, and whether all its replies are there.
    pub(crate) fn next(&self) -> Option<(&Event, bool)> {
        self.jobs.front().map(|job| (&job.event, job.ahead.is_empty()))
    }

    /// Returns the application and the number of the oldest open question.
    pub(crate) fn awaited(&self) -> Option<(usize, u64)> {
        self.jobs.front().and_then(|job| Some((job.ahead.start, job.asked?)))
    }

    /// Takes the next event out, to let it take effect.
    pub(crate) fn pop(&mut self) -> Option<Job> {
        let job = self.jobs.pop_front()?;
        if job.event == Event::Gained {
            let member = &mut self.apps[job.places.start];
            (member.has_gained, member.has_failed_gain) = (true, false);
        }
        Some(job)
    }

    /// Returns whether the next event is a packet that the applications have passed on to forwarding, or flood.
    pub(crate) fn passes_next(&self) -> bool {
        let passes = |job: &Job| {
            job.replies.last().is_none_or(|(_, reply)| reply.verdict != Verdict::Consume)
                || job.floods()
        };
        matches!(self.next(), Some((Event::Packet(_), true)))
            && self.jobs.front().is_some_and(passes)
    }

    /// Forgets all questions and replies. The caller adds the packets and the agendas' events again; other events stay.
    pub(crate) fn restart(&mut self) {
        if self.jobs.iter().any(|job| !job.is_new()) {
            self.reload();
        }
        self.jobs.retain(|job| {
            job.source.is_none() && !matches!(job.event, Event::Packet(_) | Event::Gained)
        });
        self.jobs.iter_mut().for_each(|job| {
            (job.ahead, job.asked, job.replies) = (job.places.clone(), None, Vec::new())
        });
    }

    /// Has every application get the state again before its next event.
    pub(crate) fn reload(&mut self) {
        self.apps.iter_mut().for_each(|member| member.is_loaded = false);
    }

    /// Has every application get [`Event::Gained`] again.
    pub(crate) fn regain(&mut self) {
        self.apps.iter_mut().for_each(|member| member.has_gained = false);
    }

    /// Returns whether that event has taken effect for every application that is up.
    pub(crate) fn have_all_gained(&self) -> bool {
        self.apps.iter().all(|it| it.has_gained || !matches!(it.presence, Presence::Up { .. }))
    }

    /// Forgets all events, because the switch is another node's.
    pub(crate) fn clear(&mut self) {
        self.jobs.clear();
        self.apps
            .iter_mut()
            .for_each(|member| (member.is_loaded, member.has_gained) = (false, false));
    }
}

impl Job {
    /// Returns whether a reply may flood the event's packet.
    pub(crate) fn floods(&self) -> bool {
        self.replies.iter().flat_map(|(_, reply)| &reply.commands).any(|command| match command {
            Command::Forward(text) => {
                text.as_bytes().windows(5).any(|word| word.eq_ignore_ascii_case(b"flood"))
            }
            Command::Send { actions, data: None } => actions.iter().any(is_flood),
            _ => false,
        })
    }

    fn new(event: Event, places: std::ops::Range<usize>) -> Self {
        Self {
            event,
            source: None,
            unix_ms: None,
            replies: Vec::new(),
            ahead: places.clone(),
            asked: None,
            places,
        }
    }

    /// Returns whether it is a packet that a guard may have wanted: Baton's own flows have not sent it.
    fn is_guarded(&self) -> bool {
        use tables::Owner;
        matches!(&self.event, Event::Packet(it) if !matches!(Owner::of(it.cookie), Owner::Forwarding | Owner::Pipeline(_)))
    }

    fn is_new(&self) -> bool {
        self.asked.is_none() && self.replies.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_app::protocol::OwnedPacket;
    use openflow::PortNo;
    use proptest::prelude::*;

    const APPS: usize = 3;

    proptest! {
        /// Application `n` consumes the packets of port `n`.
        #[test]
        fn each_application_is_asked_in_the_order_in_which_events_take_effect(
            events in prop::collection::vec((any::<bool>(), 0..=APPS), 1..20),
            turns in prop::collection::vec(0..APPS, 0..80),
        ) {
            let mut chain = Chain::new(APPS, 0);
            for app in 0..APPS {
                chain.set_presence(app, Presence::Up { connection: 1, manifest: Manifest::default() });
            }
            let mut expected = [const { Vec::new() }; APPS];
            for (place, (is_packet, app)) in events.into_iter().enumerate() {
                let packet = OwnedPacket::new(PortNo(app as u32), vec![place as u8]);
                let (event, only) = if is_packet { (Event::Packet(packet), None) } else { (Event::Error(place.to_string()), Some(app % APPS)) };
                let readers = only.map_or(0..=app.min(APPS - 1), |app| app..=app);
                readers.for_each(|app| expected[app].push(event.clone()));
                chain.push(event, only);
            }
            let (mut asked, mut open) = ([const { Vec::new() }; APPS], [const { VecDeque::new() }; APPS]);
            for app in turns.into_iter().chain((0..APPS).cycle().take(200)) {
                chain.ask(|Question { app, number, event, .. }| {
                    let consumes = matches!(event, Event::Packet(it) if it.in_port.0 == app as u32);
                    let verdict = if consumes { Verdict::Consume } else { Verdict::Pass };
                    asked[app].push(event.clone());
                    open[app].push_back(Reply { number, verdict, ..Reply::default() });
                });
                chain.take_replies(app, Vec::from_iter(open[app].pop_front()));
                while chain.next().is_some_and(|(_, is_done)| is_done) {
                    chain.pop();
                }
            }
            prop_assert!(chain.is_empty());
            prop_assert_eq!(asked, expected);
        }
    }
}
