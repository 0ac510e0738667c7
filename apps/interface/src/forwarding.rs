//! Baton's own application.

use crate::{Application, Outcome, Packet, Switch, Verdict};

/// Sends each packet along its [route](Packet::route), and floods it if there is none.
///
/// It ends every chain. An application that passes no packet on replaces it, and may call it for the packets that it has no opinion on.
/// Discovery, the table of hosts, VLANs and access rules lie below all applications, and work with any of them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Forwarding;

impl Application for Forwarding {
    #[inline]
    fn packet(&mut self, _: &mut Switch<'_>, packet: &Packet<'_>) -> Outcome<Verdict> {
        Ok(Verdict::Deliver(packet.route.into()))
    }
}
