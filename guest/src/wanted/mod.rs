//! What a guest wants at a switch, and the writes that bring the switch in line with it.
//!
//! Other guests have written to the switch meanwhile, and not all of that is wrong: a user may have added a flow through one
//! guest's REST interface. So a take-over carries out the writes that were suppressed, and leaves the rest.
//!
//! A guest that begins by deleting all flows counts on knowing every flow. It *claims* the switch: its permanent flows, groups
//! and meters are remembered after they were sent, and each take-over restores them and deletes other permanent flows.
//!
//! A standby's guest that claims the switch *joins* a network that runs. If it wants the same permanent flows as the switch has,
//! it is configured like the owner's guest, and the flows that this has learnt stay. Floodlight cannot learn them again in the
//! middle of a path.

mod flows;
mod numbered;
mod settings;

use crate::inventory::Inventory;
use crate::place::{Filter, deletes, uses_group, uses_meter};
use flows::{Flows, is_permanent};
use migration::seat::Say;
use numbered::Numbered;
use openflow::{
    BufferId, FlowRemoved, FlowStatsRequest, GroupId, GroupMod, GroupModCommand, Message, MeterId,
    MeterMod, MeterModCommand, MultipartRequestBody, PortNo, Version, Xid,
};
use settings::Settings;
use std::time::Duration;

/// What one guest wants at one switch.
#[derive(Debug)]
pub(crate) struct Wanted {
    flows: Flows,
    groups: Numbered<GroupMod>,
    meters: Numbered<MeterMod>,
    settings: Settings,
    claims: bool,
    /// Whether the guest's last flow-mod was a claim, made as a standby.
    is_joining: bool,
    /// Nothing once the guest has added a flow.
    may_claim_until: Option<Duration>,
}

/// A message for the switch.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    /// The id under which this node's guest expects the answer, if the message is its own.
    pub(crate) xid: Option<Xid>,
    pub(crate) message: Message,
}

/// Something was forgotten for lack of room.
#[derive(Debug)]
pub(crate) struct Full;

/// Time from its handshake in which a guest claims the switch by deleting all flows.
const CLAIM_WITHIN: Duration = Duration::from_secs(5);

impl Wanted {
    pub(crate) fn new(version: Version, now: Duration) -> Self {
        Self {
            flows: Flows::new(version),
            groups: Numbered::default(),
            meters: Numbered::default(),
            settings: Settings::default(),
            claims: false,
            is_joining: false,
            may_claim_until: Some(now + CLAIM_WITHIN),
        }
    }

    /// Sees whether the guest claims the switch with a request that has just come.
    pub(crate) fn look_for_claim(&mut self, request: &Request, say: Say, now: Duration) {
        let message = match &request.message {
            Message::BundleAdd(add) => &add.message,
            message => message,
        };
        let (Some(_), Message::FlowMod(change)) = (request.xid, message) else { return };
        self.may_claim_until.take_if(|until| now >= *until || !deletes(change));
        let is_claim = self.may_claim_until.is_some() && Filter::of(change).selects_all();
        self.claims |= is_claim;
        self.is_joining = is_claim && matches!(say, Say::Theirs(_));
    }

    /// Records that the guest has asked for a role, which ends Floodlight's long handshake.
    pub(crate) fn role_requested(&mut self, now: Duration) {
        self.may_claim_until = self.may_claim_until.map(|_| now + CLAIM_WITHIN);
    }

    /// Takes in a write whose turn has come at the time `at`. If it `is_sent`, no take-over needs to repeat it.
    pub(crate) fn note(
        &mut self,
        write: &Request,
        at: Duration,
        is_sent: bool,
    ) -> Result<(), Full> {
        match &write.message {
            Message::FlowMod(_) | Message::GroupMod(_) | Message::MeterMod(_)
                if is_sent && !self.claims =>
            {
                Ok(())
            }
            Message::FlowMod(change) if self.is_joining && deletes(change) && !is_sent => {
                self.flows.join(at);
                Ok(())
            }
            Message::FlowMod(change) => self.flows.note(write.xid, change, at, is_sent),
            Message::GroupMod(change) => match change.command {
                GroupModCommand::Add | GroupModCommand::Modify => {
                    self.groups.put(write.xid, change)
                }
                GroupModCommand::Delete => {
                    self.flows.forget(|flow| uses_group(flow, change.group_id));
                    self.groups.delete(change.group_id.0, is_sent)
                }
                // Only the switch knows the resulting buckets.
                GroupModCommand::InsertBucket | GroupModCommand::RemoveBucket => {
                    self.groups.forget(change.group_id.0);
                    self.settings.note(write, is_sent)
                }
            },
            Message::MeterMod(change) if change.command == MeterModCommand::Delete => {
                self.flows.forget(|flow| uses_meter(flow, change.meter_id));
                self.meters.delete(change.meter_id.0, is_sent)
            }
            Message::MeterMod(change) => self.meters.put(write.xid, change),
            _ => self.settings.note(write, is_sent),
        }
    }

    /// Returns whether a write changes what the guest claims. The next owner's guest claims the same, and must not be left
    /// with half of this one's reconfiguration.
    pub(crate) fn is_claimed(&self, write: &Message) -> bool {
        self.claims
            && match write {
                Message::PacketOut(_) => false,
                Message::FlowMod(flow) => {
                    deletes(flow) || (is_permanent(flow) && flow.buffer_id == BufferId::NO_BUFFER)
                }
                _ => true,
            }
    }

    pub(crate) fn flow_removed(&mut self, removed: &FlowRemoved) {
        self.flows.removed(removed);
    }

    pub(crate) fn port_removed(&mut self, port: PortNo) {
        self.settings.forget_port(port);
    }

    pub(crate) fn expire(&mut self, now: Duration) {
        self.flows.expire(now);
    }

    /// Returns the writes that come before the inventory, because they may change the tables themselves.
    pub(crate) fn preparation(&self) -> Vec<Request> {
        self.settings.replay()
    }

    /// Records that the preparation was sent.
    pub(crate) fn prepared(&mut self) {
        self.settings.settle();
    }

    /// Returns what the inventory must ask.
    pub(crate) fn questions(&self) -> Vec<MultipartRequestBody> {
        let mut questions = vec![MultipartRequestBody::Flow(FlowStatsRequest::all())];
        questions
            .extend(self.groups.matters().then_some(MultipartRequestBody::GroupDesc(GroupId::ALL)));
        questions.extend(
            self.meters.matters().then_some(MultipartRequestBody::MeterConfig(MeterId::ALL)),
        );
        questions
    }

    /// Returns the writes that bring the switch in line, in stages. Each stage must take effect before the next.
    pub(crate) fn difference(&self, inventory: &Inventory) -> [Vec<Request>; 6] {
        let (put_meters, drop_meters) = self.meters.difference(&inventory.meters);
        let (put_groups, drop_groups) = self.groups.difference(&inventory.groups);
        let (put_flows, drop_flows) = self.flows.difference(inventory, self.claims);
        // A switch may report a match in a form of its own. Such a flow looks both unwanted and missing, so it goes first.
        [put_meters, put_groups, drop_flows, put_flows, drop_groups, drop_meters]
    }

    /// Records that the difference was sent.
    pub(crate) fn settle(&mut self) {
        self.flows.settle(self.claims);
        self.groups.settle(self.claims);
        self.meters.settle(self.claims);
    }
}
