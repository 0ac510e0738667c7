//! A node for tests. A hub replaces Baton's forwarding. Its application hangs in the process that the cluster's key `hangs` names,
//! and fills each switch's state with as many blocks as `blocks` says.

use baton_app::direct::{App, Context, ImportError, Out, miss};
use baton_app::openflow::{Action, Message, PacketIn, PacketOut, PortNo};
use baton_app::{Application, Outcome, Switch};
use std::process::ExitCode;

struct Troubled;

impl Application for Troubled {
    fn changed(&mut self, switch: &mut Switch<'_>) -> Outcome {
        while switch.cluster_get("hangs")? == Some(std::process::id()) {
            std::thread::park();
        }
        self.tick(switch)
    }

    fn tick(&mut self, switch: &mut Switch<'_>) -> Outcome {
        let count = switch.keys().len();
        if count < switch.cluster_get("blocks")?.unwrap_or(0) {
            switch.set_bytes(&count.to_string(), &vec![b'0'; 200_000]);
            switch.tick_soon();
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
    controller::Builder::default().app("troubled", || Troubled).forwarding(|_| Hub).main()
}
