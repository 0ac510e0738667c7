//! An application that uses every kind of command. It counts each event in its state, and sends a frame that names it.

use baton_app::{
    Application, Options, Outcome, Packet, Port, Question, Removal, Switch, Value, Verdict, Work,
};
use openflow::Dpid;
use std::fmt::Display;
use std::time::Duration;

pub(super) struct Historian;

/// Begins every frame of a history.
pub(super) const HEADER: [u8; 14] = [2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 0x88, 0xb6];
/// The things that a packet can ask for.
pub(super) const DEEDS: usize = 10;
/// The kinds of frame whose order is promised.
pub(super) const ORDERED: [&str; 4] = ["stream", "removed", "remote", "durable"];
/// The error of the handler that fails on purpose.
pub(super) const MISTAKE: &str = "a mistake";

impl Application for Historian {
    fn options(&self, options: &mut Options) {
        options.durable.push("durable".to_owned());
    }

    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet<'_>) -> Outcome<Verdict> {
        let Some(&[deed, number]) = packet.data.strip_prefix(&HEADER) else {
            return Ok(Verdict::Pass);
        };
        record(switch, "stream", number)?;
        let (name, other) = (number.to_string(), Dpid(3 - switch.dpid.0));
        match deed {
            0 => switch.after(Duration::from_millis(u64::from(number % 40)), &name),
            1 => switch.ask(&name, Question::Ports),
            2 => switch.background(&name, &number)?,
            3 => {
                switch.flow(&format!("send_flow_rem,tcp,tp_dst={number},actions=drop"))?;
                switch.flow(&format!("delete tcp,tp_dst={number}"))?;
            }
            4 => {
                switch.at(other).send("output:2", frame("remote", number))?;
                switch.at(other).ask(&name, Question::Echo);
            }
            5 => {
                let ticket = switch.cluster_get::<u64>("tickets")?.unwrap_or(0) + 1;
                switch.compare_and_set("tickets", Some(&ticket))?;
                record(switch, "ticket", ticket)?;
            }
            6 => record(switch, "durable", number)?,
            7 => return Err(MISTAKE.into()),
            8 => {
                switch.meter(&format!("meter=1{number},kbps,band=type=drop,rate=1"))?;
                switch.flow(&format!("udp,tp_dst={number},actions=meter:1{number},output:2"))?;
            }
            _ => {}
        }
        Ok(Verdict::Consume)
    }

    fn port(&mut self, switch: &mut Switch<'_>, port: &Port) -> Outcome {
        record(switch, "stream", port.is_up)
    }

    fn removed(&mut self, switch: &mut Switch<'_>, flow: &Removal) -> Outcome {
        record(switch, "removed", &flow.fields)
    }

    fn timer(&mut self, switch: &mut Switch<'_>, name: &str) -> Outcome {
        record(switch, "timer", name)
    }

    fn work(&mut self, _: &str, argument: Value) -> Outcome<Work> {
        Ok(Box::new(move || {
            if argument.as_u64().is_some_and(|it| it % 2 == 0) {
                Ok(argument)
            } else {
                Err(MISTAKE.into())
            }
        }))
    }

    fn result(&mut self, switch: &mut Switch<'_>, name: &str, _: Value) -> Outcome {
        record(switch, "result", name)
    }

    fn error(&mut self, switch: &mut Switch<'_>, why: &str) -> Outcome {
        record(switch, "error", why)
    }

    fn changed(&mut self, switch: &mut Switch<'_>) -> Outcome {
        switch.set("seen", &[switch.cluster_get::<u64>("key")?, switch.cluster_get("tickets")?])
    }
}

fn record(switch: &mut Switch<'_>, kind: &str, what: impl Display) -> Outcome {
    switch.set(kind, &(switch.get::<u64>(kind)?.unwrap_or(0) + 1))?;
    switch.send("output:2", frame(kind, what))
}

fn frame(kind: &str, what: impl Display) -> Vec<u8> {
    [&HEADER, format!("{kind} {what}").as_bytes()].concat()
}
