#!/usr/bin/env python3
"""What an emptied or restored cluster does with the rules and flows that its predecessor has left at a switch.

sudo python3 testbed/mininet/successors.py [pipeline|reactive|plain_flows|restored]
"""

import json
import os
import shutil
import subprocess
from pathlib import Path

import sandbox
from baton import Cluster, wait_until
from harness import (
    LONG_LEASES,
    REACTIVE,
    Net,
    kill,
    lost,
    ofctl,
    reconnect_quickly,
)
from mininet.topo import SingleSwitchTopo

FLOW = "priority=7,udp,tp_dst=7"


def apply(cluster: Cluster, **keys: object) -> None:
    (file := cluster.place() / "site.json").write_text(json.dumps({"switches": {"s1": keys}}))
    cluster.ask("apply", "-f", str(file))


def replace(cluster: Cluster, snapshot: Path | None = None) -> None:
    """Starts all nodes again without their data, or with that of a snapshot."""
    reconnect_quickly()
    kill(cluster, nodes := list(cluster.processes))
    for node in nodes:
        place = cluster.place() / f"node{node}"
        shutil.rmtree(place / "data")
        if snapshot:
            cluster.ask("snapshot", "restore", str(snapshot), "--config", str(place / "node.toml"))
        cluster.start_node(node)
    wait_until("an owner", lambda: cluster.call("switch", "list")[0] == 0 and any(cluster.owners().values()))


def alarm(cluster: Cluster) -> dict | None:
    return next((alarm for alarm in cluster.call("status")[1]["alarms"] if alarm["kind"] == "foreign-rules"), None)


def foreign(cluster: Cluster) -> list[str]:
    return [flow["name"] for flow in cluster.ask("flow", "diff", "s1")["foreign"]]


def keeps_rules(version: str, extra: str = "") -> None:
    with Net(SingleSwitchTopo(3), LONG_LEASES + extra, protocols=version) as net:
        cluster, host = net.cluster, net["h1"]
        apply(cluster, rules=[{"deny": "ip,nw_dst=10.0.0.2"}], flows=[f"{FLOW},actions=drop"])
        wait_until("the rule", lambda: lost(host, "10.0.0.2", 1))
        assert foreign(cluster) == []
        replace(cluster)
        wait_until("the alarm", lambda: alarm(cluster))
        assert FLOW in foreign(cluster)
        # Neither a file without rules nor a new owner lifts them.
        apply(cluster, flows=["priority=8,udp,tp_dst=8,actions=drop"])
        wait_until("every session", lambda: all(len(switch["connected"]) == 3 for switch in cluster.switches().values()))
        heir = cluster.owners()[net["s1"].dpid] % 3 + 1
        cluster.ask("migrate", "s1", "--to", str(heir))
        wait_until("the removal of the old flow", lambda: FLOW not in foreign(cluster))
        wait_until("the new owner's alarm", lambda: "foreign-rules" in cluster.log(heir).read_text())
        host.cmd("ip neighbour flush all")
        wait_until("allowed pings", lambda: not lost(host, "10.0.0.3", 1))
        assert " 0 received" in host.cmd("ping -n -c 5 -i 0.05 -W 1 10.0.0.2")
        environment = {**cluster.credentials(), "PATH": f"{Path(cluster.baton).parent}:{os.environ['PATH']}"}
        subprocess.check_output(["sh", "-ec", alarm(cluster)["text"].split("lift them: ")[1]], env=environment)
        wait_until("the end of the rules", lambda: not lost(host, "10.0.0.2", 1) and not alarm(cluster))


# scenario(short, waits)
def try_pipeline() -> None:
    keeps_rules("OpenFlow13")


# scenario(long, waits)
def try_reactive() -> None:
    keeps_rules("OpenFlow13", REACTIVE)


# scenario(short, waits)
def try_plain_flows() -> None:
    keeps_rules("OpenFlow10")


# scenario(short, waits)
def try_restored() -> None:
    with Net(SingleSwitchTopo(2), LONG_LEASES) as net:
        cluster, snapshot = net.cluster, net.cluster.place() / "cluster.snapshot"
        cluster.ask("snapshot", "save", str(snapshot))
        apply(cluster, flows=[f"{FLOW},actions=drop"])
        wait_until("the flow", lambda: FLOW in ofctl("dump-flows", "s1"))
        replace(cluster, snapshot)
        wait_until("its removal", lambda: FLOW not in ofctl("dump-flows", "s1"))
        assert foreign(cluster) == [] and not alarm(cluster)


if __name__ == "__main__":
    sandbox.enter()
    sandbox.call(globals())
