//! Calls the handlers of an application, each as a transaction.

use crate::protocol::{Command, Event, Input, Reply};
use crate::{
    Application, CLUSTER, Options, Outcome, Packet, Port, Shared, State, Switch, Verdict, limits,
};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, LazyLock};

/// An application, with its copies of what the node has told it.
pub struct Runner {
    app: Box<dyn Application>,
    switches: BTreeMap<Dpid, (State, Vec<Port>)>,
    shared: Arc<Shared>,
    cluster_copy: Option<Box<dyn Application>>,
    /// What the next event sees in place of `shared`.
    rewound: Option<Shared>,
}

impl Runner {
    /// Returns the runner of an application that knows no switch yet.
    pub fn new(app: Box<dyn Application>) -> Self {
        Self {
            cluster_copy: app.cluster_copy(),
            app,
            switches: BTreeMap::new(),
            shared: Arc::default(),
            rewound: None,
        }
    }

    /// Returns the application's options.
    pub fn options(&self) -> Options {
        let mut options = Options { guards: true, ..Options::default() };
        self.app.options(&mut options);
        Options { has_cluster_copy: self.cluster_copy.is_some(), takes_updates: true, ..options }
    }

    /// Returns what makes the reply to an [`Event::Work`], for another thread. [`Self::handle`] would run it at once.
    pub fn begin_work(
        &mut self,
        dpid: Dpid,
        number: u64,
        name: &str,
        json: &str,
    ) -> impl FnOnce() -> Reply + Send + use<> {
        let work = caught(|| self.handlers(dpid).work(name, serde_json::from_str(json)?));
        move || {
            let result = work
                .and_then(caught)
                .map(|it| Command::Respond { status: 0, json: it.to_string() });
            or_failed(
                number,
                result.map(|result| Reply { number, commands: vec![result], ..Reply::default() }),
            )
        }
    }

    fn handlers(&mut self, dpid: Dpid) -> &mut Box<dyn Application> {
        self.cluster_copy.as_mut().filter(|_| dpid == CLUSTER).unwrap_or(&mut self.app)
    }

    /// Handles an input; returns the reply to an event.
    pub fn handle(&mut self, input: Input) -> Option<(Dpid, Reply)> {
        match input {
            Input::Load { dpid, state, ports } => drop(self.switches.insert(dpid, (state, ports))),
            Input::Update { dpid, number, version, changes, ports } => {
                let (state, known) = self.switches.entry(dpid).or_default();
                changes.iter().for_each(|change| state.apply(change));
                state.version = version;
                known.extend(ports);
                return (number > 0).then(|| (dpid, Reply { number, ..Reply::default() }));
            }
            Input::Shared(shared) => self.shared = shared,
            Input::Alone => {}
            Input::Lost(dpid) => {
                self.switches.remove(&dpid);
                // The panic hook has reported it, and there is nothing to undo.
                let _ = catch_unwind(AssertUnwindSafe(|| self.handlers(dpid).lost(dpid)));
            }
            Input::Rewind(items) => {
                let cluster =
                    Arc::make_mut(&mut self.rewound.insert((*self.shared).clone()).cluster);
                for (key, item) in items {
                    cluster.remove(&key);
                    cluster.extend(item.map(|item| (key, item)));
                }
            }
            Input::Event { dpid, number, event: Event::Work { name, json }, .. } => {
                return Some((dpid, self.begin_work(dpid, number, &name, &json)()));
            }
            Input::Event { dpid, number, unix_ms, event } => {
                return Some((dpid, or_failed(number, self.answer(dpid, number, unix_ms, &event))));
            }
        }
        None
    }

    /// Calls the handler of a packet without a runner, a queue or a copy. Only its verdict takes effect, and it sees an empty [`Switch`].
    #[inline]
    pub fn verdict(app: &mut impl Application, dpid: Dpid, packet: &Packet<'_>) -> Verdict {
        static EMPTY: LazyLock<(State, Shared)> = LazyLock::new(Default::default);
        let ((state, shared), changes, commands) = (&*EMPTY, None, Vec::new());
        let mut switch =
            Switch { dpid, unix_ms: 0, ports: &[], shared, state, frame: &[], changes, commands };
        let verdict = app.packet(&mut switch, packet).unwrap_or_default();
        // Dropping an empty list of a recursive type costs 30 instructions.
        if switch.commands.capacity() == 0 {
            std::mem::forget(switch.commands);
        }
        verdict
    }

    fn answer(&mut self, dpid: Dpid, number: u64, unix_ms: u64, event: &Event) -> Outcome<Reply> {
        let (state, ports) =
            self.switches.get_mut(&dpid).ok_or("the state of the switch was not loaded")?;
        if let Event::Port(port) = event {
            ports.retain(|known| known.number != port.number);
            ports.push(port.clone());
        }
        let (changes, commands) = (None, Vec::new());
        let (rewound, frame) =
            (self.rewound.take(), if let Event::Packet(it) = event { &it.data[..] } else { &[] });
        let shared = rewound.as_ref().unwrap_or(&self.shared);
        let mut switch = Switch { dpid, unix_ms, ports, shared, state, frame, changes, commands };
        let version = self.app.manifest().version;
        let app = self.cluster_copy.as_mut().filter(|_| dpid == CLUSTER).unwrap_or(&mut self.app);
        let verdict = caught(|| call(&mut **app, version, &mut switch, event))?;
        let reply = switch.into_reply(number, verdict);
        if *event == Event::Gained && state.version != version && !state.is_empty() {
            // The node checks the durable keys.
            limits::check_conversion(&reply, state, &[])?;
        } else {
            limits::check(&reply, state)?;
        }
        reply.changes.iter().for_each(|change| state.apply(change));
        if *event == Event::Gained {
            state.version = version;
        }
        Ok(reply)
    }
}

fn or_failed(number: u64, reply: Outcome<Reply>) -> Reply {
    reply.unwrap_or_else(|error| Reply {
        number,
        error: Some(error.to_string()),
        ..Reply::default()
    })
}

/// Turns a panic into an error.
fn caught<T>(run: impl FnOnce() -> Outcome<T>) -> Outcome<T> {
    catch_unwind(AssertUnwindSafe(run)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        format!(
            "it panicked: {}",
            text.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default()
        )
    })?
}

fn call(
    app: &mut dyn Application,
    version: u32,
    switch: &mut Switch<'_>,
    event: &Event,
) -> Outcome<Verdict> {
    match event {
        Event::Packet(packet) => return app.packet(switch, &packet.view()),
        Event::Gained => {
            let from = switch.state.version;
            if from != version && !switch.state.is_empty() {
                app.upgrade(switch, from)?;
            }
            app.gained(switch)
        }
        Event::Port(port) => app.port(switch, port),
        Event::FlowRemoved(fields) => app.flow_removed(switch, fields),
        Event::Error(why) => app.error(switch, why),
        Event::Removed(flow) => app.removed(switch, flow),
        Event::Timer(name) => app.timer(switch, name),
        Event::Result { name, json } => app.result(switch, name, serde_json::from_str(json)?),
        Event::Request(request) => app.request(switch, request).map(|(status, body)| {
            switch.commands.push(Command::Respond { status, json: body.to_string() });
        }),
        Event::Work { .. } => Err("background work is no transaction".into()),
        Event::Tick => app.tick(switch),
        Event::Changed => app.changed(switch),
    }
    .map(|()| Verdict::Pass)
}
