//! Keeps a session's role at the switch in step with the log.
//!
//! Wanted comes from the log, seen from the switch; what differs is claimed again. A switch that restarts
//! forgets its `generation_id` (Open vSwitch keeps it in memory), so an id that is undefined or older than
//! the one this session has claimed with means a restart: masks and flows are gone too.
//!
//! Not every switch has roles, and some answer as if they had. Such a switch is served under the lease alone:
//!
//! ```text
//! claim ──> granted, with the claim's generation id   the roles work
//!       ──> granted, with another generation id       ids are not kept: they tell of no restart
//!       ──> refused, or answered with another role    LeaseOnly; claimed again after a growing pause
//!       ──> refused as stale                          a newer election: look, and tell the log
//! ```

use migration::Token;
use openflow::{GenerationId, Role};
use std::mem::discriminant;

/// Reconciles one session with one switch.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(crate) struct Reconciler {
    wanted: Wanted,
    /// What the request under way asks for; `NoChange` only looks.
    asking: Option<Role>,
    /// Looks that were due since that request was sent.
    unanswered: u8,
    /// Newest token that the switch has granted this session a role with.
    granted: Option<Token>,
    seen: Option<Role>,
    failures: Failures,
    support: Support,
    /// What the switch last answered when it was asked for another role: it may say that to everybody, always.
    stuck_at: Option<Role>,
    /// Whether the switch tells a session its role when asked.
    tells_role: bool,
    /// Whether the switch had forgotten the generation id at the last look.
    forgot: bool,
    /// The last election that was newer than the log. It counts as one failure, however many claims it makes stale.
    newer: Option<GenerationId>,
}

/// What a switch has shown of how it keeps roles; it counts as able until it shows otherwise.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) struct Support {
    /// It grants the roles that it is asked for.
    pub roles: bool,
    /// It remembers the newest generation id that a role was claimed with.
    pub generations: bool,
}

/// Claims that failed in a row.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
struct Failures {
    /// How many, at most [`MAX_FAILURES`].
    count: u8,
    /// Looks to wait before the next claim.
    pause: u8,
}

/// Failures that still lengthen the pause: the longest is 31 looks.
const MAX_FAILURES: u8 = 6;
/// Failures in a row after which even a change of the log must wait for the end of the pause.
const HASTE: u8 = 3;
/// Looks for which an answer may stay out before the request counts as refused.
const MAX_UNANSWERED: u8 = 4;

/// What the log wants of this session.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(crate) enum Wanted {
    /// A hand-over decides: look at nothing, claim nothing.
    HandsOff,
    /// This node owns the switch.
    Master(Token),
    /// Another node owns it, or nobody does.
    Slave(Token),
    /// This node owns it in a group that has no master, or is a hot peer of its owner.
    Equal(Token),
}

/// What happened.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(crate) enum Event {
    /// The log wants this.
    Wanted(Wanted),
    /// The switch answered a role request.
    Seen(Role, GenerationId),
    /// The switch refused a role request as stale: it has heard of a newer election.
    Refused,
    /// The switch refused a role request for any other reason: it cannot do that.
    Unsupported,
    /// The switch says that it has changed this session's role.
    Changed,
    /// Time to look; comes at regular intervals.
    Tick,
}

/// What must be done.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(crate) enum Action {
    /// Sends `OFPT_ROLE_REQUEST(NOCHANGE)`.
    Look,
    /// Sends a role request.
    Claim(Role, Token),
    /// The switch gives this session the wanted role; said again at every look.
    Settled(Role),
    /// The switch does not give this session the wanted role, and never will: the lease alone decides who serves it.
    /// Said again at every look.
    LeaseOnly(Role),
    /// The switch has restarted: its masks and flows must be set again.
    Restarted,
    /// The switch has heard of a newer election than the log: the log's token must grow beyond this.
    Newer(GenerationId),
    /// Another controller's generation ids have wrapped, so no token can follow them. A request for `SLAVE` with this id takes the
    /// switch on, to where the owner's token is the newer one.
    Advance(Token),
}

impl Reconciler {
    /// Returns the reconciler of a session whose switch has just told this role.
    pub(crate) fn new(seen: Role) -> Self {
        Self {
            wanted: Wanted::HandsOff,
            asking: None,
            unanswered: 0,
            granted: None,
            seen: Some(seen),
            failures: Failures::default(),
            support: Support { roles: true, generations: true },
            stuck_at: None,
            tells_role: true,
            forgot: false,
            newer: None,
        }
    }

    /// Returns the same reconciler for a switch that can be asked for a role, but not which role a session has, as in
    /// OpenFlow 1.0.
    #[must_use]
    pub(crate) fn without_looks(self) -> Self {
        Self { tells_role: false, ..self }
    }

    /// Returns what the switch has shown of how it keeps roles.
    pub(crate) fn support(&self) -> Support {
        self.support
    }

    /// Returns whether the switch has given the wanted role, so that a look is only routine.
    pub(crate) fn is_settled(&self) -> bool {
        self.has_role() && self.asking.is_none() && self.failures.count == 0
    }

    /// Returns whether a switch with roles has refused this session the wanted one again and again.
    pub(crate) fn is_refused(&self) -> bool {
        self.support.roles && !self.has_role() && self.failures.count >= HASTE
    }

    fn has_role(&self) -> bool {
        self.wanted.role().is_some_and(|(role, _)| self.seen == Some(role))
    }

    /// Returns whether the switch has made this session a slave, and no request for another role is on its way.
    pub(crate) fn is_slave(&self) -> bool {
        matches!((self.wanted, self.seen), (Wanted::Slave(_), Some(Role::Slave)))
            && self.asking.is_none_or(|role| role == Role::NoChange)
    }

    /// Takes note that a hand-over ended with this role, granted with this token.
    pub(crate) fn assume(&mut self, role: Role, token: Token) {
        (self.seen, self.granted, self.asking) = (Some(role), Some(token), None);
        // The failures before a granted role are not in a row with those after it.
        if self.support.roles {
            self.failures = Failures::default();
        }
        self.wanted = match role {
            Role::Master => Wanted::Master(token),
            Role::Slave => Wanted::Slave(token),
            Role::Equal => Wanted::Equal(token),
            Role::NoChange => Wanted::HandsOff,
        };
    }

    /// Takes in what happened and appends what must be done, in order.
    pub(crate) fn handle(&mut self, event: Event, actions: &mut Vec<Action>) {
        match event {
            Event::Wanted(wanted) => self.handle_wanted(wanted, actions),
            Event::Seen(role, generation) => self.handle_seen(role, generation, actions),
            Event::Refused => {
                self.take_answer();
                let is_explained =
                    self.wanted.role().zip(self.newer).is_some_and(|((_, token), newer)| {
                        GenerationId::from(token).is_older_than(newer)
                    });
                if !is_explained {
                    self.failures.add();
                }
                if self.wanted != Wanted::HandsOff {
                    self.look(actions);
                }
            }
            Event::Unsupported => {
                let asked = self.take_answer();
                self.handle_unsupported(asked, actions);
            }
            Event::Changed => {
                if self.wanted != Wanted::HandsOff && self.asking.is_none() && self.support.roles {
                    self.look(actions);
                }
            }
            Event::Tick => self.handle_tick(actions),
        }
    }

    fn handle_wanted(&mut self, wanted: Wanted, actions: &mut Vec<Action>) {
        if wanted == self.wanted {
            return;
        }
        // A standby whose log was behind has made stale claims, which must not delay its take-over.
        if self.support.roles && discriminant(&wanted) != discriminant(&self.wanted) {
            self.failures = Failures::default();
        }
        self.wanted = wanted;
        self.take_answer();
        if wanted == Wanted::HandsOff {
            return;
        }
        // A switch that answers nonsense could have the log and this session drive each other.
        if self.failures.count < HASTE {
            self.claim(actions);
        }
        self.serve_without_roles(actions);
    }

    fn handle_tick(&mut self, actions: &mut Vec<Action>) {
        if self.wanted == Wanted::HandsOff {
            return;
        }
        if self.asking.is_some() {
            self.unanswered += 1;
            if self.unanswered >= MAX_UNANSWERED {
                self.handle(Event::Unsupported, actions);
            }
            return;
        }
        let may_claim = self.failures.wait();
        if self.support.roles {
            self.look(actions);
        } else {
            if may_claim {
                self.claim(actions);
            }
            self.serve_without_roles(actions);
        }
    }

    fn handle_unsupported(&mut self, asked: Option<Role>, actions: &mut Vec<Action>) {
        if asked == Some(Role::NoChange) {
            self.tells_role = false;
            return self.look(actions);
        }
        self.failures.add();
        self.support.roles = false;
        self.serve_without_roles(actions);
    }

    fn handle_seen(&mut self, role: Role, generation: GenerationId, actions: &mut Vec<Action>) {
        let asked = self.take_answer();
        self.seen = Some(role);
        let Some((wanted, token)) = self.wanted.role() else { return };
        if asked == Some(wanted) {
            self.handle_answer(role, generation, actions);
            return;
        }
        let newest = GenerationId::from(token);
        let keeps = self.support.generations;
        let is_old = generation == GenerationId::UNDEFINED
            || self.granted.is_some_and(|granted| generation.is_older_than(granted.into()));
        let mut forgotten = keeps && is_old;
        if forgotten && self.granted.take().is_some() {
            if std::mem::replace(&mut self.forgot, true) {
                // It took the id and lost it again: that is a quirk, not a restart.
                (self.support.generations, forgotten) = (false, false);
            } else {
                actions.push(Action::Restarted);
            }
        } else if !forgotten {
            self.forgot = false;
        }
        let keeps = self.support.generations;
        if keeps && generation != GenerationId::UNDEFINED && newest.is_older_than(generation) {
            if token.is_behind(generation) || token.is_far_behind(generation) {
                self.newer = Some(generation);
                actions.push(Action::Newer(generation));
            } else if wanted == Role::Master && self.failures.pause == 0 {
                let halfway = generation.0.wrapping_add(token.0.wrapping_sub(generation.0) / 2);
                actions.push(Action::Advance(Token(halfway)));
                self.claim(actions);
            }
        } else if role != wanted || (forgotten && wanted != Role::Equal) {
            if self.failures.pause == 0 {
                self.claim(actions);
            }
        } else if wanted == Role::Equal || generation == newest || !keeps {
            self.granted = wanted_token(wanted, token, generation);
            actions.push(Action::Settled(role));
        }
    }

    /// Takes in the answer to a claim of what is still wanted.
    fn handle_answer(&mut self, role: Role, generation: GenerationId, actions: &mut Vec<Action>) {
        let Some((wanted, token)) = self.wanted.role() else { return };
        // Only these claims carry one.
        if wanted != Role::Equal && generation != token.into() {
            self.support.generations = false;
        }
        if role == wanted {
            self.granted = wanted_token(wanted, token, generation);
            if self.support.roles || self.stuck_at != Some(role) {
                (self.failures, self.support.roles) = (Failures::default(), true);
                self.stuck_at = None;
            } else {
                self.failures.add();
            }
            actions.push(Action::Settled(role));
            return;
        }
        self.stuck_at = Some(role);
        self.failures.add();
        if self.failures.count == 1 {
            self.claim(actions);
        } else {
            self.support.roles = false;
            self.serve_without_roles(actions);
        }
    }

    /// Returns what the request under way asked for, which is over.
    fn take_answer(&mut self) -> Option<Role> {
        self.unanswered = 0;
        self.asking.take()
    }

    fn claim(&mut self, actions: &mut Vec<Action>) {
        if let Some((role, token)) = self.wanted.role() {
            (self.asking, self.unanswered) = (Some(role), 0);
            actions.push(Action::Claim(role, token));
        }
    }

    fn serve_without_roles(&self, actions: &mut Vec<Action>) {
        if let Some((role, _)) = self.wanted.role().filter(|_| !self.support.roles) {
            actions.push(Action::LeaseOnly(role));
        }
    }

    fn look(&mut self, actions: &mut Vec<Action>) {
        if self.tells_role {
            (self.asking, self.unanswered) = (Some(Role::NoChange), 0);
            return actions.push(Action::Look);
        }
        // What the switch last said stands.
        match self.wanted.role() {
            Some((wanted, _)) if self.seen == Some(wanted) => actions.push(Action::Settled(wanted)),
            Some(_) if self.failures.pause == 0 => self.claim(actions),
            Some(_) | None => {}
        }
    }
}

impl Failures {
    fn add(&mut self) {
        self.count = (self.count + 1).min(MAX_FAILURES);
        self.pause = (1 << (self.count - 1)) - 1;
    }

    /// Takes note that another look is due; returns whether the pause is over.
    fn wait(&mut self) -> bool {
        let is_over = self.pause == 0;
        self.pause = self.pause.saturating_sub(1);
        is_over
    }
}

impl Wanted {
    fn role(self) -> Option<(Role, Token)> {
        match self {
            Self::HandsOff => None,
            Self::Master(token) => Some((Role::Master, token)),
            Self::Slave(token) => Some((Role::Slave, token)),
            Self::Equal(token) => Some((Role::Equal, token)),
        }
    }
}

/// Returns the token that a switch which grants `wanted` has heard of: `EQUAL` tells it none.
fn wanted_token(wanted: Role, token: Token, generation: GenerationId) -> Option<Token> {
    match wanted {
        Role::Equal => (generation != GenerationId::UNDEFINED).then_some(Token(generation.0)),
        Role::Master | Role::Slave | Role::NoChange => Some(token),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::VecDeque;

    #[test]
    fn a_hot_peer_is_settled_whatever_the_generation_and_notices_a_restart() {
        let mut reconciler = Reconciler::new(Role::Slave);
        let claim = Action::Claim(Role::Equal, Token(7));
        assert_eq!(handle(&mut reconciler, Event::Wanted(Wanted::Equal(Token(7)))), [claim]);
        let granted = Event::Seen(Role::Equal, GenerationId(5));
        assert_eq!(handle(&mut reconciler, granted), [Action::Settled(Role::Equal)]);
        assert_eq!(handle(&mut reconciler, Event::Tick), [Action::Look]);
        assert_eq!(handle(&mut reconciler, granted), [Action::Settled(Role::Equal)]);
        assert_eq!(handle(&mut reconciler, Event::Tick), [Action::Look]);
        let restarted = Event::Seen(Role::Equal, GenerationId::UNDEFINED);
        let actions = handle(&mut reconciler, restarted);
        assert_eq!(actions, [Action::Restarted, Action::Settled(Role::Equal)]);
    }

    fn handle(reconciler: &mut Reconciler, event: Event) -> Vec<Action> {
        let mut actions = Vec::new();
        reconciler.handle(event, &mut actions);
        actions
    }

    fn settled(role: Role, token: u64) -> Reconciler {
        let mut reconciler = Reconciler::new(Role::Equal);
        reconciler.assume(role, Token(token));
        reconciler
    }

    #[test]
    fn an_owner_claims_and_settles() {
        let mut reconciler = Reconciler::new(Role::Equal);
        let wanted = Event::Wanted(Wanted::Master(Token(3)));
        assert_eq!(handle(&mut reconciler, wanted), [Action::Claim(Role::Master, Token(3))]);
        let seen = Event::Seen(Role::Master, GenerationId(3));
        assert_eq!(handle(&mut reconciler, seen), [Action::Settled(Role::Master)]);
        assert_eq!(handle(&mut reconciler, wanted), []);
    }

    #[test]
    fn a_lost_role_is_claimed_again() {
        let mut reconciler = settled(Role::Slave, 3);
        assert_eq!(handle(&mut reconciler, Event::Tick), [Action::Look]);
        assert_eq!(handle(&mut reconciler, Event::Tick), [], "one request at a time");
        let seen = Event::Seen(Role::Equal, GenerationId(3));
        assert_eq!(handle(&mut reconciler, seen), [Action::Claim(Role::Slave, Token(3))]);
    }

    #[test]
    fn a_switch_that_forgot_its_generation_has_restarted() {
        for generation in [GenerationId::UNDEFINED, GenerationId(2)] {
            let mut reconciler = settled(Role::Master, 3);
            handle(&mut reconciler, Event::Tick);
            let actions = handle(&mut reconciler, Event::Seen(Role::Master, generation));
            assert_eq!(actions, [Action::Restarted, Action::Claim(Role::Master, Token(3))]);
        }
    }

    #[test]
    fn a_newer_election_goes_to_the_log_and_is_not_fought() {
        let mut reconciler = settled(Role::Master, 3);
        assert_eq!(handle(&mut reconciler, Event::Refused), [Action::Look]);
        let seen = Event::Seen(Role::Slave, GenerationId(9));
        assert_eq!(handle(&mut reconciler, seen), [Action::Newer(GenerationId(9))]);
    }

    #[test]
    fn an_id_that_has_wrapped_is_taken_on_to_the_token() {
        let (token, seen) = (0xc3 << 56, GenerationId(0x21 << 56));
        let mut reconciler = settled(Role::Master, token);
        handle(&mut reconciler, Event::Refused);
        let actions = handle(&mut reconciler, Event::Seen(Role::Slave, seen));
        let [Action::Advance(step), Action::Claim(Role::Master, claim)] = actions[..] else {
            panic!("{actions:?}")
        };
        assert!(
            seen.is_older_than(step.into()) && GenerationId::from(step).is_older_than(claim.into())
        );
        assert_eq!(claim, Token(token));
    }

    #[test]
    fn a_hot_peer_that_was_demoted_claims_equal_again() {
        let mut reconciler = settled(Role::Equal, 3);
        handle(&mut reconciler, Event::Tick);
        let seen = Event::Seen(Role::Slave, GenerationId(3));
        assert_eq!(handle(&mut reconciler, seen), [Action::Claim(Role::Equal, Token(3))]);
    }

    #[test]
    fn during_a_hand_over_it_keeps_its_hands_off() {
        let mut reconciler = settled(Role::Master, 3);
        assert_eq!(handle(&mut reconciler, Event::Wanted(Wanted::HandsOff)), []);
        assert_eq!(handle(&mut reconciler, Event::Tick), []);
        assert_eq!(handle(&mut reconciler, Event::Seen(Role::Slave, GenerationId(9))), []);
    }

    /// Answers every request as `switch` does, with a tick in between, and returns all that was claimed.
    fn converse(
        reconciler: &mut Reconciler,
        ticks: usize,
        switch: impl Fn(Role, Token) -> Event,
    ) -> Vec<Action> {
        let (mut claims, mut todo) = (vec![], VecDeque::new());
        for _ in 0..ticks {
            todo.extend(handle(reconciler, Event::Tick));
            let mut answers = 0;
            while let Some(action) = todo.pop_front() {
                let answer = match action {
                    Action::Claim(role, token) => {
                        claims.push(action);
                        switch(role, token)
                    }
                    Action::Look => switch(Role::NoChange, Token(0)),
                    Action::Settled(_)
                    | Action::LeaseOnly(_)
                    | Action::Restarted
                    | Action::Newer(_)
                    | Action::Advance(_) => {
                        claims.push(action);
                        continue;
                    }
                };
                answers += 1;
                assert!(answers < 8, "a loop without a pause: {claims:?}");
                todo.extend(handle(reconciler, answer));
            }
        }
        claims
    }

    fn count(actions: &[Action], wanted: Action) -> usize {
        actions.iter().filter(|action| **action == wanted).count()
    }

    #[test]
    fn a_switch_without_roles_is_served_at_once_and_asked_again_ever_more_rarely() {
        let claim = Action::Claim(Role::Master, Token(3));
        for refusal in [Event::Unsupported, Event::Seen(Role::Slave, GenerationId(0))] {
            let mut reconciler = Reconciler::new(Role::Equal).without_looks();
            assert_eq!(handle(&mut reconciler, Event::Wanted(Wanted::Master(Token(3)))), [claim]);
            let mut actions = handle(&mut reconciler, refusal);
            if actions == [claim] {
                actions = handle(&mut reconciler, refusal);
            }
            assert_eq!(actions, [Action::LeaseOnly(Role::Master)], "{refusal:?}");
            assert!(!reconciler.support().roles);
            let actions = converse(&mut reconciler, 1_000, |_, _| refusal);
            let claims = count(&actions, claim);
            assert!((20..40).contains(&claims), "{claims} claims in 1,000 looks");
            assert!(count(&actions, Action::LeaseOnly(Role::Master)) >= 1_000);
        }
    }

    #[test]
    fn a_switch_that_grants_a_role_after_all_has_roles() {
        let mut reconciler = Reconciler::new(Role::Equal);
        handle(&mut reconciler, Event::Wanted(Wanted::Master(Token(3))));
        handle(&mut reconciler, Event::Unsupported);
        let actions = converse(&mut reconciler, 3, |_, token| {
            Event::Seen(Role::Master, GenerationId(token.0.max(3)))
        });
        assert!(actions.ends_with(&[Action::Settled(Role::Master)]), "{actions:?}");
        assert!(reconciler.support().roles);
    }

    #[test]
    fn who_always_answers_master_and_generation_0_is_neither_restarted_nor_asked_in_a_loop() {
        let answer = Event::Seen(Role::Master, GenerationId(0));
        for (wanted, settled) in [
            (Wanted::Master(Token(3)), Action::Settled(Role::Master)),
            (Wanted::Slave(Token(3)), Action::LeaseOnly(Role::Slave)),
        ] {
            let mut reconciler = Reconciler::new(Role::Master);
            let [first] = handle(&mut reconciler, Event::Wanted(wanted))[..] else { panic!() };
            assert!(matches!(first, Action::Claim(..)));
            handle(&mut reconciler, answer);
            let actions = converse(&mut reconciler, 100, |_, _| answer);
            assert_eq!(count(&actions, Action::Restarted), 0);
            assert!(count(&actions, settled) > 90, "{actions:?}");
            assert!(count(&actions, first) < 10);
            assert!(!reconciler.support().generations);
        }
    }

    #[test]
    fn who_grants_only_what_it_always_answers_has_no_roles() {
        let answer = Event::Seen(Role::Master, GenerationId(0));
        let mut reconciler = Reconciler::new(Role::Master);
        handle(&mut reconciler, Event::Wanted(Wanted::Slave(Token(3))));
        handle(&mut reconciler, answer);
        converse(&mut reconciler, 10, |_, _| answer);
        assert!(!reconciler.support().roles);
        handle(&mut reconciler, Event::Wanted(Wanted::Master(Token(4))));
        handle(&mut reconciler, answer);
        let actions = converse(&mut reconciler, 100, |_, _| answer);
        assert!(!reconciler.support().roles);
        assert!(count(&actions, Action::Claim(Role::Master, Token(4))) < 10, "{actions:?}");
    }

    #[test]
    fn a_generation_that_is_lost_after_every_claim_is_a_quirk_and_one_that_is_lost_once_a_restart()
    {
        let mut reconciler = settled(Role::Master, 3);
        let actions = converse(&mut reconciler, 20, |role, token| match role {
            Role::NoChange => Event::Seen(Role::Master, GenerationId(0)),
            role => Event::Seen(role, token.into()),
        });
        assert_eq!(count(&actions, Action::Restarted), 1);
        assert!(!reconciler.support().generations);
    }

    #[test]
    fn stale_answers_without_end_do_not_become_a_loop_through_the_log() {
        let mut reconciler = Reconciler::new(Role::Equal);
        let mut claims = 0;
        for token in 1..100 {
            let mut todo = handle(&mut reconciler, Event::Wanted(Wanted::Master(Token(token))));
            while let Some(action) = todo.pop() {
                todo.extend(match action {
                    Action::Claim(..) => {
                        claims += 1;
                        handle(&mut reconciler, Event::Refused)
                    }
                    Action::Look => {
                        let newer = Event::Seen(Role::Equal, GenerationId(token + 1));
                        handle(&mut reconciler, newer)
                    }
                    _ => vec![],
                });
            }
        }
        assert_eq!(claims, HASTE, "the rest waits for its pause");
        let granted = |role, token: Token| match role {
            Role::NoChange => Event::Seen(Role::Equal, GenerationId(99)),
            role => Event::Seen(role, token.into()),
        };
        let actions = converse(&mut reconciler, 40, granted);
        assert!(count(&actions, Action::Claim(Role::Master, Token(99))) > 0, "{actions:?}");
        assert!(reconciler.support().roles);
    }

    #[test]
    fn a_switch_that_never_answers_is_served_all_the_same() {
        let mut reconciler = Reconciler::new(Role::Equal);
        handle(&mut reconciler, Event::Wanted(Wanted::Master(Token(3))));
        let ticks = (0..MAX_UNANSWERED).flat_map(|_| handle(&mut reconciler, Event::Tick));
        assert_eq!(ticks.collect::<Vec<_>>(), [Action::LeaseOnly(Role::Master)]);
    }

    #[test]
    fn a_switch_that_tells_no_role_is_believed_what_it_granted() {
        let mut reconciler = settled(Role::Master, 3);
        assert_eq!(handle(&mut reconciler, Event::Tick), [Action::Look]);
        let settled = [Action::Settled(Role::Master)];
        assert_eq!(handle(&mut reconciler, Event::Unsupported), settled);
        assert_eq!(handle(&mut reconciler, Event::Tick), settled);
        assert!(reconciler.support().roles);
    }

    #[test]
    fn a_change_that_the_switch_tells_is_looked_at_once() {
        let mut reconciler = settled(Role::Master, 3);
        assert_eq!(handle(&mut reconciler, Event::Changed), [Action::Look]);
        for _ in 0..100 {
            assert_eq!(handle(&mut reconciler, Event::Changed), [], "it counts as no silence");
        }
    }

    #[test]
    fn stale_claims_of_a_standby_do_not_delay_its_take_over() {
        let (mut reconciler, mut actions) = (Reconciler::new(Role::Slave), Vec::new());
        for token in 1..=3 {
            reconciler.handle(Event::Wanted(Wanted::Slave(Token(token))), &mut actions);
            reconciler.handle(Event::Refused, &mut actions);
        }
        reconciler.handle(Event::Wanted(Wanted::Master(Token(5))), &mut actions);
        assert_eq!(actions.last(), Some(&Action::Claim(Role::Master, Token(5))));
    }
}
