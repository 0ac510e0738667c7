//! Faults of processes, networks, disks and clocks.

use super::Action;
use crate::cluster::{OPENFLOW_PORT, PEER_PORT};
use crate::engine::{self, Damage, Loss, MachineId, now};
use crate::journal::say;
use crate::lab::{SYNC_TIME, Stuck, node_at};
use crate::record::Effect;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::sleep;
use vswitch::seeded::Seeded;

impl Action {
    /// Kills the node, calls `meanwhile`, and starts the node when the step is over.
    pub(super) async fn keep_down(&self, meanwhile: impl FnOnce()) {
        self.lab.cluster.kill(self.machine, false).await;
        meanwhile();
        self.last(Effect::Down).await;
        self.lab.cluster.start(self.machine).await;
    }

    pub(super) async fn restart(&mut self) -> Result<(), Stuck> {
        let (began, machine) = (now(), self.machine);
        self.interrupt(machine);
        let is_told = engine::with(move |engine| engine.machine(machine).terminate()).await;
        let mut is_master = false;
        while is_told && self.lab.cluster.runs(machine) {
            if now() > began + STOP_TIMEOUT {
                return Err(format!("{machine} has not stopped since {began:.3?}"));
            }
            is_master = self.lab.switches.iter().any(|it| it.master() == Some(machine.0.into()));
            sleep(Duration::from_millis(1)).await;
        }
        self.lab.book(machine, Effect::Displaced, began..now());
        self.lab.record.borrow_mut().abandoning.extend(is_master.then(|| (began..now(), machine)));
        self.keep_down(|| {}).await;
        Ok(())
    }

    /// Restarts the node, and waits as an operator does before the next.
    pub(super) async fn upgrade(&mut self) -> Result<(), Stuck> {
        self.restart().await?;
        self.lab.whole().await.map(drop)
    }

    /// In a run with interruptions, resets a node's connections with the others within the time of a commit.
    pub(super) fn interrupt(&mut self, machine: MachineId) {
        if self.is_interrupted {
            let share = self.random.unit();
            tokio::task::spawn_local(async move {
                let max_delay = engine::with(|engine| engine.network.max_delay).await;
                sleep((2 * (SYNC_TIME + max_delay)).mul_f64(share)).await;
                say(format_args!("STEP is interrupted: the connections of {machine} are reset"));
                engine::with(move |engine| engine.network.reset(machine, PEER_PORT)).await;
            });
        }
    }

    pub(super) async fn stall(&self) {
        let lasts = self.lasts.max(STALLS_SHOW_AFTER);
        self.lab.book(self.machine, Effect::Impaired, now()..now() + lasts + STALL);
        stall(self.machine, lasts, self.random.fork(1)).await;
    }

    pub(super) async fn cut_power(&self, machines: &[MachineId]) {
        for &machine in machines {
            self.lab.cluster.kill(machine, true).await;
            self.lab.book(machine, Effect::Down, now()..now() + self.lasts);
            self.lab.book(machine, Effect::Disconnected, now()..self.end_of_retransmissions());
        }
        let senders = self.lab.machines.iter().chain([&MachineId::OUTSIDE]);
        let links = senders.flat_map(|&from| machines.iter().map(move |&to| (from, to)));
        self.damage(links, None, Loss::All).await;
        for &machine in machines {
            self.lab.cluster.start(machine).await;
        }
    }

    /// A machine that joins meanwhile is no standby, and no member can ask it for what it hears first.
    pub(super) async fn black_out(&self) {
        let members = [&[self.machine], &self.others[..]].concat();
        for &spare in self.lab.machines.iter().filter(|it| !members.contains(it)) {
            self.lab.book(spare, Effect::Disconnected, now()..self.end_of_retransmissions());
        }
        self.cut_power(&members).await;
    }

    pub(super) async fn freeze(&self) {
        let machine = self.machine;
        engine::freeze(machine).await;
        self.last(Effect::Frozen).await;
        engine::thaw(machine).await;
    }

    pub(super) async fn slow_disk(&self, sync_time: Duration) {
        let machine = self.machine;
        say(format_args!("a sync of {machine} takes {sync_time:?}"));
        engine::with(move |engine| engine.machine(machine).set_sync_time(sync_time)).await;
        self.last(Effect::Impaired).await;
        engine::with(move |engine| engine.machine(machine).set_sync_time(SYNC_TIME)).await;
    }

    /// The margin of a lease covers this, so it permits nothing.
    pub(super) async fn drift(&mut self) {
        let (machine, rate) = (self.machine, self.random.between(950, 1_050) as u32);
        engine::with(move |engine| engine.machine(machine).clock_rate = rate).await;
    }

    pub(super) async fn damage_peers(&mut self, loses: Loss) {
        let links = self.links_with(&self.lab.machines.clone());
        self.lab.book(self.machine, Effect::Impaired, now()..self.end_of_retransmissions());
        self.damage(links, None, loses).await;
    }

    /// A leader cannot tell its own losses from the silence of another node.
    pub(super) async fn lose_some(&mut self) {
        self.displace_others();
        let one_in = self.random.between(4, 20);
        if self.random.one_in(2) {
            return self.damage_peers(Loss::OneIn(one_in)).await;
        }
        // A full queue loses the packets of one connection in a burst, and then those of another.
        let end = now() + self.lasts;
        self.lab.book(self.machine, Effect::Impaired, now()..self.end_of_retransmissions());
        while now() < end {
            let peer = self.others[self.random.below(self.others.len())];
            self.lasts = Duration::from_millis(self.random.between(100, 900)).min(end - now());
            self.damage([(self.machine, peer)], None, Loss::All).await;
        }
    }

    /// A node cannot tell a firewall from a process that has ended.
    pub(super) async fn reject(&mut self) {
        self.displace_others();
        self.reset(PEER_PORT).await;
        self.damage_peers(Loss::Rejected).await;
    }

    fn displace_others(&self) {
        for &other in &self.others {
            self.lab.book(other, Effect::Displaced, now()..self.end_of_retransmissions());
        }
    }

    pub(super) async fn fail_network(&mut self) {
        let machines = self.lab.machines.clone();
        for _ in 0..3 {
            self.lasts = LONGEST_OUTAGE.mul_f64(0.25 + 0.75 * self.random.unit());
            for &machine in &machines {
                self.lab.book(machine, Effect::Impaired, now()..self.end_of_retransmissions());
            }
            let links =
                machines.iter().flat_map(|&from| machines.iter().map(move |&to| (from, to)));
            self.damage(links.filter(|(from, to)| from != to), None, Loss::All).await;
            sleep(LONGEST_OUTAGE).await;
        }
    }

    /// Every second time, the switches stay away for a while. The log then forgets that their ports were probed.
    pub(super) async fn reconnect(&mut self) {
        let members = self.lab.cluster.members();
        for &machine in &members {
            Self { machine, ..self.clone() }.reset_switches().await;
        }
        if self.random.one_in(2) {
            self.lasts = self.lasts.min(LONGEST_OUTAGE);
            let mut cuts = JoinSet::new();
            for machine in members {
                let mut action = Self { machine, ..self.clone() };
                cuts.spawn_local(async move { action.cut_switches().await });
            }
            cuts.join_all().await;
        }
    }

    /// Every second split begins with the nodes that get the packet-ins of a switch.
    pub(super) async fn split(&mut self) {
        let mut members = [&[self.machine], &self.others[..]].concat();
        if self.random.one_in(2) {
            let holders = self.lab.holders();
            members.sort_by_key(|machine| !holders.contains(machine));
        }
        let (minority, majority) = members.split_at(self.others.len() / 2);
        // Not all of seven nodes vote, so the smaller side may be the one that goes on.
        let votes =
            |it: &&MachineId| node_at(&self.before, **it).is_some_and(|it| it.voter != Some(false));
        let [few, many] = [minority, majority].map(|side| side.iter().filter(votes).count());
        for &machine in if few > many { majority } else { minority } {
            self.lab.book(machine, Effect::Impaired, now()..self.end_of_retransmissions());
        }
        let pairs =
            minority.iter().flat_map(|&one| majority.iter().map(move |&other| (one, other)));
        self.damage(pairs.flat_map(|(one, other)| [(one, other), (other, one)]), None, Loss::All)
            .await;
    }

    /// No node is at fault, although some connections get three turns for each turn of the others.
    pub(super) async fn slow_switches(&mut self) {
        let (end, shortest_ms) = (now() + self.lasts, self.random.between(50, 300));
        self.lab.book(MachineId::OUTSIDE, Effect::Impaired, now()..end);
        let mut connections = JoinSet::new();
        for &machine in &self.lab.machines {
            let pause_ms = if self.random.one_in(3) { 3 * shortest_ms } else { shortest_ms };
            let mut turn = Self { random: self.random.fork(machine.0.into()), ..self.clone() };
            connections.spawn_local(async move {
                while now() < end {
                    turn.lasts =
                        Duration::from_millis(turn.random.between(pause_ms, pause_ms * 5 / 4))
                            .min(end - now());
                    turn.damage(
                        [(MachineId::OUTSIDE, machine)],
                        Some(OPENFLOW_PORT),
                        Loss::Delayed,
                    )
                    .await;
                    sleep(Duration::from_millis(1)).await;
                }
            });
        }
        connections.join_all().await;
    }

    pub(super) async fn cut_one_way(&self) {
        self.lab.book(self.machine, Effect::Impaired, now()..self.end_of_retransmissions());
        self.lab.book(self.others[0], Effect::Neighbour, now()..self.end_of_retransmissions());
        self.damage([(self.machine, self.others[0])], None, Loss::All).await;
    }

    pub(super) async fn cut_switches(&mut self) {
        let links = self.links_with(&[MachineId::OUTSIDE]);
        self.lab.book(self.machine, Effect::Disconnected, now()..self.end_of_retransmissions());
        self.damage(links, Some(OPENFLOW_PORT), Loss::All).await;
    }

    /// Nodes connect again at once, so this permits nothing.
    pub(super) async fn reset_peers(&self) {
        self.reset(PEER_PORT).await;
    }

    pub(super) async fn reset_switches(&self) {
        let began = now();
        self.reset(OPENFLOW_PORT).await;
        self.lab.book(self.machine, Effect::Disconnected, began..now());
    }

    async fn reset(&self, port: u16) {
        let machine = self.machine;
        engine::with(move |engine| engine.network.reset(machine, port)).await;
    }

    /// Returns the links to `peers`, those from them, or both.
    fn links_with(&mut self, peers: &[MachineId]) -> Vec<(MachineId, MachineId)> {
        let (directions, name) =
            [(0..1, "from"), (1..2, "to"), (0..2, "from and to")][self.random.below(3)].clone();
        say(format_args!("packets {name} {} are lost", self.machine));
        let both = |&peer| [(self.machine, peer), (peer, self.machine)];
        peers.iter().flat_map(|peer| both(peer)[directions.clone()].to_vec()).collect()
    }

    async fn damage(
        &self,
        links: impl IntoIterator<Item = (MachineId, MachineId)>,
        port: Option<u16>,
        loses: Loss,
    ) {
        let (since, until) = (now(), now() + self.lasts);
        let damage = |(from, to)| Damage { from, to, port, loses, since, until };
        let damage = Vec::from_iter(links.into_iter().map(damage));
        engine::with(move |engine| engine.network.damage.extend(damage)).await;
        sleep(self.lasts).await;
    }

    async fn last(&self, effect: Effect) {
        self.lab.book(self.machine, effect, now()..now() + self.lasts);
        sleep(self.lasts).await;
    }

    /// TCP doubles its timeouts, so a connection may stand still for twice as long as its link.
    fn end_of_retransmissions(&self) -> Duration {
        now() + 2 * self.lasts + engine::MIN_TIMEOUT
    }
}

/// Freezes a node again and again.
pub(crate) async fn stall(machine: MachineId, lasts: Duration, mut random: Seeded) {
    let end = now() + lasts;
    while now() < end {
        engine::freeze(machine).await;
        sleep(STALL).await;
        engine::thaw(machine).await;
        sleep(Duration::from_millis(random.between(30, 90))).await;
    }
}

/// Shorter than a lease.
const STALL: Duration = Duration::from_millis(200);
const STALLS_SHOW_AFTER: Duration = Duration::from_secs(3);
/// `timing.drain_ms`, and the longest fault.
const STOP_TIMEOUT: Duration = Duration::from_secs(40);
const LONGEST_OUTAGE: Duration = Duration::from_secs(2);
