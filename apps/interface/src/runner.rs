//! Calls the handlers of an application, each as a transaction.

use crate::protocol::{Event, Input, Reply};
use crate::{Application, Outcome, Packet, Port, Shared, State, Switch, Verdict, limits};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, LazyLock};

/// An application, with its copies of what the node has told it.
pub struct Runner {
    app: Box<dyn Application>,
    switches: BTreeMap<Dpid, (State, Vec<Port>)>,
    shared: Arc<Shared>,
}

impl Runner {
    /// Returns the runner of an application that knows no switch yet.
    pub fn new(app: Box<dyn Application>) -> Self {
        Self { app, switches: BTreeMap::new(), shared: Arc::default() }
    }

    /// Handles an input; returns the reply to an event.
    pub fn handle(&mut self, input: Input) -> Option<(Dpid, Reply)> {
        match input {
            Input::Load { dpid, state, ports } => drop(self.switches.insert(dpid, (state, ports))),
            Input::Shared(shared) => self.shared = shared,
            Input::Lost(dpid) => {
                self.switches.remove(&dpid);
                // The panic hook has reported it, and there is nothing to undo.
                let _ = catch_unwind(AssertUnwindSafe(|| self.app.lost(dpid)));
            }
            Input::Event { dpid, number, unix_ms, event } => {
                let reply = self.answer(dpid, number, unix_ms, &event);
                let failed = |error: crate::Error| Reply {
                    number,
                    error: Some(error.to_string()),
                    ..Reply::default()
                };
                return Some((dpid, reply.unwrap_or_else(failed)));
            }
        }
        None
    }

    /// Calls the handler of a packet without a runner, a queue or a copy. Only its verdict takes effect, and it sees an empty [`Switch`].
    #[inline]
    pub fn verdict(app: &mut impl Application, dpid: Dpid, packet: &Packet<'_>) -> Verdict {
        static EMPTY: LazyLock<(State, Shared)> = LazyLock::new(Default::default);
        let ((state, shared), changes, commands) = (&*EMPTY, None, Vec::new());
        let mut switch = Switch { dpid, unix_ms: 0, ports: &[], shared, state, changes, commands };
        app.packet(&mut switch, packet).unwrap_or_default()
    }

    fn answer(&mut self, dpid: Dpid, number: u64, unix_ms: u64, event: &Event) -> Outcome<Reply> {
        let (state, ports) =
            self.switches.get_mut(&dpid).ok_or("the state of the switch was not loaded")?;
        if let Event::Port(port) = event {
            ports.retain(|known| known.number != port.number);
            ports.push(port.clone());
        }
        let (changes, commands) = (None, Vec::new());
        let mut switch =
            Switch { dpid, unix_ms, ports, shared: &self.shared, state, changes, commands };
        let verdict = catch_unwind(AssertUnwindSafe(|| call(&mut *self.app, &mut switch, event)));
        let verdict = verdict.map_err(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            format!(
                "it panicked: {}",
                text.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default()
            )
        })??;
        let reply = switch.into_reply(number, verdict);
        limits::check(&reply, state)?;
        reply.changes.iter().for_each(|change| state.apply(change));
        if *event == Event::Gained {
            state.version = self.app.manifest().version;
        }
        Ok(reply)
    }
}

fn call(app: &mut dyn Application, switch: &mut Switch<'_>, event: &Event) -> Outcome<Verdict> {
    match event {
        Event::Packet(packet) => return app.packet(switch, &packet.view()),
        Event::Gained => {
            let from = switch.state.version;
            if from != app.manifest().version && !switch.state.is_empty() {
                app.upgrade(switch, from)?;
            }
            app.gained(switch)
        }
        Event::Port(port) => app.port(switch, port),
        Event::FlowRemoved(fields) => app.flow_removed(switch, fields),
        Event::Error(why) => app.error(switch, why),
        Event::Tick => app.tick(switch),
        Event::Changed => app.changed(switch),
    }
    .map(|()| Verdict::Pass)
}
