//! What a session asks of the switch about roles, and what it makes of the answers.
//!
//! A switch may have no roles, or answer as if it had. Then the log and the lease decide alone who serves it, and a
//! hand-over's requests for a role count as granted once all that was sent before them has taken effect.

use super::{Guarantees, Io, Refused, Seat, SeatEvent};
use crate::Token;
use crate::engine::{self, SwitchEvent};
use crate::gate::{Mode, Order};
use crate::reconcile::{self, Wanted};
use network::App;
use openflow::{
    ErrorCode, GenerationId, Message, MultipartRequest, MultipartRequestBody, Role, RoleRequest,
    Version, Xid,
};

impl<A: App> Seat<A> {
    pub(super) fn want(&mut self, out: &mut impl Io, wanted: Wanted) {
        self.reconcile(out, reconcile::Event::Wanted(wanted));
    }

    /// Asks for a role in a hand-over.
    pub(super) fn ask_role(
        &mut self,
        out: &mut impl Io,
        role: Role,
        generation: GenerationId,
    ) -> Xid {
        let xid = if self.reconciler.support().roles {
            request(out, role, generation)
        } else {
            out.send(&Message::BarrierRequest)
        };
        self.party_role = Some((xid, role));
        xid
    }

    /// Asks a switch that has roles which one this node has; the answer shows on the card.
    pub(super) fn look(&self, out: &mut impl Io, token: Token) {
        if self.reconciler.support().roles {
            request(out, Role::NoChange, token.into());
        }
    }

    /// Returns the role that the hand-over asked for with `xid`, if it did.
    fn asked_by_party(&self, xid: Xid) -> Option<Role> {
        let is_last = self.party.as_ref().is_some_and(|party| party.role_request == Some(xid));
        self.party_role.filter(|(asked, _)| is_last && *asked == xid).map(|(_, role)| role)
    }

    /// Takes in the answer to a hand-over's request for a role, if `xid` was one; returns whether it was.
    pub(super) fn grant_party(&mut self, out: &mut impl Io, xid: Xid) -> bool {
        let asked = self.asked_by_party(xid);
        // Some switches call everybody master, and none grants another role than the one that was asked for.
        if let Some(role) = asked {
            self.drive(out, engine::Event::Switch(SwitchEvent::RoleReply(role)));
        }
        asked.is_some()
    }

    pub(super) fn handle_role(
        &mut self,
        out: &mut impl Io,
        xid: Xid,
        role: Role,
        generation: GenerationId,
    ) {
        if !self.grant_party(out, xid) && self.role_request == Some(xid) {
            self.role_request = None;
            self.reconcile(out, reconcile::Event::Seen(role, generation));
        }
        // An id that follows no claim says nothing about elections, and the log must not count by it.
        let keeps = self.reconciler.support().generations;
        let generation = if keeps { generation } else { GenerationId::UNDEFINED };
        self.show(out, |status| (status.role, status.generation) = (role, generation));
    }

    /// Takes in that the switch refused a request for a role, if `xid` was one; returns whether it was.
    pub(super) fn handle_role_refused(
        &mut self,
        out: &mut impl Io,
        xid: Xid,
        code: ErrorCode,
    ) -> bool {
        let is_stale = code == ErrorCode::ROLE_STALE;
        if self.asked_by_party(xid).is_some() {
            out.report(SeatEvent::Refused(Refused::PartyRole, code));
            if is_stale {
                self.drive(out, engine::Event::Switch(SwitchEvent::RoleRefused));
            } else {
                self.grant_party(out, xid);
            }
            return true;
        }
        if self.role_request != Some(xid) {
            return false;
        }
        self.role_request = None;
        out.report(SeatEvent::Refused(Refused::Role, code));
        let event =
            if is_stale { reconcile::Event::Refused } else { reconcile::Event::Unsupported };
        self.reconcile(out, event);
        true
    }

    pub(super) fn reconcile(&mut self, out: &mut impl Io, event: reconcile::Event) {
        let mut actions = Vec::new();
        self.reconciler.handle(event, &mut actions);
        self.show_guarantees(out);
        for action in actions {
            match action {
                reconcile::Action::Look => {
                    let token = GenerationId(self.log.token.0);
                    self.role_request = Some(request(out, Role::NoChange, token));
                }
                reconcile::Action::Claim(role, token) => {
                    self.role_request = Some(request(out, role, token.into()));
                }
                reconcile::Action::Settled(role) | reconcile::Action::LeaseOnly(role) => {
                    self.settled(out, role);
                }
                reconcile::Action::Restarted => {
                    out.report(SeatEvent::SwitchRestarted);
                    out.send(&self.async_masks());
                    self.forget_meter(out);
                    if self.gate.mode() == Mode::Process {
                        self.furnish(out);
                    }
                }
                // The node's presence round tells the log, whose token then grows beyond it.
                reconcile::Action::Newer(generation) => {
                    out.report(SeatEvent::NewerElection(generation));
                }
            }
        }
    }

    /// The switch agrees with the log about this node's role, or has none to give.
    fn settled(&mut self, out: &mut impl Io, role: Role) {
        let equal = self.log.equals.contains(&out.me());
        let answers = role == if equal { Role::Equal } else { Role::Master };
        if !answers || self.log.owner != Some(out.me()) {
            return;
        }
        if self.gate.mode() == Mode::Process || self.suspended.is_some() {
            return;
        }
        out.look_at_clock();
        let after = self.claimed_at.take().map(|at| out.now().saturating_sub(at));
        out.report(SeatEvent::Answers { role, token: self.log.token, after });
        self.order(out, Order::ReleaseAll);
        // A migration that opened meanwhile waits for this.
        self.join_running(out);
    }

    /// Asks what the switch is: some are known for what they have no occasion to show.
    pub(super) fn ask_description(&mut self, out: &mut impl Io) {
        let request = MultipartRequest::new(MultipartRequestBody::Desc);
        out.send(&Message::MultipartRequest(request));
    }

    /// Records that the switch tells a controller when it loses its role.
    pub(super) fn learn_role_status(&mut self, out: &mut impl Io) {
        self.tells_role_status = self.exit.version > Version::V1_0;
        self.show_guarantees(out);
    }

    /// Shows what the switch lacks.
    fn show_guarantees(&mut self, out: &mut impl Io) {
        let support = self.reconciler.support();
        let guarantees = Guarantees {
            roles: support.roles,
            generations: support.generations && self.exit.version > Version::V1_0,
            role_status: self.tells_role_status,
        };
        let had_roles = self.status.guarantees.roles;
        self.show(out, |status| status.guarantees = guarantees);
        if had_roles != guarantees.roles {
            self.follow_delivery(out);
        }
    }
}

fn request(out: &mut impl Io, role: Role, generation_id: GenerationId) -> Xid {
    out.send(&Message::RoleRequest(RoleRequest::new(role, generation_id)))
}
