//! Checks a new move, and begins it.

use crate::{Mover, Movers, Phase, Request};
use baton_app::service::{Network, Place, Plan, PortVlans, digest};
use baton_app::{Host, Outcome};
use ipnet::IpNet;
use std::net::IpAddr;

const DEFAULT_DEADLINE_S: u32 = 30;
const MAX_DEADLINE_S: u32 = 3_600;
/// Addresses of one host whose routed packets are held.
const MAX_ADDRESSES: usize = 64;

/// Returns the `former` hosts with those of a move, in place of those that its name had.
pub(crate) fn start(
    of: (String, u32),
    request: &Request,
    former: &Movers,
    network: &Network,
    plan: &mut Plan,
) -> Outcome<Movers> {
    let deadline_s = request.deadline_s.unwrap_or(DEFAULT_DEADLINE_S);
    if !(1..=MAX_DEADLINE_S).contains(&deadline_s) || request.hosts.is_empty() {
        return Err(format!("it needs a host, and a deadline_s from 1 to {MAX_DEADLINE_S}").into());
    }
    if former.values().any(|it| it.of.0 == of.0 && it.is_held()) {
        return Err(
            "its hosts are still on their way; wait for them, or take the move back first".into()
        );
    }
    let mut movers = former.clone();
    movers.retain(|_, it| it.of.0 != of.0);
    for (name, place) in &request.hosts {
        let (dpid, port) = network.future_place(place)?;
        let to = (dpid, port.unwrap_or_default());
        for host in hosts_in(name, network)? {
            if movers
                .values()
                .any(|it| it.is_held() && (it.mac, it.vlan) == (host.mac.0, host.vlan))
            {
                return Err(format!("{name} is on its way already").into());
            }
            let (old, new) = (&network.switches[&host.at.0], &network.switches[&to.0]);
            if old.rules != new.rules || old.rules.iter().any(|rule| rule.contains("in_port")) {
                return Err(format!("{name} would leave the rules of its switch or port behind; give both switches one list, by addresses").into());
            }
            if port.is_some() {
                carry_vlans(host, to, network, plan)?;
            }
            let mover = Mover {
                phase: Phase::Held,
                since_ms: network.unix_ms,
                of: of.clone(),
                mac: host.mac.0,
                vlan: host.vlan,
                addresses: host.addresses.iter().copied().take(MAX_ADDRESSES).collect(),
                from: (host.at.0.0, host.at.1.0),
                to: (to.0.0, to.1.0),
                tag: old.vlans.leave(host.at.1, host.vlan).flatten(),
                replaced: new.vlans.of(to.1).map(ToString::to_string),
                port_name: port
                    .is_none()
                    .then(|| (place.clone(), old.vlans.of(host.at.1).map(ToString::to_string))),
                deadline_ms: network.unix_ms + u64::from(deadline_s) * 1_000,
                is_odd: false,
            };
            add(mover, &mut movers, former);
        }
    }
    Ok(movers)
}

/// Gives a host the number of its last move, so that frames which are not released yet wait again.
fn add(mover: Mover, movers: &mut Movers, former: &Movers) {
    let station = |it: &Mover| (it.mac, it.vlan);
    let first = digest(&format!("{:?}", station(&mover))) as u32 >> 1;
    let own = (first..).find(|id| movers.get(id).is_none_or(|it| station(it) == station(&mover)));
    let id = own.unwrap_or(first);
    let is_odd = former.get(&id).is_some_and(|it| !it.is_odd);
    if let Some(finished) = movers.insert(id, Mover { is_odd, ..mover }) {
        movers.extend((first..).find(|id| !movers.contains_key(id)).map(|id| (id, finished)));
    }
}

/// Completes a move to a port that is given by name, once that exists.
pub(crate) fn find_port(mover: &mut Mover, network: &Network, plan: &mut Plan) -> Outcome {
    let Some((name, settings)) = mover.port_name.as_ref().filter(|_| mover.is_held()) else {
        return Ok(());
    };
    let Ok((dpid, port)) = network.place(name) else { return Ok(()) };
    plan.ports.insert(
        (dpid, port),
        settings.as_deref().map(str::parse).transpose()?.map(|it| PortVlans { port, ..it }),
    );
    mover.replaced = network.switches[&dpid].vlans.of(port).map(ToString::to_string);
    (mover.to, mover.port_name) = ((dpid.0, port.0), None);
    Ok(())
}

fn hosts_in<'a>(name: &str, network: &'a Network) -> Outcome<Vec<&'a Host>> {
    let wanted =
        name.parse::<IpNet>().ok().or_else(|| name.parse::<IpAddr>().ok().map(IpNet::from));
    let wanted = wanted.ok_or_else(|| {
        format!("{name:?}: expected an IP address or a network, like 10.0.1.0/24")
    })?;
    let hosts: Vec<_> = network
        .hosts
        .iter()
        .filter(|host| host.addresses.iter().any(|it| wanted.contains(it)))
        .collect();
    if hosts.is_empty() {
        return Err(format!("{name} has not been seen; next: baton host list").into());
    }
    Ok(hosts)
}

/// Gives the new port the VLANs of the old one.
fn carry_vlans(host: &Host, to: Place, network: &Network, plan: &mut Plan) -> Outcome {
    let settings = |(dpid, port): Place| {
        Some(PortVlans { port: to.1, ..network.switches[&dpid].vlans.of(port)?.clone() })
    };
    let (wanted, name) = (settings(host.at), network.name_of(to));
    if network.links.iter().any(|link| link.from == to) {
        return Err(format!("{name} leads to another switch").into());
    }
    let has_others = wanted != settings(to) && network.hosts.iter().any(|it| it.at == to);
    if has_others || plan.ports.insert(to, wanted.clone()).is_some_and(|earlier| earlier != wanted)
    {
        return Err(format!("{name} serves hosts with other VLANs").into());
    }
    Ok(())
}
