//! Tests an application without a cluster, a switch or root.

use crate::protocol::{Command, Event, Input, OwnedPacket, Reply};
use crate::{Application, Host, Item, Outcome, Port, Runner, Shared, State, Verdict};
use bytes::Bytes;
use openflow::{Dpid, PortNo, ofctl};
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::Duration;

/// Switch 1, with the ports `eth1` to `eth4`, and the copy of an application that serves it.
///
/// After a move or a kill a new copy serves, so a test fails if the application keeps something outside of its state.
pub struct Network {
    start: Box<dyn Fn() -> Box<dyn Application>>,
    runner: Runner,
    state: State,
    shared: Shared,
    revision: u64,
    unix_ms: u64,
    /// When each timer is due, and its interval if it repeats.
    timers: std::collections::BTreeMap<String, (u64, Option<u64>)>,
    /// The commands so far that nothing here carries out: groups, meters, questions, responses, and those for other switches.
    pub others: Vec<Command>,
    /// The flow commands so far, as `ovs-ofctl` writes them.
    pub flows: Vec<String>,
}

/// What an application has done with one packet.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Answer {
    /// The actions and the bytes of each packet that it has sent.
    pub sent: Vec<(String, Bytes)>,
    /// What becomes of the packet.
    pub verdict: Verdict,
}

const SWITCH: Dpid = Dpid(1);

impl Network {
    /// Starts a copy, and gives it the switch.
    pub fn new<A: Application + 'static>(start: impl Fn() -> A + 'static) -> Outcome<Self> {
        let mut network = Self {
            runner: Runner::new(Box::new(start())),
            start: Box::new(move || Box::new(start())),
            state: State::default(),
            shared: Shared::default(),
            revision: 0,
            unix_ms: 0,
            flows: Vec::new(),
            timers: Default::default(),
            others: Vec::new(),
        };
        network.move_switch().map(|()| network)
    }

    /// Feeds a packet whose receiver is unknown; returns the handler's error, if it fails.
    pub fn packet(&mut self, in_port: u32, data: &[u8]) -> Outcome<Answer> {
        self.event(Event::Packet(OwnedPacket::new(PortNo(in_port), data.to_vec())))
    }

    /// Lets time pass with the timers that are due, and then ticks once.
    pub fn pass(&mut self, time: Duration) -> Outcome<Answer> {
        let (end, mut sent) = (self.unix_ms + time.as_millis() as u64, Vec::new());
        while let Some((name, &(due, interval))) =
            self.timers.iter().filter(|it| it.1.0 <= end).min_by_key(|it| it.1)
        {
            let name = name.clone();
            self.unix_ms = due;
            self.timers.remove(&name);
            self.timers.extend(interval.map(|ms| (name.clone(), (due + ms, interval))));
            sent.extend(self.event(Event::Timer(name))?.sent);
        }
        self.unix_ms = end;
        self.event(Event::Tick).map(|last| Answer { sent: [sent, last.sent].concat(), ..last })
    }

    /// Moves the switch to a new copy.
    pub fn move_switch(&mut self) -> Outcome {
        self.runner.handle(Input::Lost(SWITCH));
        self.kill_owner()
    }

    /// The same, without a word to the last copy.
    pub fn kill_owner(&mut self) -> Outcome {
        let app = (self.start)();
        let manifest = app.manifest();
        if !self.state.is_empty()
            && !(manifest.oldest..=manifest.version).contains(&self.state.version)
        {
            return Err(format!(
                "the application does not read state of version {}",
                self.state.version
            )
            .into());
        }
        self.runner = Runner::new(app);
        let port = |number| Port {
            number: PortNo(number),
            name: format!("eth{number}"),
            is_up: true,
            speed_kbps: 1_000_000,
            mac: Default::default(),
        };
        let (state, ports) = (self.state.clone(), (1..=4).map(port).collect());
        self.runner.handle(Input::Load { dpid: SWITCH, state, ports });
        self.runner.handle(Input::Shared(Arc::new(self.shared.clone())));
        self.event(Event::Gained)?;
        self.state.version = manifest.version;
        Ok(())
    }

    /// Moves the switch to a new version of the application.
    pub fn upgrade<A: Application + 'static>(
        &mut self,
        start: impl Fn() -> A + 'static,
    ) -> Outcome {
        self.start = Box::new(move || Box::new(start()));
        self.move_switch()
    }

    /// Sets or deletes a key of the cluster's state, as `baton app set` does.
    pub fn set(&mut self, key: &str, json: Option<&str>) -> Outcome {
        self.revision += 1;
        let cluster = Arc::make_mut(&mut self.shared.cluster);
        match json {
            Some(json) => cluster
                .insert(key.to_owned(), Item { value: json.to_owned(), revision: self.revision }),
            None => cluster.remove(key),
        };
        self.runner.handle(Input::Shared(Arc::new(self.shared.clone())));
        self.event(Event::Changed).map(drop)
    }

    /// Sets the hosts that the application sees.
    pub fn set_hosts(&mut self, hosts: Vec<Host>) -> Outcome {
        self.shared.hosts = hosts;
        self.runner.handle(Input::Shared(Arc::new(self.shared.clone())));
        self.event(Event::Changed).map(drop)
    }

    /// Returns the value of a key of the cluster's state.
    pub fn cluster_get<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        serde_json::from_str(&self.shared.cluster.get(key)?.value).ok()
    }

    /// Returns the value of a key of the switch's state.
    pub fn get<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        serde_json::from_slice(self.state.get(key)?).ok()
    }

    /// Feeds any event.
    pub fn event(&mut self, event: Event) -> Outcome<Answer> {
        let own =
            if let Event::Packet(packet) = &event { packet.data.clone() } else { Bytes::new() };
        let input = Input::Event { dpid: SWITCH, number: 0, unix_ms: self.unix_ms, event };
        let (_, Reply { verdict, commands, changes, error, .. }) =
            self.runner.handle(input).ok_or("no reply")?;
        if let Some(error) = error {
            return Err(error.into());
        }
        changes.iter().for_each(|change| self.state.apply(change));
        let mut sent = Vec::new();
        for command in commands {
            match command {
                Command::Flow(flow) | Command::Declare { flow: Some(flow), .. } => {
                    self.flows.push(ofctl::flow(&flow).to_string());
                }
                Command::Send { actions, data } => {
                    sent.push((
                        ofctl::actions(&actions).to_string(),
                        data.unwrap_or_else(|| own.clone()),
                    ));
                }
                Command::Set { key, value, expects } => {
                    if self.shared.cluster.get(&key).map_or(0, |item| item.revision) == expects {
                        self.set(&key, value.as_deref())?;
                    }
                }
                Command::Timer { name, after_ms, repeats } => {
                    let interval = after_ms.filter(|_| repeats);
                    let running =
                        self.timers.remove(&name).filter(|it| repeats && it.1 == interval);
                    let new = after_ms.map(|ms| (self.unix_ms.saturating_add(ms.max(1)), interval));
                    self.timers.extend(running.or(new).map(|timer| (name, timer)));
                }
                Command::Work { name, json } => {
                    self.event(Event::Work { name: name.clone(), json })?;
                    if let Some(Command::Respond { json, .. }) = self.others.pop() {
                        sent.extend(self.event(Event::Result { name, json })?.sent);
                    }
                }
                Command::TickSoon | Command::Declare { flow: None, .. } => {}
                other => self.others.push(other),
            }
        }
        Ok(Answer { sent, verdict })
    }
}
