#!/usr/bin/env python3
"""Connections that the OpenFlow port refuses, with real Open vSwitch over TLS.

    sudo python3 testbed/mininet/strangers.py

One bridge is a switch of the cluster. Then it comes with other credentials: a certificate that is bound to another
datapath id, one of another cluster's authority, a node's own, and none at all; and its datapath id is pinned to another's.
Each must be refused for its reason, which the node counts, and its own must let it in again; the audit trail tells of
it. Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, waits, tls)

import json

import sandbox
from baton import wait_until
from harness import add_bridge, metric, reconnect_quickly, running_cluster, vsctl

BRIDGE = "strangers"
DPID = "00000000000000b1"


def main():
    sandbox.enter()
    with running_cluster(1, tls=True) as cluster:
        add_bridge(BRIDGE, DPID)
        print(json.dumps(try_credentials(cluster)), flush=True)


def try_credentials(cluster):
    cluster.pki("issue", "switch", "bound", "--dpid", DPID)
    cluster.pki("issue", "switch", "other", "--dpid", "b2")
    cluster.pki("init", str(cluster.directory / "elsewhere"))
    cluster.pki("issue", "switch", "bound", "--dpid", DPID, "--dir", str(cluster.directory / "elsewhere"))
    ours = cluster.directory / "pki"
    bound, node = ours / "switch-bound", ours / "node-1"
    reconnect(cluster, bound)
    wait_until("the switch", lambda: cluster.owners().get(DPID) == 1)
    refused = {}
    for name, folder, protocol, reason in [
        ("a certificate bound to another datapath id", ours / "switch-other", "ssl", "dpid"),
        ("a certificate of another cluster", cluster.directory / "elsewhere" / "switch-bound", "ssl", "handshake"),
        ("a node's certificate", node, "ssl", "handshake"),
        ("plain text", bound, "tcp", "handshake"),
    ]:
        enough = count(cluster, reason) + 2
        reconnect(cluster, folder, protocol)
        is_refused = lambda reason=reason, enough=enough: count(cluster, reason) >= enough
        wait_until(f"{name} to be refused", is_refused)
        wait_until("no session", lambda: not sessions(cluster))
        refused[name] = reason
    reconnect(cluster, bound)
    wait_until("the switch again", lambda: sessions(cluster) == 1)
    refused["a certificate that the datapath id is not pinned to"] = pin(cluster)
    wait_until("the audit trail", lambda: pinned_in_trail(cluster))
    cluster.ask("audit", "verify")
    return {"refused": refused}


def pinned_in_trail(cluster):
    trail = cluster.ask("audit", "list", "--refused")["entries"]
    return any(entry["actor"] == "switch bound" and "pinned" in entry["outcome"] for entry in trail)


def pin(cluster):
    """Pins the datapath id to another certificate: the live session ends, and comes back once it is pinned to its own."""
    cluster.ask("switch", "pin", DPID, "--certificate", "another")
    wait_until("no session", lambda: not sessions(cluster))
    wait_until("the pinned id to be refused", lambda: count(cluster, "pinned") >= 2)
    cluster.ask("switch", "pin", DPID, "--certificate", "bound")
    wait_until("the switch by its own certificate", lambda: sessions(cluster) == 1)
    return "pinned"


def reconnect(cluster, folder, protocol="ssl"):
    """Connects the bridge again, with the key and the certificate of `folder`. Its fail mode stays secure."""
    vsctl("del-controller", BRIDGE)
    authority = cluster.directory / "pki" / "switch-open-vswitch" / "ca.pem"
    vsctl("set-ssl", str(folder / "key.pem"), str(folder / "cert.pem"), str(authority))
    vsctl("set-controller", BRIDGE, f"{protocol}:127.0.0.1:{cluster.openflow_port(1)}")
    reconnect_quickly()


def count(cluster, reason):
    """Returns how many connections node 1 has refused for that reason."""
    by_listener = metric(cluster, 1, f'baton_connections_refused_total{{port="openflow",reason="{reason}"}}')
    return by_listener + metric(cluster, 1, f'baton_switches_refused_total{{reason="{reason}"}}')


def sessions(cluster):
    return metric(cluster, 1, "baton_sessions")


if __name__ == "__main__":
    main()
