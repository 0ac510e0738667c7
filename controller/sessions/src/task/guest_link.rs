//! What a session's task does for the node's guest.

use super::{End, Session};
use crate::dependencies::Dependencies;
use crate::switch::Switch;
use openflow::Version;
use openflow::outbox::HIGH_WATER;
use session_core::LinkEvent;
use std::task::{Context, Poll};

/// Returns the versions that a new switch is offered.
pub(super) async fn offer(node: &Dependencies) -> Vec<Version> {
    if let Some(address) = node.config.guest.address {
        Box::pin(node.guest_versions.fetch(address)).await;
    }
    node.guest_versions.offer(&node.config.versions)
}

impl Session {
    /// Writes to the guest, and reads from it unless the switch is slow.
    pub(super) fn poll_guest(&mut self, cx: &mut Context<'_>) -> Poll<LinkEvent> {
        let Some(link) = self.switch.as_mut().and_then(Switch::guest_link) else {
            return Poll::Pending;
        };
        match link.write(cx) {
            // The guest's last messages may explain why it closed.
            Err(error) => match link.poll(cx) {
                Poll::Ready(event) if link.has_room() => Poll::Ready(event),
                _ => Poll::Ready(LinkEvent::Failed(error.to_string())),
            },
            Ok(()) if self.io.out.waiting() < HIGH_WATER => link.poll(cx),
            Ok(()) => Poll::Pending,
        }
    }

    /// Handles a link event. The session ends if a new one would negotiate a version that suits the guest.
    pub(super) fn handle_guest(&mut self, event: LinkEvent) -> Result<(), End> {
        let Some(switch) = &mut self.switch else { return Ok(()) };
        let heard = switch.handle_guest_link(&mut self.io, event);
        let node = &self.io.node;
        match heard {
            Err(_) if node.guest_versions.offer(&node.config.versions) != self.offered => {
                Err(End::GuestVersion(self.channel.version()))
            }
            _ => Ok(()),
        }
    }

    /// Returns why a switch was refused for its versions, if the guest has narrowed the offer.
    pub(super) fn guest_version_error(&self) -> Option<String> {
        let node = &self.io.node;
        if self.offered == node.config.versions {
            return None;
        }
        node.guest_versions.forget();
        let versions: Vec<_> = self.offered.iter().map(Version::to_string).collect();
        Some(format!(
            "the switch lacks the guest's versions of OpenFlow ({}); enable one at the switch",
            versions.join(", ")
        ))
    }
}
