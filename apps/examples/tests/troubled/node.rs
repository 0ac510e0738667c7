//! A node for tests. One application hangs in the process that the cluster's key `hangs` names,
//! and fills each switch's state with as many blocks as `blocks` says. Another takes the place of Baton's forwarding, and cuts off one host.

use baton_app::{Application, Egress, Forwarding, Outcome, Packet, Switch, Verdict};
use std::process::ExitCode;

struct Troubled;

impl Application for Troubled {
    fn gained(&mut self, switch: &mut Switch<'_>) -> Outcome {
        self.tick(switch)
    }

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

struct Isolating;

impl Application for Isolating {
    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet<'_>) -> Outcome<Verdict> {
        if packet.src().0 == [2, 9, 0, 0, 0, 3] {
            return Ok(Verdict::Deliver(Egress::Drop));
        }
        Forwarding.packet(switch, packet)
    }
}

fn main() -> ExitCode {
    controller::Builder::default()
        .app("troubled", || Troubled)
        .app("isolating", || Isolating)
        .main()
}
