//! The application and the service of the simulated user.

use baton_app::service::{Network, Plan, Service};
use baton_app::{Application, Outcome, Packet, Runner, Switch, Verdict};
use baton_registry::Registry;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// Answers each request with a number that the whole cluster gives out once.
pub(crate) struct Tickets;

impl Tickets {
    pub(crate) const NAME: &str = "tickets";
    /// Begins a request. The answer is the request, followed by its ticket.
    pub(crate) const HEADER: [u8; 14] = [2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 0x88, 0xb7];
    pub(crate) const PORT: u32 = 2;
    /// The key under which a switch counts its answers.
    pub(crate) const SERVED: &str = "served";

    /// Runs it in a task of the node. The thread that it would get breaks the replay.
    pub(crate) async fn run(registry: Arc<Registry>) {
        loop {
            let mut runner = Runner::new(Box::new(Self));
            let attached = registry.attach(Self::NAME, Self.manifest(), runner.options());
            let Ok((attachment, mut batches)) = attached else { return };
            while let Some(inputs) = batches.recv().await {
                let replies = Vec::from_iter(inputs.into_iter().flat_map(|it| runner.handle(it)));
                attachment.answer(replies, Duration::ZERO);
            }
        }
    }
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
