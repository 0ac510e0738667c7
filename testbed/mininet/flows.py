#!/usr/bin/env python3
"""Other people's flows, and Baton's own when somebody deletes them, with real Open vSwitch.

    sudo python3 testbed/mininet/flows.py

Flows that are not Baton's go by the hundred, in forms that few controllers use: no session may end for that. Then
Baton's own flow is deleted, and replaced: the owner must put it back, and nobody else may. Ends with one JSON object;
exits 0 only if all is well.
"""

# scenario(long, waits)

import json
import time

import sandbox
from baton import wait_until
from harness import (
    LONG_LEASES,
    REACTIVE,
    add_bridge,
    metric,
    ofctl,
    running_cluster,
    vsctl,
)

BRIDGE = "flows"
DPID = "00000000000000f2"
# Each with what a report about it must tell.
FORMS = [
    "tcp,tp_dst=0x1000/0xf000,nw_src=10.0.{high}.{low}",
    "udp,tp_src=0x10/0xfff0,nw_src=10.0.{high}.{low}",
    "sctp,tp_dst=0x1000/0xf000,nw_src=10.0.{high}.{low}",
    "icmp6,icmp_type=135,icmp_code=0,nd_target=fe80::{low:x}/ffff::ffff,ipv6_src=fe80::{high:x}",
    "ip,tun_id=0x{low:x}/0xffff,metadata=0x{high:x},nw_src=10.0.{high}.{low}",
    "ct_state=+trk+new,ip,nw_src=10.0.{high}.{low}",
]
EACH = 200


def main():
    sandbox.enter()
    with running_cluster(2, LONG_LEASES + REACTIVE) as cluster:
        result = {version: try_out(cluster, version) for version in ("OpenFlow13", "OpenFlow15", "OpenFlow10")}
    print(json.dumps(result), flush=True)


def try_out(cluster, version):
    vsctl("--if-exists", "del-br", BRIDGE)
    wait_until("no session", lambda: sessions(cluster) == 0)
    add_bridge(BRIDGE, DPID, version, cluster)
    wait_until("both sessions", lambda: sessions(cluster) == 2)
    wait_until("an owner", lambda: cluster.owners().get(DPID))
    wait_until("the flow that asks", asks)
    if version != "OpenFlow10":
        remove_others_flows(cluster)
    return put_back()


def remove_others_flows(cluster):
    """Has the switch tell of the end of flows that are not Baton's."""
    wait_until("old sessions", lambda: min(ages(cluster)) > 2)
    began = [time.monotonic() - age for age in ages(cluster)]
    flows = [
        f"table=5,priority=7,send_flow_rem,{form.format(high=number // 250, low=number % 250)},actions=drop"
        for form in FORMS
        for number in range(EACH)
    ]
    ofctl("add-flows", BRIDGE, "-", input="\n".join(flows))
    ofctl("del-flows", BRIDGE, "table=5")
    done = time.monotonic()
    wait_until("word of the flows", lambda: time.monotonic() - done > 2 and len(ages(cluster)) == 2)
    after = [time.monotonic() - age for age in ages(cluster)]
    assert all(abs(now - then) < 1 for now, then in zip(after, began)), "a session began anew"


def put_back():
    """Deletes Baton's flow three times, and returns how long it was gone, in milliseconds."""
    gone = []
    for _ in range(3):
        ofctl("del-flows", BRIDGE)
        started = time.monotonic()
        wait_until("the flow after a deletion", asks)
        gone.append(round((time.monotonic() - started) * 1000))
    assert sorted(gone)[1] < 1000, f"gone for {gone} ms"
    # Open vSwitch tells nobody that a flow was replaced.
    ofctl("add-flow", BRIDGE, "priority=0,actions=drop")
    wait_until("the flow after it was replaced", asks)
    return gone


def asks():
    """Returns whether the switch asks its controller about what no other flow takes."""
    flows = ofctl("dump-flows", BRIDGE)
    return any("priority=0" in line and "CONTROLLER" in line for line in flows.splitlines())


def ages(cluster):
    """Returns for how long each node has had its session with the switch, in seconds."""
    seats = cluster.ask("switch", "show", DPID)["seats"]
    return [seat["session"]["connected_for_ms"] / 1000 for seat in seats if seat.get("session")]


def sessions(cluster):
    return sum(metric(cluster, node, "baton_sessions") for node in (1, 2))


if __name__ == "__main__":
    main()
