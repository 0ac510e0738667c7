//! What one switch's application has found out that the rest of the network must know.

use super::desk::Desk;
use crate::registry::words;
use migration::MigrationId;
use migration::ownership::{AlarmKind, Level, Subject};
use migration::seat::{Body, HandOver};
use network::declared::{State, Status};
use network::{Behind, Loop, Station, Theft};
use openflow::PortNo;
use std::collections::BTreeMap;

impl Desk<'_> {
    /// Has every switch forget hosts that were behind a port that went down. What is lost on the way is left to the age of
    /// addresses.
    pub(super) fn tell_unplugged(&self, stations: &[Station]) {
        let (io, dpid) = (&*self.io, self.post.dpid);
        io.node.registry.unplugged.tell(stations);
        let others: Vec<_> = io.node.log.consensus.read(|state| {
            let all_read_it = state.level() >= Level::SECOND;
            let others =
                state.nodes().iter().filter(|(id, _)| all_read_it && **id != io.node.log.id);
            others.filter(|(_, node)| node.is_up()).map(|(id, _)| *id).collect()
        });
        for to in others {
            let body = Body::Unplugged(stations.to_vec());
            let migration = MigrationId::default();
            io.node.peers.send(to, HandOver { dpid, migration, from: io.node.log.id, body });
        }
    }

    /// Raises an alarm for each port that is blocked for a loop, and clears those of the others.
    pub(super) fn tell_loops(&self, loops: &[Loop]) {
        let alarms = loops.iter().map(|it| ((it.port, kind_of(it)), it.behind.to_string()));
        self.keep_alarms(&[AlarmKind::Loop, AlarmKind::PortBlocked], alarms.collect());
    }

    /// Raises an alarm for each port at which an address is heard that is elsewhere too, and clears those of the others.
    pub(super) fn tell_thefts(&self, thefts: &[Theft]) {
        let mut alarms = BTreeMap::new();
        for theft in thefts {
            // An alarm has room for one; the next is told when this one is settled.
            let port = (theft.here.1, AlarmKind::AddressTheft);
            alarms.entry(port).or_insert_with(|| theft.to_string());
        }
        self.keep_alarms(&[AlarmKind::AddressTheft], alarms);
    }

    /// Raises an alarm if the switch does not take something that is declared for it, or clears it.
    pub(super) fn judge_declared(&self, states: &[Status]) {
        let (switch, alarms) = (Subject::Switch(self.post.dpid), &self.io.node.alarms);
        let is_missing = |status: &&Status| {
            let state = &status.state;
            matches!(state, State::Refused(_) | State::Vanished | State::Taken | State::Unsupported)
        };
        let mut missing = states.iter().filter(is_missing);
        let Some(Status { kind, name, state }) = missing.next() else {
            return alarms.clear(&switch, AlarmKind::DeclaredMissing);
        };
        let (state, error) = words(state);
        let error = if error.is_empty() { error } else { format!(" ({error})") };
        let others = missing.count();
        let others = if others == 0 { String::new() } else { format!(", and {others} more") };
        let text = format!(
            "it does not have {kind} {name}, which is declared: {state}{error}{others}; next: baton {kind} list {}",
            self.post.dpid
        );
        alarms.raise(switch, AlarmKind::DeclaredMissing, text);
    }

    /// Has the alarms of these kinds about this switch's ports be those in `alarms`, and no others.
    fn keep_alarms(&self, kinds: &[AlarmKind], alarms: BTreeMap<(PortNo, AlarmKind), String>) {
        let (ours, all) = (self.post.dpid, &self.io.node.alarms);
        for (about, kind, _) in all.raised() {
            let Subject::Port(dpid, port) = about else { continue };
            if dpid == ours && kinds.contains(&kind) && !alarms.contains_key(&(port, kind)) {
                all.clear(&about, kind);
            }
        }
        for ((port, kind), text) in alarms {
            all.raise(Subject::Port(ours, port), kind, text);
        }
    }
}

fn kind_of(it: &Loop) -> AlarmKind {
    match it.behind {
        Behind::Segment(..) => AlarmKind::PortBlocked,
        Behind::Itself | Behind::Unknown => AlarmKind::Loop,
    }
}
