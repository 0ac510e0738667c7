#!/usr/bin/env python3
"""Acceptance on real Open vSwitch: every switch of tree,2 is moved about under numbered traffic, by every
protocol that is exact, to one node or with several racing.

    sudo python3 testbed/mininet/acceptance.py [--rounds 20] [--frames 2000] [--rate 200] [--only PROTOCOL] [--protocols OpenFlow13]

Each switch moves once in a round. With `--only`, all moves take one protocol, and the roles are compared only in the end.

One host sends numbered frames to an address that no host has, so that every switch asks its controller
about each of them and floods it: every other host must receive every number once, in order. After each move
three views must agree: the role that Open vSwitch tells, the owner in the log, and what each node says.
pingall must lose nothing before, during and after. Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, waits, tls): --rounds 14 --frames 1000
# scenario(long, busy, tls): --rounds 40 --frames 36000
# scenario(long, busy, tls): --only erc-checkpoint --rounds 3334
# scenario(long, busy, tls): --protocols OpenFlow10
# scenario(long, busy, tls): --protocols OpenFlow15

import itertools
import json
import time

import sandbox
from baton import controller_roles
from harness import LONG_LEASES, Net, roles, say, vsctl
from mininet.topolib import TreeTopo
from numbered import NumberedFrames

STATS_INTERVALS_MS = itertools.cycle([5001, 5000])


def main():
    arguments = sandbox.options(rounds=20, frames=2_000, rate=200, only="", protocols="OpenFlow13,OpenFlow14")
    sandbox.enter()
    with Net(TreeTopo(depth=2, fanout=2), LONG_LEASES, wait_for_hosts=False, protocols=arguments.protocols) as net:
        result = run(net, net.cluster, arguments)
    print(json.dumps(result), flush=True)
    assert not (result["lost"] or result["twice"] or result["reordered"] or result["disagreements"] or any(result["ping_loss"]))
    assert result["migrations"] == arguments.rounds * 3


def run(net, cluster, arguments):
    # Loss in percent: before, during and after the moves.
    ping_loss = [net.pingAll()]
    frames = NumberedFrames(net.hosts[0], net.hosts[1:], arguments.rate)
    moves, disagreements = [], []
    start = time.monotonic()
    for number in range(arguments.rounds):
        for switch in net.switches:
            moves.append(move(cluster, switch, number, arguments.protocols, arguments.only))
            disagreements += [] if arguments.only else disagreement(cluster, switch)
        if number == arguments.rounds // 2:
            ping_loss.append(net.pingAll())
        say(f"round {number + 1} of {arguments.rounds}, {frames.count()} frames")
    while max(frames.counts()) < arguments.frames:
        time.sleep(0.2)
    disagreements += [view for switch in net.switches for view in disagreement(cluster, switch)]
    seconds, counts = time.monotonic() - start, frames.finish()
    ping_loss.append(net.pingAll())
    return {
        **counts,
        # Every switch asks about every frame.
        "packet_ins": counts["sent"] * len(net.switches),
        "migrations": len(moves),
        "disagreements": disagreements,
        "ping_loss": ping_loss,
        "seconds": round(seconds, 1),
    }


# One move of a switch after the other: the protocol, and who may win.
PROGRAMME = [
    ("erc", "next"),
    ("erc-early", "next"),
    ("erc-precopy", "next"),
    ("erc-checkpoint", "next"),
    ("elasticon", "next"),
    ("direct", "next"),
    ("erc-m2e-s2m", "next"),
    ("erc-m2e-e2m", "peer"),
    ("erc-m2s-e2m", "peer"),
    ("erc-e2s-s2e", "next"),
    ("erc", "next"),
    ("erc", "first"),
    ("elasticon", "ready-first"),
    ("erc", "score"),
]


def move(cluster, switch, number, protocols, only=None):
    """Moves a switch as the programme says; returns what `baton migrate` told."""
    protocol, to = (only, "next") if only else PROGRAMME[number % len(PROGRAMME)]
    # Its cut is that the switch tells of a lost role, which OpenFlow 1.0 cannot.
    if protocol == "direct" and protocols == "OpenFlow10":
        refused, _, talk = cluster.call("migrate", switch.dpid, "--protocol", protocol, "--auto")
        assert refused == 4 and "OpenFlow 1.0" in talk, talk
        protocol = "erc"
    record = cluster.switches()[switch.dpid]
    owner = record["owner"]
    others = [node for node in range(1, cluster.size + 1) if node != owner]
    if to == "next":
        candidates = [owner % cluster.size + 1]
    elif to == "peer":
        candidates = [node for node in record["equals"] if node != owner]
    else:
        candidates = others
    arguments = ["migrate", switch.dpid, "--protocol", protocol, "--reason", "acceptance"]
    arguments += ["--candidates", ",".join(map(str, candidates))]
    arguments += ["--rule", to] if to not in ("next", "peer") else []
    migrated = cluster.ask(*arguments)
    assert migrated["outcome"] == "done" and migrated["winner"] in candidates, migrated
    return migrated


def disagreement(cluster, switch):
    """Waits until the log, the nodes and Open vSwitch agree on the roles at a switch; returns their views if they do not."""
    node_of = {port: node for node, port in cluster.openflow_ports()}
    start = time.monotonic()
    while True:
        # Open vSwitch writes roles to its database every five seconds, and at once when this interval changes.
        vsctl("set", "Open_vSwitch", ".", f"other_config:stats-update-interval={next(STATS_INTERVALS_MS)}")
        record = cluster.switches()[switch.dpid]
        in_log = dict.fromkeys(node_of.values(), "slave") | {record["owner"]: "master"}
        in_log |= dict.fromkeys(record.get("equals", []), "equal")
        at_nodes = roles(cluster, switch.dpid)
        # Open vSwitch's word for EQUAL is "other".
        at_switch = {node_of[port]: "equal" if it == "other" else it for port, it in controller_roles(switch.name).items()}
        if at_switch == at_nodes == in_log:
            return []
        if time.monotonic() - start > (20 if at_nodes == in_log else 4):
            return [f"{switch.name}: Open vSwitch {at_switch}, log {in_log}, nodes {at_nodes}"]
        time.sleep(0.05)


if __name__ == "__main__":
    main()
