//! A cluster with virtual switches: the starting point of every test, fault campaign and benchmark.

use crate::harness::{
    Cluster, Context, Failure, LONG, Migrated, Proxy, Report, SwitchState, Tls, VirtualSwitch,
    cluster, credentials, ensure, switches, wait_until,
};
use futures_util::future::{join_all, try_join_all};
use migration::Protocol;
use rustls::ClientConfig;
use std::sync::Arc;
use std::time::Duration;

/// A cluster, and switches that connect to each of its nodes.
#[derive(Debug)]
pub struct Lab {
    /// The switches, with datapath ids from 1.
    pub switches: Vec<VirtualSwitch>,
    /// The proxies of [`Self::start_proxied`], by switch and then by node.
    pub links: Vec<Vec<Proxy>>,
    /// The switches' credentials, if they speak TLS.
    pub tls: Option<Arc<ClientConfig>>,
    /// The nodes.
    pub cluster: Cluster,
}

impl Lab {
    /// Returns a lab without switches.
    pub fn new(cluster: Cluster) -> Self {
        Self { switches: vec![], links: vec![], tls: None, cluster }
    }

    /// Starts a cluster and its switches, and waits until they are [settled](Self::settled).
    pub async fn start(options: cluster::Options, switches: u64) -> Result<Self, Failure> {
        let tls = options.tls;
        let mut lab = Self::new(Cluster::start(options).await?);
        if tls == Tls::Everywhere {
            lab.tls = Some(credentials(&lab.cluster.switch_certificate("lab").await?)?);
        }
        for count in 1..=switches {
            lab.add_switch(|options| options);
            if count.is_multiple_of(Self::CONNECTING) {
                lab.connected().await?;
            }
        }
        lab.settled().await.map(|()| lab)
    }

    /// Starts switches that reach each node through a proxy, and waits until they are settled.
    pub async fn start_proxied(cluster: Cluster, switches: u64) -> Result<Self, Failure> {
        let mut lab = Self::new(cluster);
        for _ in 0..switches {
            let (links, controllers) = lab.cluster.proxy_controllers().await?;
            lab.add_switch(|options| switches::Options { controllers, ..options });
            lab.links.push(links);
        }
        lab.settled().await.map(|()| lab)
    }

    /// Starts one more switch, without waiting for it.
    pub fn add_switch(&mut self, adjust: impl FnOnce(switches::Options) -> switches::Options) {
        let dpid = self.switches.len() as u64 + 1;
        let options = adjust(switches::Options::new(dpid, self.cluster.controllers()));
        self.switches.push(VirtualSwitch::start_with(options, self.tls.clone()));
    }

    /// Waits until every switch has an owner and a session with each member.
    pub async fn connected(&self) -> Result<(), Failure> {
        let members = self.cluster.ids().count();
        self.wait_for_all("every switch at every member", |state, _| {
            ensure(state.owner.is_some() && state.connected.len() == members, state)
        })
        .await
    }

    /// Waits until every switch is connected, gets answers, and agrees with the log about its owner.
    pub async fn settled(&self) -> Result<(), Failure> {
        self.connected().await?;
        // Thousands of switches that repeat their probes together would overload the machine before a measurement begins.
        for switches in self.switches.chunks(Self::CONNECTING as usize) {
            try_join_all(switches.iter().map(|switch| switch.ready(2 * LONG))).await?;
        }
        self.agrees().await
    }

    /// Waits until the log and every switch agree about the owner and its token.
    pub async fn agrees(&self) -> Result<(), Failure> {
        self.wait_for_all("log and switches to agree", SwitchState::check_owner).await
    }

    /// Waits until `switch show` says for every switch that the wanted delivery is in force.
    pub async fn in_step(&self) -> Result<(), Failure> {
        wait_until("the wanted delivery at every switch", LONG, async || {
            for dpid in self.switches.iter().map(|switch| switch.dpid().to_string()) {
                let shown = self.cluster.call(&["switch", "show", &dpid]).await?["delivery"].take();
                let is_in_force = shown.get("in_force") == Some(&shown["wanted"]);
                ensure(is_in_force, format_args!("switch {dpid}: {shown}"))?;
            }
            Ok(())
        })
        .await
    }

    /// Waits until `check` accepts every switch, together with its state in the log.
    pub async fn wait_for_all(
        &self,
        what: &str,
        check: impl Fn(&SwitchState, &VirtualSwitch) -> Result<(), String>,
    ) -> Result<(), Failure> {
        wait_until(what, 2 * LONG, async || {
            let states = self.cluster.switches().await?;
            self.switches.iter().try_for_each(|switch| {
                let state = states.iter().find(|state| state.dpid == switch.dpid());
                check(state.ok_or("a switch is not in the log")?, switch)
            })
        })
        .await
    }

    /// Returns the owner of `switch` in the log.
    pub async fn owner(&self, switch: &VirtualSwitch) -> Result<u64, Failure> {
        self.cluster.switch(switch.dpid()).await?.owner.ok_or("no owner").context(switch.dpid())
    }

    /// Returns the node after `node`.
    pub fn another(&self, node: u64) -> u64 {
        node % self.cluster.ids().count() as u64 + 1
    }

    /// Moves `switch` to `target`, unless it is there already. Makes one attempt.
    ///
    /// Waits first until the switch is not moving, and both nodes have a session and a lease.
    pub async fn place(
        &self,
        switch: &VirtualSwitch,
        target: u64,
        protocol: Protocol,
    ) -> Result<Option<Migrated>, Failure> {
        let source = wait_until("source and target to be ready", LONG, async || {
            let moving =
                self.cluster.baton_at(target, &["status"]).await?.json["migrations"].take();
            ensure(!moving.to_string().contains(&switch.dpid().to_string()), &moving)?;
            let state = self.cluster.switch(switch.dpid()).await?;
            let source = state.owner.ok_or("no owner")?;
            for node in [source, target] {
                ensure(state.connected.contains(&node), &state)?;
                self.cluster.check_ready(node).await?;
            }
            state.check_owner(switch).map(|()| source)
        });
        if source.await? == target {
            return Ok(None);
        }
        let how = ["--to", &target.to_string(), "--protocol", protocol.name()];
        self.cluster.migrate_by(switch.dpid(), &how).await.map(Some)
    }

    /// Sets the packet-ins a second of each switch.
    pub fn set_rate(&self, per_second: u64) {
        self.switches.iter().for_each(|switch| switch.set_rate(per_second));
    }

    /// Waits until each switch has had `more` answers.
    pub async fn answers(&self, more: u64) -> Result<(), Failure> {
        try_join_all(self.switches.iter().map(|switch| switch.answers(more))).await.map(drop)
    }

    /// Stops the traffic and returns the oracle's report. A packet-in is lost after `quiet` without any answer.
    pub async fn report(&self, quiet: Duration) -> Report {
        join_all(self.switches.iter().map(|switch| switch.quiesce(quiet))).await;
        VirtualSwitch::verdict(&self.switches)
    }

    /// The most switches that [`Self::start`] connects at the same time.
    pub const CONNECTING: u64 = 100;
}
