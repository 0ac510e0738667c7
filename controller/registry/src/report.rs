//! This node's sessions as API messages.

use super::guest::sum;
use super::{Command, Registry, SharedState};
use baton_metrics::clock::millis;
use baton_proto::admin::{Guest, Load, Session};
use baton_proto::peer::{DeclaredRequest, DeclaredState, DeclaredStates, Loads};
use migration::NodeId;
use migration::gate::Mode;
use network::declared::{self, State};
use openflow::{Dpid, GenerationId, Role};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tonic::Status;

/// Returns the session that this node has with a switch.
fn own_session(node: NodeId, registry: &Registry, dpid: Dpid) -> Result<Session, Status> {
    let none = || Status::not_found(format!("node {node} has no session with it"));
    let session = registry.session(dpid).ok_or_else(none)?;
    let guest = registry.guest.map(|address| sum(node, address, session.guest().as_slice()));
    Ok(session_of(&session, guest))
}

/// Returns the same after a standby has asked the switch. One that is cut off from it would notice that only after many seconds.
pub async fn checked_session(
    node: NodeId,
    registry: &Registry,
    dpid: Dpid,
) -> Result<Session, Status> {
    const ANSWER_WITHIN: Duration = Duration::from_millis(800);
    let mut session = own_session(node, registry, dpid)?;
    if session.is_in_step && session.role == "slave" {
        let answer = super::query_switch(registry, dpid, openflow::MultipartRequestBody::Desc);
        let is_refusal = |error: Status| error.code() == tonic::Code::FailedPrecondition;
        let answer = timeout(ANSWER_WITHIN, answer).await;
        session.is_in_step = answer.is_ok_and(|it| it.err().is_none_or(is_refusal));
    }
    Ok(session)
}

/// Returns the status of a switch's declared objects, according to this node's session.
pub async fn own_states(
    registry: &Registry,
    dpid: Dpid,
    asked: DeclaredRequest,
) -> Result<DeclaredStates, Status> {
    let (reply_to, receiver) = oneshot::channel();
    let busy = || Status::unavailable("the session with the switch does not answer");
    registry.post(dpid, Command::Declared(asked, reply_to)).map_err(|_| busy())?;
    let (revision, states) =
        timeout(REPLY_TIMEOUT, receiver).await.ok().and_then(Result::ok).ok_or_else(busy)?;
    let state = |status: declared::Status| {
        let (state, error) = describe_state(&status.state);
        let (kind, name) = (status.kind.name().to_owned(), status.name.to_string());
        DeclaredState { kind, name, state: state.to_owned(), error }
    };
    Ok(DeclaredStates { states: states.into_iter().map(state).collect(), revision })
}

/// Returns the name of a state, and the switch's error if it refuses the object.
pub fn describe_state(state: &State) -> (&'static str, String) {
    let name = match state {
        State::Pending => "pending",
        State::Installed => "installed",
        State::Rewritten => "rewritten",
        State::Refused(error) => return ("refused", error.code.to_string()),
        State::Vanished => "vanished",
        State::Taken => "taken",
        State::Unsupported => "unsupported",
        State::Removed => "removed",
        State::InUse => "in-use",
        State::Unknown => "unknown",
        State::NoPort(port) => {
            return ("no-port", format!("the switch has no port {port:?}, or several"));
        }
        State::Expired => "expired",
        State::OnLink => {
            return (
                "on-link",
                "the port leads to another switch, and carries every VLAN".to_owned(),
            );
        }
    };
    (name, String::new())
}

/// How long a session has to answer.
const REPLY_TIMEOUT: Duration = Duration::from_secs(4);

/// Returns the load of the switches whose packet-ins this node answers.
pub fn own_loads(node: NodeId, registry: &Registry) -> Loads {
    let (sessions, demands) = (registry.all(), registry.demands());
    let round_trips = sessions.iter().map(|(dpid, it)| (dpid.0, it.round_trip_ms.load(Relaxed)));
    let round_trips_ms = round_trips.filter(|(_, ms)| *ms > 0).collect();
    let served = sessions.iter().filter(|(_, session)| session.status().gate != Mode::Discard);
    let load = |dpid: Dpid, session: &SharedState| {
        let usage = session.usage.lock().rates();
        let demand = demands.get(&dpid).copied().unwrap_or_default();
        Load {
            node: node.0,
            dpid: dpid.to_string(),
            packet_ins: session.packet_ins.load(Relaxed),
            shed: session.all_shed(),
            guest_ms: session.guest_ms.load(Relaxed),
            packet_ins_per_s: usage.packet_ins,
            shed_per_s: usage.shed,
            messages_per_s: usage.messages,
            processor: usage.processor,
            backlog: demand.backlog,
            wait_ms: demand.wait_ms,
            offered_per_s: demand.offered_per_s,
            service_us: demand.service_s * 1e6,
            demand: demand.share(),
            round_trips: Vec::new(),
        }
    };
    Loads { loads: served.map(|(dpid, session)| load(*dpid, session)).collect(), round_trips_ms }
}

fn session_of(session: &SharedState, guest: Option<Guest>) -> Session {
    let status = session.status();
    let role = match status.role {
        Role::NoChange => "nochange",
        Role::Equal => "equal",
        Role::Master => "master",
        Role::Slave => "slave",
    };
    let gate = match status.gate {
        Mode::Process => "process",
        Mode::Buffer => "buffer",
        Mode::Shadow => "shadow",
        Mode::Discard => "discard",
    };
    let generation = status.generation;
    Session {
        peer: session.peer_addr.clone(),
        version: session.version.to_string(),
        role: role.to_owned(),
        generation_id: (generation != GenerationId::UNDEFINED).then_some(generation.0),
        gate: gate.to_owned(),
        connected_for_ms: millis(session.since.elapsed()),
        packet_ins: session.packet_ins.load(Relaxed),
        fenced: session.fenced.load(Relaxed),
        ports: status.n_ports as u64,
        shed: session.all_shed(),
        ceiling: session.ceiling.get().per_second(),
        lacks: status.guarantees.lacking().map(|lack| lack.name().to_owned()).collect(),
        guest,
        delivery: status.delivery.to_string(),
        limitation: status.limitation.map(|it| it.to_string()).unwrap_or_default(),
        is_in_step: status.is_in_step,
        replayed: session.replayed.load(Relaxed),
        gaps: session.gaps.load(Relaxed),
        waits_for: status.waits_for.map(|it| it.to_string()).unwrap_or_default(),
    }
}
