//! A node for tests. Its application hangs where the cluster's key `hangs` names its process, and a hub replaces Baton's forwarding.

use baton_app::direct::{App, Context, ImportError, Out, miss};
use baton_app::openflow::{Action, Message, PacketIn, PacketOut, PortNo};
use baton_app::{Application, Outcome, Switch};
use std::process::ExitCode;

struct Hanging;

impl Application for Hanging {
    fn changed(&mut self, switch: &mut Switch<'_>) -> Outcome {
        while switch.cluster_get("hangs")? == Some(std::process::id()) {
            std::thread::park();
        }
        Ok(())
    }
}

struct Hub;

impl App for Hub {
    fn owned(&mut self, _: &Context<'_>, out: &mut dyn Out) {
        out.send(&Message::FlowMod(miss()));
    }

    fn packet_in(&mut self, _: &Context<'_>, packet: &PacketIn, out: &mut dyn Out) {
        let flood = PacketOut::new([Action::output(PortNo::FLOOD)], packet.data.clone());
        out.send(&Message::PacketOut(PacketOut {
            in_port: packet.in_port().unwrap_or(flood.in_port),
            ..flood
        }));
    }

    fn export(&self) -> Vec<u8> {
        Vec::new()
    }

    fn import(&mut self, _: &[u8]) -> Result<(), ImportError> {
        Ok(())
    }

    fn disowned(&mut self) {}

    fn has_probed(&self) -> bool {
        true
    }
}

fn main() -> ExitCode {
    controller::Builder::default().app("hanging", || Hanging).forwarding(|_| Hub).main()
}
