#!/usr/bin/env python3
"""Random sites that are upgraded from the last release get the same flows and meters as new ones: nothing is left over or missing.

    sudo python3 testbed/mininet/same_tables.py [--first SEED] [--sites 20]

The release sets a site up, and is upgraded node by node. Then the switches lose everything, and the new nodes fill them again.
Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, waits): --first 2 --sites 2
# scenario(long, waits)

import argparse
import json
import os
import random
import re
import subprocess
from collections import Counter
from pathlib import Path

import sandbox
from baton import Cluster, Failure, find_baton, wait_until
from harness import LONG_LEASES, ofctl, reconnect_quickly, running_cluster
from sites import Trial

RELEASE = "018b657e"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first", type=int, default=1)
    parser.add_argument("--sites", type=int, default=20)
    options = parser.parse_args()
    sandbox.enter()
    Path("/proc/sys/net/ipv6/conf/default/disable_ipv6").write_text("1")
    newest, counts = find_baton(), Counter()
    os.environ["BATON"] = subprocess.check_output([Path(__file__).parents[1] / "released.sh", RELEASE], text=True).strip()
    for seed in range(options.first, options.first + options.sites):
        with running_cluster(3, LONG_LEASES) as cluster:
            trial = Trial(random.Random(seed), cluster, Counter(), is_plain=True)
            try:
                counts.update(compare(trial, newest))
            except (AssertionError, Failure) as error:
                raise SystemExit(f"{error}\nreplay: testbed/mininet/same_tables.py --first {seed} --sites 1") from error
            trial.take_down()
    assert all(counts[kind] for kind in ("flows", "meters")), f"some kinds of objects were never compared: {counts}"
    print(json.dumps(dict(sorted(counts.items()))), flush=True)


def compare(trial: Trial, newest: str) -> Counter:
    """Returns how many objects of each kind were compared."""
    trial.build()
    reconnect_quickly()
    trial.edit()
    trial.move_a_switch()
    # The node that is upgraded last keeps all switches: with OpenFlow 1.5, a move to the release would rewrite the flows of services.
    for switch in trial.switches:
        trial.cluster.ask("migrate", switch, "--to", "3")
    trial.announce()
    counts = Counter(["sites", trial.file["forwarding"], *add_services(trial)])
    upgrade(trial.cluster, newest)
    wait_until("the old objects of services to go", lambda: not re.search("cookie=0xba01|group_id", str(tables(trial.switches))))
    upgraded = settled(trial.switches)
    for switch in trial.switches:
        for command in ("del-groups", "del-meters", "del-flows"):
            ofctl(command, switch)
    # A site that has become reactive has unused meters left, which nobody restores.
    used = {it for it in upgraded if it[1] != "meters" or trial.file["forwarding"] == "switched"}
    await_tables(trial.switches, used, "the loss of all objects")
    return counts + Counter(kind for _, kind, _ in upgraded)


def add_services(trial: Trial) -> list[str]:
    """Adds the services that the site allows, and returns their names."""
    hosts = [it.addresses[0] for it in trial.site.hosts if it.vlan == trial.site.hosts[0].vlan]
    if trial.file["forwarding"] != "switched" or not hosts:
        return []
    apps = {
        "addresses": {"web": {"address": "10.0.0.200:80", "backends": dict.fromkeys(hosts, 1)}},
        "multicast": {"239.1.1.1": hosts},
    }
    if not trial.file["gateways"] and "vlan" not in json.dumps([trial.file["rules"], [it["rules"] for it in trial.file["switches"].values()]]):
        classes = [{"name": "web", "match": "tcp,tp_dst=80", "through": ["ids"]}]
        apps["chains"] = {"functions": {"ids": {"in": "s1:98", "out": "s1:99"}}, "classes": classes}
    path = trial.cluster.place() / "services.json"
    path.write_text(json.dumps({"apps": apps}))
    trial.cluster.ask("apply", "-f", str(path))

    def has_every_backend() -> bool:
        trial.announce()
        services = trial.cluster.ask("app", "list")["services"]
        return all(service["is_in_force"] and "not been seen" not in str(service["notes"]) for service in services)

    # A backend that the leader learns of later would change a group.
    wait_until("every backend", has_every_backend)
    return list(apps)


def upgrade(cluster: Cluster, newest: str) -> None:
    cluster.baton = newest
    for node in (1, 2, 3):
        cluster.processes[node].terminate()
        cluster.processes[node].wait()
        cluster.start_node(node)
        wait_until("every session", lambda: cluster.is_healthy() and all(len(it["connected"]) == 3 for it in cluster.switches().values()))


def settled(switches: list[str]) -> set[tuple[str, str, str]]:
    """Returns the objects of the switches, once no flow has been added for a second."""
    wait_until("the last flow", lambda: min(ages(switches).values()) > 1)
    return tables(switches)


def await_tables(switches: list[str], expected: set[tuple[str, str, str]], event: str) -> None:
    try:
        wait_until(f"the same tables after {event}", lambda: tables(switches) == expected)
    except Failure as error:
        found = tables(switches)
        raise AssertionError(f"{error}\nmissing: {sorted(expected - found)}\nnew: {sorted(found - expected)}") from error


def tables(switches: list[str]) -> set[tuple[str, str, str]]:
    """Returns each object as its switch, its kind and its text."""
    objects = {(switch, "flows", flow) for switch, flow in ages(switches)}
    for switch in switches:
        objects |= {(switch, "groups", group) for group in re.findall(r"group_id=.*", ofctl("dump-groups", switch))}
        objects |= {(switch, "meters", meter) for meter in re.findall(r"meter=.*\n.*", ofctl("dump-meters", switch))}
    return objects


def ages(switches: list[str]) -> dict[tuple[str, str], float]:
    """Returns the seconds for which each flow has been at its switch. Flows that time out follow the traffic, and are left out."""
    counters = re.compile(r" (duration|n_packets|n_bytes|idle_age)=[^,]*,")
    return {
        (switch, counters.sub("", line)): float(age[1])
        for switch in switches
        for line in ofctl("dump-flows", switch).splitlines()
        if (age := re.search(r"duration=([\d.]+)s", line)) and "_timeout=" not in line
    }


if __name__ == "__main__":
    main()
