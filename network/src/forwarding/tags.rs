//! The VLAN of a frame inside of the network, and its tag behind each port.

use super::Forwarding;
use crate::packet::ethernet::Header;
use crate::policy::vlans::retag;
use crate::{AppEvent, Context, Out};
use openflow::{Action, Actions, PortNo};

impl Forwarding {
    /// Returns a frame's VLAN; `None` if the ingress port rejects it.
    pub(super) fn vlan_of(
        &self,
        cx: &Context<'_>,
        header: &Header,
        in_port: PortNo,
    ) -> Option<u16> {
        if cx.vlans.is_empty() || self.view.is_link(in_port) {
            return Some(header.vlan);
        }
        cx.vlans.enter(in_port, header)
    }

    /// Returns the actions that set a frame's egress tag; `None` if the port is not in its VLAN.
    pub(super) fn retag(
        &self,
        cx: &Context<'_>,
        header: &Header,
        port: PortNo,
    ) -> Option<Vec<Action>> {
        if cx.vlans.is_empty() {
            return Some(Vec::new());
        }
        // Links between switches carry all VLANs tagged, regardless of port settings.
        let tag = if self.view.is_link(port) {
            Some((header.vlan != 0).then_some(header.vlan))
        } else {
            cx.vlans.leave(port, header.vlan)
        };
        tag.map(|tag| retag(header.tag, tag))
    }

    /// Returns the actions that output a frame to those `ports` that are in its VLAN: first unchanged, then retagged.
    pub(super) fn outputs(
        &self,
        cx: &Context<'_>,
        header: &Header,
        ports: impl Iterator<Item = PortNo>,
    ) -> Actions {
        let (mut as_it_came, mut retagged) = (Actions::new(), Vec::new());
        for port in ports {
            match self.retag(cx, header, port) {
                Some(changes) if changes.is_empty() => as_it_came.push(Action::output(port)),
                Some(changes) => {
                    if retagged.is_empty() {
                        retagged = changes;
                    }
                    retagged.push(Action::output(port));
                }
                None => {}
            }
        }
        as_it_came.extend(retagged);
        as_it_came
    }

    /// Adopts new VLAN settings, and forgets the hosts behind changed ports.
    pub(super) fn follow_vlans(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        let before = std::mem::replace(&mut self.vlans, cx.vlans.clone());
        for port in before.differing(cx.vlans) {
            let stations = self.forget_port(port, out);
            if !stations.is_empty() {
                out.tell(AppEvent::Unplugged(stations));
            }
        }
    }
}
