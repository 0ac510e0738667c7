//! An application whose work can be counted: it answers each packet-in with one packet-out.

use network::{App, Context, ImportError, Out};
use openflow::{Action, Message, PacketIn, PacketOut, PortNo};
use std::time::Duration;

/// Sends every packet back where it came from.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Answering;

impl App for Answering {
    fn owned(&mut self, _cx: &Context<'_>, out: &mut dyn Out) {
        out.send(&Message::FlowMod(network::miss()));
    }

    fn packet_in(&mut self, _cx: &Context<'_>, packet: &PacketIn, out: &mut dyn Out) {
        let answer = PacketOut {
            in_port: packet.in_port().unwrap_or(PortNo::CONTROLLER),
            ..PacketOut::new([Action::output(PortNo::FLOOD)], packet.data.clone())
        };
        out.send(&Message::PacketOut(answer));
    }

    fn export(&self, _: Duration) -> Vec<u8> {
        vec![1]
    }

    fn import(&mut self, _: &[u8], _: Duration) -> Result<(), ImportError> {
        Ok(())
    }

    fn disowned(&mut self) {}

    fn has_probed(&self) -> bool {
        true
    }
}
