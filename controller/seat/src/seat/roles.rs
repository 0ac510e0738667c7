//! Has the switch agree with the log about this node's role, outside of hand-overs.
//!
//! A switch may have no roles, or answer as if it had. Then the log and the lease decide alone who serves it.

use super::cx::Cx;
use super::requests::Request;
use super::view::LogView;
use super::{Io, Refused, SeatEvent};
use crate::reconcile::{self, Event, Reconciler};
use migration::Token;
use openflow::channel::SwitchInfo;
use openflow::{ErrorCode, Message, Role, RoleRequest, Version};
use std::time::Duration;

/// This node's role at the switch.
#[derive(Clone, Debug)]
pub(super) struct Roles {
    reconciler: Reconciler,
    /// Counts the looks from a start that differs by switch, so that the routine ones of a large cluster are spread.
    looks: u32,
    /// When this node learnt that the switch is its own, until the switch agrees.
    claimed_at: Option<Duration>,
}

/// What the other parts must follow.
pub(super) enum Change {
    /// An owner that answers already has the role which its migration needs.
    MayJoin,
    /// This node answers for the switch from now on.
    Answers,
    /// The switch has restarted, and has lost all that it was told.
    Restarted,
}

/// Time between looks at the role that the switch gives this node.
pub(super) const LOOK_EVERY: Duration = Duration::from_secs(2);

impl Roles {
    pub(super) fn new(info: &SwitchInfo) -> Self {
        let reconciler = match info.version {
            Version::V1_0 => Reconciler::new(info.role).without_looks(),
            _ => Reconciler::new(info.role),
        };
        Self { reconciler, looks: info.dpid.0 as u32, claimed_at: None }
    }

    pub(super) fn reconciler(&self) -> &Reconciler {
        &self.reconciler
    }

    /// Records since when the log has this node as the owner, if it does.
    pub(super) fn claim_since(&mut self, now: Option<Duration>) {
        self.claimed_at = now;
    }

    /// Adopts the role that a hand-over has won.
    pub(super) fn assume(&mut self, role: Role, token: Token) {
        self.reconciler.assume(role, token);
        self.claimed_at = None;
    }

    /// Counts a look; returns whether to ask the switch. A routine look waits for its turn.
    pub(super) fn is_look_due(&mut self, log: &LogView) -> bool {
        self.looks = self.looks.wrapping_add(1);
        !self.reconciler.is_settled() || self.looks.is_multiple_of(log.slowness())
    }

    /// Counts the next look now, if it would not ask the switch; returns whether it has.
    pub(super) fn skip_look(&mut self, log: &LogView) -> bool {
        let skips = self.reconciler.is_settled()
            && !self.looks.wrapping_add(1).is_multiple_of(log.slowness());
        self.looks = self.looks.wrapping_add(skips.into());
        skips
    }

    /// Takes in what happened; each of the steps that it returns goes to [`Self::apply`].
    pub(super) fn handle(&mut self, event: Event) -> Vec<reconcile::Action> {
        let mut steps = Vec::new();
        self.reconciler.handle(event, &mut steps);
        steps
    }

    pub(super) fn apply(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        step: reconcile::Action,
    ) -> Option<Change> {
        match step {
            reconcile::Action::Look => {
                cx.request(Request::Role, &request(Role::NoChange, cx.view.log.token))
            }
            reconcile::Action::Claim(role, token) => {
                cx.request(Request::Role, &request(role, token))
            }
            reconcile::Action::Settled(role) | reconcile::Action::LeaseOnly(role) => {
                return self.settle(cx, role);
            }
            reconcile::Action::Advance(id) => _ = cx.out.send(&request(Role::Slave, id)),
            reconcile::Action::Restarted => {
                cx.out.report(SeatEvent::SwitchRestarted);
                return Some(Change::Restarted);
            }
            // The node's presence round tells the log, whose token then grows beyond it.
            reconcile::Action::Newer(id) => cx.out.report(SeatEvent::NewerElection(id)),
        }
        None
    }

    /// The switch agrees with the log about this node's role, or has none to give.
    fn settle(&mut self, cx: &mut Cx<'_, impl Io>, role: Role) -> Option<Change> {
        let (log, me) = (&cx.view.log, cx.out.me());
        let owners_role = if log.is_equal { Role::Equal } else { Role::Master };
        let owns = role == owners_role && log.owner == Some(me);
        // An owner that holds back behind an early marker takes nothing over.
        let awaits_move = cx.gate.awaits_move();
        mark!(owner_gets_role_behind_early_marker, owns && awaits_move);
        if !owns || awaits_move || cx.gate.is_open() || cx.gate.is_suspended() {
            return (owns && log.running.is_some()).then_some(Change::MayJoin);
        }
        cx.out.look_at_clock();
        let after = self.claimed_at.take().map(|at| cx.out.now().saturating_sub(at));
        cx.out.report(SeatEvent::Answers { role, token: log.token, after });
        Some(Change::Answers)
    }
}

/// Reports that the switch has refused the reconciler's request; returns what that means to it.
pub(super) fn refusal(out: &mut impl Io, code: ErrorCode) -> Event {
    out.report(SeatEvent::Refused(Refused::Role, code));
    if code == ErrorCode::ROLE_STALE { Event::Refused } else { Event::Unsupported }
}

/// Returns the request for `role`, with `token` as its generation id.
pub(super) fn request(role: Role, token: Token) -> Message {
    Message::RoleRequest(RoleRequest::new(role, token.into()))
}
