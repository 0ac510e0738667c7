//! A node that numbers test frames, and counts all others. The numbers go on across moves and crashes, because the count is state of the switch.

use baton_app::{Application, Outcome, Packet, Switch, Verdict};
use std::process::ExitCode;

struct Numbering;

impl Application for Numbering {
    fn gained(&mut self, switch: &mut Switch<'_>) -> Outcome {
        switch.flow("in_port=1,dl_type=0x88b6,actions=controller")
    }

    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet) -> Outcome<Verdict> {
        if packet.data.get(12..14) != Some(&[0x88, 0xb6]) {
            let others: u64 = switch.get("others")?.unwrap_or_default();
            switch.set("others", &(others + 1))?;
            return Ok(Verdict::Pass);
        }
        let count = switch.get::<u64>("count")?.unwrap_or_default() + 1;
        switch.set("count", &count)?;
        switch.send("output:2", [&packet.data[..], &count.to_be_bytes()].concat())?;
        Ok(Verdict::Consume)
    }
}

fn main() -> ExitCode {
    controller::Builder::default().app("numbering", || Numbering).main()
}

#[test]
fn the_numbers_go_on_at_the_next_node() -> Outcome {
    let frame = [&[0; 12][..], &[0x88, 0xb6]].concat();
    let mut network = baton_app::kit::Network::new(|| Numbering)?;
    network.packet(1, &frame)?;
    network.move_switch()?;
    network.packet(1, &frame)?;
    network.kill_owner()?;
    assert_eq!(network.packet(1, &frame)?.sent[0].1[14..], 3_u64.to_be_bytes());
    Ok(())
}
