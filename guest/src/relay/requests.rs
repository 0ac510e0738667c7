//! The way from the guest to the switch. Requests keep their order, so a barrier waits behind a write that waits.

use super::duty::Need;
use super::{Duty, Relay, STALE_AFTER, Tables};
use crate::reserved::{Reach, reach};
use crate::wanted::Request;
use crate::{Count, Host};
use migration::NodeId;
use migration::seat::Say;
use openflow::{
    BufferId, BundleAdd, BundleControl, BundleControlType, ErrorCode, Message, MultipartRequest,
    MultipartRequestBody, Xid,
};
use std::time::Duration;

/// Where a write goes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Route {
    Switch,
    Owner(NodeId),
    /// It is only remembered.
    Nowhere,
}

/// Requests that may wait. Beyond that, the oldest is treated as a standby's.
const MAX_WAITING: usize = 16_384;

impl Relay {
    pub(super) fn submit(&mut self, host: &mut impl Host, mut request: Request) {
        match (&mut request.message, request.xid) {
            (Message::PacketOut(out), Some(_)) => match (self.judge(out), host.say()) {
                (Need::Needless, _) => return host.count(Count::Suppressed),
                (Need::Needed, Say::Theirs(owner)) => {
                    host.send_to_owner(owner, &request.message);
                    return host.count(Count::Forwarded);
                }
                (Need::Needed | Need::Unknown, _) => {}
            },
            (Message::FlowMod(flow), Some(_)) if self.copies.contains(flow.buffer_id, &[]) => {
                flow.buffer_id = BufferId::NO_BUFFER
            }
            // The switch may wait for this guest to be ready, which needs the features.
            (Message::FeaturesRequest, _) => {
                self.send(host, &request);
                return;
            }
            _ => {}
        }
        self.wanted.look_for_claim(&request, host.say(), host.now());
        self.waiting.push_back((request, host.now()));
        self.follow(host);
    }

    /// Deals with the waiting requests, up to the first write that has no route yet.
    pub(super) fn work_off(&mut self, host: &mut impl Host) {
        while let Some((request, at)) = self.waiting.pop_front() {
            let is_done = match (request.message.changes_switch(), self.route(host, at)) {
                (true, Some(route)) => self.write(host, &request, route),
                (true, None) => false,
                // The owner's guest must see the effect of its suppressed writes.
                (false, None) if host.say() == Say::Ours => false,
                (false, _) => self.send(host, &request),
            };
            if !is_done {
                return self.waiting.push_front((request, at));
            }
            self.take_over(host);
        }
    }

    /// Sends a request to the switch; returns whether the fence lets it through.
    pub(super) fn send(&mut self, host: &mut impl Host, request: &Request) -> bool {
        let Request { xid, message } = request;
        let sent = host.send_to_switch(message, self.xids.continued(*xid, message));
        sent.inspect(|sent| self.xids.note(*xid, *sent, message)).is_some()
    }

    fn route(&self, host: &impl Host, at: Duration) -> Option<Route> {
        match (host.say(), &self.tables) {
            (Say::Ours, Tables::InLine) => Some(Route::Switch),
            (Say::Theirs(_), _) if self.duty == Duty::Off => Some(Route::Nowhere),
            (Say::Theirs(owner), _) => Some(Route::Owner(owner)),
            _ if self.waiting.len() >= MAX_WAITING => Some(Route::Nowhere),
            // An inventory has a deadline of its own.
            (Say::Ours, _) => None,
            (Say::Undecided | Say::Vacant, _) => {
                (host.now() >= at + STALE_AFTER).then_some(Route::Nowhere)
            }
        }
    }

    /// Carries a write out; returns `false` if the fence stops it.
    fn write(&mut self, host: &mut impl Host, write: &Request, route: Route) -> bool {
        let outcome = match (&write.message, write.xid) {
            (Message::BundleAdd(add), Some(xid)) => match reach(&add.message, host.declared()) {
                Reach::Forbidden(code) => Err(code),
                Reach::Clear | Reach::Wide => self.bundles.add(xid, add),
            },
            (Message::BundleControl(control), Some(xid)) => {
                self.control_bundle(host, xid, control, route)
            }
            (message, _) => match (reach(message, host.declared()), route) {
                (Reach::Forbidden(code), _) => Err(code),
                (Reach::Clear, Route::Switch) => {
                    if !self.send(host, write) {
                        return false;
                    }
                    self.note(host, write, Count::Sent);
                    Ok(())
                }
                (_, route) => {
                    self.divert(host, write, route);
                    Ok(())
                }
            },
        };
        if let Err(code) = outcome {
            self.refuse(host, write, code);
        }
        true
    }

    /// Deals with a write that does not go to the switch as it is.
    fn divert(&mut self, host: &mut impl Host, write: &Request, route: Route) {
        match route {
            Route::Owner(owner)
                if is_answer(&write.message) && !self.wanted.is_claimed(&write.message) =>
            {
                host.send_to_owner(owner, &write.message);
                self.note(host, write, Count::Forwarded);
            }
            Route::Switch => {
                self.note(host, write, Count::Suppressed);
                self.tables = Tables::Unknown;
            }
            Route::Owner(_) | Route::Nowhere => {
                self.note(host, write, Count::Suppressed);
                self.answer_suppressed(host, write);
                // An inventory that is under way goes on, or a flood would keep it from ending. Its difference includes flow-mods.
                let is_routine =
                    matches!(write.message, Message::PacketOut(_) | Message::FlowMod(_));
                if !(is_routine && matches!(self.tables, Tables::Surveying(_))) {
                    self.tables = Tables::Unknown;
                }
            }
        }
    }

    fn note(&mut self, host: &mut impl Host, write: &Request, count: Count) {
        host.count(count);
        // A forwarded write may be lost, so it is remembered like a suppressed one.
        if self.wanted.note(write, host.now(), count == Count::Sent).is_err() {
            host.count(Count::Forgotten);
        }
    }

    /// Answers a suppressed multipart request, because the guest waits for its reply.
    fn answer_suppressed(&mut self, host: &mut impl Host, write: &Request) {
        let Message::MultipartRequest(request) = &write.message else { return };
        match request.body {
            _ if request.has_more() => {}
            MultipartRequestBody::TableFeatures(_) => {
                let read = MultipartRequest::new(MultipartRequestBody::TableFeatures(vec![]));
                self.send(
                    host,
                    &Request { xid: write.xid, message: Message::MultipartRequest(read) },
                );
            }
            _ => self.refuse(host, write, ErrorCode::BAD_REQUEST_IS_SLAVE),
        }
    }

    fn control_bundle(
        &mut self,
        host: &mut impl Host,
        xid: Xid,
        control: &BundleControl,
        route: Route,
    ) -> Result<(), ErrorCode> {
        let of_kind = |kind| Message::BundleControl(BundleControl { kind, ..control.clone() });
        if control.kind != BundleControlType::CommitRequest {
            let kind = self.bundles.control(control)?;
            self.tell(host, xid, of_kind(kind));
            return Ok(());
        }
        let messages = self.bundles.take(control.bundle_id)?.into_iter();
        let writes: Vec<_> =
            messages.map(|(xid, message)| Request { xid: Some(xid), message }).collect();
        let is_clear = writes.iter().all(|it| reach(&it.message, host.declared()) == Reach::Clear);
        if route == Route::Switch && is_clear && self.send_bundle(host, xid, control, &writes) {
            writes.iter().for_each(|write| self.note(host, write, Count::Sent));
        } else {
            writes.iter().for_each(|write| self.divert(host, write, route));
            self.tell(host, xid, of_kind(BundleControlType::CommitReply));
        }
        Ok(())
    }

    /// Sends a whole bundle; returns whether the fence lets all of it through.
    fn send_bundle(
        &mut self,
        host: &mut impl Host,
        xid: Xid,
        commit: &BundleControl,
        writes: &[Request],
    ) -> bool {
        let BundleControl { bundle_id, flags, .. } = *commit;
        let open = BundleControl {
            bundle_id,
            flags,
            kind: BundleControlType::OpenRequest,
            properties: vec![],
        };
        let add = |write: &Request| {
            let message = Box::new(write.message.clone());
            let add = BundleAdd { bundle_id, flags, message, properties: vec![] };
            Request { xid: write.xid, message: Message::BundleAdd(add) }
        };
        let open = Request { xid: None, message: Message::BundleControl(open) };
        let commit = Request { xid: Some(xid), message: Message::BundleControl(commit.clone()) };
        let mut all = [open].into_iter().chain(writes.iter().map(add)).chain([commit]);
        all.all(|request| self.send(host, &request))
    }
}

/// Returns whether a write can answer a packet-in, and means the same on any node's connection.
pub(super) fn is_answer(write: &Message) -> bool {
    matches!(
        write,
        Message::PacketOut(_)
            | Message::FlowMod(_)
            | Message::GroupMod(_)
            | Message::MeterMod(_)
            | Message::PortMod(_)
    )
}
