//! The applications and the service of the simulated user.

use baton_app::protocol::{Event, Input};
use baton_app::service::{Network, Plan, Service};
use baton_app::{Application, CLUSTER, Outcome, Packet, Runner, Switch, Verdict};
use baton_registry::Registry;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// Runs an application in a task of the node. The thread that it would get breaks the replay.
pub(crate) async fn run(
    name: &str,
    app: impl Application + Copy + 'static,
    registry: Arc<Registry>,
) {
    loop {
        let mut runner = Runner::new(Box::new(app));
        let attached = registry.attach(name, app.manifest(), runner.options());
        let Ok((attachment, mut batches)) = attached else { return };
        while let Some(inputs) = batches.recv().await.filter(|all| !all.iter().any(is_fatal)) {
            let replies = Vec::from_iter(inputs.into_iter().flat_map(|it| runner.handle(it)));
            attachment.answer(replies, Duration::ZERO);
        }
    }
}

fn is_fatal(input: &Input) -> bool {
    matches!(input, Input::Event { event: Event::Timer(name) | Event::Work { name, .. }, .. } if name == FATAL)
}

/// The name of timers and work that end their instance.
const FATAL: &str = "fatal";

/// Answers each request with a number that the whole cluster gives out once.
#[derive(Clone, Copy)]
pub(crate) struct Tickets;

impl Tickets {
    pub(crate) const NAME: &str = "tickets";
    /// Begins a request. The answer is the request, followed by its ticket.
    pub(crate) const HEADER: [u8; 14] = [2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 0x88, 0xb7];
    pub(crate) const PORT: u32 = 2;
    /// The key under which a switch counts its answers.
    pub(crate) const SERVED: &str = "served";
}

impl Application for Tickets {
    fn cluster_copy(&self) -> Option<Box<dyn Application>> {
        Some(Box::new(Self))
    }

    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet<'_>) -> Outcome<Verdict> {
        if !packet.data.starts_with(&Self::HEADER) {
            return Ok(Verdict::Pass);
        }
        let ticket = switch.cluster_get::<u64>("last")?.unwrap_or(0) + 1;
        switch.compare_and_set("last", Some(&ticket))?;
        switch.set(Self::SERVED, &(switch.get::<u64>(Self::SERVED)?.unwrap_or(0) + 1))?;
        let answer = [&packet.data[..], &ticket.to_be_bytes()].concat();
        switch.send(&format!("output:{}", Self::PORT), answer)?;
        Ok(Verdict::Consume)
    }
}

/// Gets into the trouble that a key of the cluster names, and writes what becomes of it into further keys.
#[derive(Clone, Copy)]
pub(crate) struct Fragile;

impl Fragile {
    pub(crate) const NAME: &str = "fragile";
    pub(crate) const TROUBLE: &str = "trouble";

    fn trouble(switch: &Switch<'_>) -> Outcome<String> {
        Ok(switch.cluster_get(Self::TROUBLE)?.unwrap_or_default())
    }

    fn place(switch: &Switch<'_>) -> &'static str {
        if switch.dpid == CLUSTER { "the cluster" } else { "the switch" }
    }
}

impl Application for Fragile {
    fn cluster_copy(&self) -> Option<Box<dyn Application>> {
        Some(Box::new(Self))
    }

    fn gained(&mut self, switch: &mut Switch<'_>) -> Outcome {
        match &*Self::trouble(switch)? {
            "gained" => Err("it is in trouble".into()),
            "none" => switch.compare_and_set(&format!("gained {}", Self::place(switch)), Some(&1)),
            _ => Ok(()),
        }
    }

    fn changed(&mut self, switch: &mut Switch<'_>) -> Outcome {
        let trouble = Self::trouble(switch)?;
        if switch.get_bytes(&trouble).is_some() || !trouble.ends_with(Self::place(switch)) {
            return Ok(());
        }
        switch.set(&trouble, &1)?;
        if trouble.starts_with("work") {
            return switch.background(FATAL, &0);
        }
        switch.after(Duration::from_millis(10), FATAL);
        switch.after(Duration::from_millis(20), "later timer");
        Ok(())
    }

    fn timer(&mut self, switch: &mut Switch<'_>, name: &str) -> Outcome {
        switch.compare_and_set(name, Some(&1))
    }

    fn error(&mut self, switch: &mut Switch<'_>, why: &str) -> Outcome {
        switch.compare_and_set(&format!("error at {}", Self::place(switch)), Some(why))
    }
}

/// Has the switches ask for the addresses in its section, while they have links.
pub(crate) struct Seeker;

impl Seeker {
    pub(crate) const NAME: &str = "seeker";

    /// Returns a file that turns it on. The section is too large for one entry of the log.
    pub(crate) fn file() -> String {
        let addresses = vec!["10.9.9.9"; consensus::MAX_COMMAND_BYTES / 10];
        format!("apps: {{ {}: {addresses:?} }}", Self::NAME)
    }
}

impl Service for Seeker {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        for address in plan.section::<Vec<IpAddr>>()?.into_iter().take(network.links.len()) {
            plan.seek(address, None);
        }
        Ok(())
    }
}
