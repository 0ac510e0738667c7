#!/usr/bin/env python3
"""This build starts on the data of a release, while the switches have the flows, groups and meters that the release has left.

    sudo testbed/mininet/old_tables.py FIXTURE...     such as 0.6/site
    sudo testbed/mininet/old_tables.py --freeze       runs the last release, and writes its fixture

Connections from before the start go on, no denied datagram passes, and switched mode loses no ping, nor a datagram of a multicast group.
The tables end as this build writes them into empty switches.
A fixture is a file testbed/tests/data/releases/FIXTURE.tar.gz. It has one node's data, the tables, and a `Plan`.
Ends with one JSON object; exits 0 only if all is well.
"""

# Release 0.2 has declared its rules as flows, and release 0.3 its services. It has no site with both chains and gateways.
# scenario(short, waits): 0.2/site 0.3/site 0.6/site
# scenario(long, waits): 0.1/site 0.3/site-routed 0.4/site 0.5/site

import argparse
import json
import os
import re
import subprocess
import tempfile
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from socket import socket
from typing import NamedTuple

import sandbox
from baton import wait_until
from harness import (
    LONG_LEASES,
    ROOT,
    Datagrams,
    Ping,
    await_newest_level,
    ofctl,
    reconnect_quickly,
    released_baton,
    say,
    use_apps,
    vsctl,
)
from same_tables import await_installed, await_tables, settled, tables
from together.campus import Campus, carries, run
from together.services import bridge

FIXTURES = ROOT / "testbed/tests/data/releases"
# In the order in which a switch takes them.
KINDS = ("meters", "groups", "flows")


class Plan(NamedTuple):
    """A site, and what its host h1 may send."""

    wiring: str
    # The end of the node's configuration.
    extra: str
    # What was given to `baton apply`.
    file: dict
    # The server, the address and the port of TCP connections.
    allowed: list[tuple[str, str, int]]
    # The host that must not get them, the address and the port of datagrams.
    denied: list[tuple[str, str, int]]
    # The source of an application, or nothing.
    app: str
    # The port of datagrams to h2, the application's flow that drops them, and the command that deletes that flow.
    blocks: list[tuple[int, str, str]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    choice = parser.add_mutually_exclusive_group(required=True)
    choice.add_argument("fixtures", nargs="*", default=[], metavar="FIXTURE")
    choice.add_argument("--freeze", action="store_true")
    options = parser.parse_args()
    sandbox.enter()
    Path("/proc/sys/net/ipv6/conf/default/disable_ipv6").write_text("1")
    found = {name: say(name) or check(FIXTURES / f"{name}.tar.gz") for name in options.fixtures}
    if options.freeze:
        os.environ["BATON"] = released_baton()
        version = re.search(r"\d+\.\d+", subprocess.check_output([os.environ["BATON"], "--version"], text=True))[0]
        found[version] = freeze(NEWEST, FIXTURES / version / "site.tar.gz")
    print(json.dumps(found), flush=True)


def check(fixture: Path) -> dict[str, int]:
    """Returns how many objects the release has left, how many of them have changed or gone, and how many pings were lost."""
    folder = Path(tempfile.mkdtemp())
    subprocess.run(["tar", "--extract", "--file", fixture], cwd=folder, check=True)
    plan = Plan(**json.loads((folder / "plan.json").read_text()))
    with FrozenSite(plan, folder) as net:
        net.load_tables()
        net.start_middlebox()
        left = tables(net.names)
        with net.denying(plan.denied):
            connections, ping = net.connect_all(), Ping(net["h1"], net["h2"].IP())
            with net.denying([("h2", net["h2"].IP(), port) for port, _, _ in plan.blocks]):
                groups = [Datagrams(net["h1"], group, [], [net["h2"]]) for group in plan.file.get("apps", {}).get("multicast", ())]
                net.start_node()
                net.await_conversion(connections)
                connections += net.connect_all()
                net.assert_carried(connections)
            for port, _, deletion in plan.blocks:
                net.tell_app(f"{deletion},tp_dst={port}")
                net.await_datagram(port)
            net.announce_hosts()
            converted = settled(net.names)
            for sent, [arrived] in map(Datagrams.stop, groups):
                assert arrived == sent, f"{arrived} of {sent} datagrams have reached a member of their group"
            lost = ping.stop()
            # In reactive mode, frames need the node, which forwards none while it probes the ports.
            assert not lost or net.cluster.ask("forwarding") == {"forwarding": "reactive"}, f"{lost} of {ping.sent} pings were lost"
            net.stop_node()
            for name in net.names:
                for kind in KINDS:
                    ofctl(f"del-{kind}", name)
            net.start_node()
            net.announce_hosts()
            await_tables(net.names, converted, "a start with empty switches")
            if plan.denied:
                # This turns the rules of release 0.2 into lists.
                net.declare()
                net.connect_all()
        if plan.denied:
            # The datagrams that were denied can arrive at all.
            net.declare(rules=[], default="allow")
            net.await_datagram(DENIED_PORT)
    return {"left": len(left), "replaced": len(left - converted), "lost_pings": lost}


def freeze(plan: Plan, fixture: Path) -> str:
    """Sets a site up, stops its node, and stores the node's data and the tables."""
    folder = Path(tempfile.mkdtemp())
    (folder / "plan.json").write_text(json.dumps(plan._asdict(), indent=1))
    with FrozenSite(plan, folder) as net:
        net.start_node()
        net.set_up()
        for port, flow, _ in plan.blocks:
            net.await_datagram(port)
            net.tell_app(f"{flow},tp_dst={port},actions=drop")
        net.connect_all()
        settled(net.names)
        net.stop_node()
        net.save_tables()
        fixture.parent.mkdir(exist_ok=True)
        names = ["plan.json", "node1/data", *(f"{name}.{kind}" for name in net.names for kind in KINDS)]
        subprocess.run(["tar", "--create", "--gzip", "--numeric-owner", "--file", fixture, *names], cwd=folder, check=True)
    return str(fixture)


class FrozenSite(Campus):
    """A network whose node starts later than its switches. The node's data and the files of the tables are in `folder`."""

    NODES = 1

    def __init__(self, plan: Plan, folder: Path):
        super().__init__(plan.wiring, h1=10, h2=10, h3=20)
        self.plan, self.file, self.names = plan, dict(plan.file), [switch.name for switch in self.switches]
        self.cluster.directory, self.cluster.extra = folder, LONG_LEASES + plan.extra
        if plan.app:
            (folder / "blocker.py").write_text(plan.app)
            use_apps(self.cluster, folder / "blocker.py")

    def __enter__(self):
        for name, vlan in self.vlans.items():
            self[name].setIP(f"{self.addresses(name)[0]}/24")
            run(self[name], f"ip route add default via 10.0.{vlan}.254")
        for host in self.hosts:
            run(host, "sysctl -qw net.ipv6.conf.all.disable_ipv6=1")
        # In reactive mode, ARP needs a node.
        for one, other in (("h1", "h2"), ("h2", "h1")):
            run(self[one], f"ip neighbour replace {self[other].IP()} lladdr {self[other].MAC()} dev {one}-eth0")
        for switch in self.switches:
            switch.batch = False
            switch.start([])
            switch.disable_checksum_offload()
            # A switch empties its tables when it gets its first controller, so it has one from the start. Nothing listens there.
            vsctl("set-fail-mode", switch.name, "secure", "--", "set-controller", switch.name, "tcp:127.0.0.1")
        return self

    def start_node(self) -> None:
        """Starts the node, and connects all switches at once."""
        self.cluster.start_node(1)
        wait_until("the node", lambda: self.cluster.call("switch", "list")[0] == 0)
        target = f"tcp:127.0.0.1:{self.cluster.openflow_port(1)}"
        vsctl(*(word for name in self.names for word in ("--", "set-controller", name, target)))
        reconnect_quickly()
        wait_until("a healthy node", self.cluster.is_healthy)
        wait_until("every switch", lambda: [switch["connected"] for switch in self.cluster.switches().values()] == [[1]] * len(self.names))
        await_newest_level(self.cluster)

    def stop_node(self) -> None:
        self.cluster.processes[1].terminate()
        self.cluster.processes[1].wait()

    def start_middlebox(self) -> None:
        """Without the flows of its chain, a middlebox would be a loop."""
        if "a" in self:
            bridge(self["a"])

    def set_up(self) -> None:
        wait_until("the links", lambda: len(self.cluster.ask("link", "list")["links"]) == 2 * len(self.cables()))
        self.declare(apps={})
        self.announce_hosts()
        self.declare(**self.plan.file)
        wait_until("the services", lambda: all(service["is_in_force"] for service in self.cluster.ask("app", "list")["services"]))
        self.start_middlebox()

    def announce_hosts(self) -> None:
        """Makes the hosts ask for their gateways until the node knows their addresses, which it does not store."""

        def are_known() -> bool:
            known = {address for host in self.cluster.ask("host", "list")["hosts"] for address in host["addresses"]}
            unknown = [name for name in self.vlans if self[name].IP() not in known]
            for name in unknown:
                run(self[name], "ip neighbour flush all")
                with self.socket(name, "") as sender:
                    sender.sendto(b"", (f"10.0.{self.vlans[name]}.254", 9))
            return not unknown

        wait_until("the hosts", are_known)

    def save_tables(self) -> None:
        for name in self.names:
            texts = {
                "meters": "".join(f"{' '.join(meter.split())}\n" for meter in re.findall(r"meter=.*\n.*", ofctl("dump-meters", name))),
                "groups": "".join(re.findall(r"group_id=.*\n", ofctl("dump-groups", name))),
                "flows": ofctl("--no-stats", "dump-flows", name),
            }
            for kind, text in texts.items():
                (self.cluster.place() / f"{name}.{kind}").write_text(text)

    def load_tables(self) -> None:
        for name in self.names:
            meters, groups, flows = ((self.cluster.place() / f"{name}.{kind}").read_text() for kind in KINDS)
            for meter in meters.splitlines():
                ofctl("add-meter", name, meter)
            ofctl("add-groups", name, "-", input=groups)
            ofctl("add-flows", name, "-", input=flows)
            differences = {*flows.splitlines()} ^ {*ofctl("--no-stats", "dump-flows", name).splitlines()}
            assert not differences, f"{name} has not taken the flows as they were: {differences}"

    def await_conversion(self, connections: list[tuple[socket, socket]]) -> None:
        """Waits until the services have entries of their own in place of declared flows. The connections are in use meanwhile."""

        def is_converted() -> bool:
            self.assert_carried(connections)
            return not any(flow["name"].startswith("services/") for switch in self.cluster.ask("flow", "list")["switches"] for flow in switch["objects"])

        wait_until("the conversion of the services", is_converted, 90)
        await_installed(self.cluster)

    def connect_all(self) -> list[tuple[socket, socket]]:
        connections = [self.connect("h1", *target) for target in self.plan.allowed]
        self.assert_carried(connections)
        return connections

    def assert_carried(self, connections: list[tuple[socket, socket]]) -> None:
        for near, far in connections:
            assert carries(near, far, 3_000) and carries(far, near, 3_000), f"a connection has broken: {near}"

    @contextmanager
    def denying(self, targets: list[tuple[str, str, int]]) -> Iterator[None]:
        """Sends datagrams for the length of a `with` block. None of them may arrive."""
        streams = [Datagrams(self["h1"], address, [], [self[watcher]], 0.005, port=port) for watcher, address, port in targets]
        yield
        for target, stream in zip(targets, streams):
            sent, [arrived] = stream.stop()
            assert sent and not arrived, f"{arrived} of {sent} denied datagrams have arrived: {target}"

    def await_datagram(self, port: int) -> None:
        wait_until(f"a datagram at port {port}", lambda: Datagrams(self["h1"], self["h2"].IP(), [self["h2"]], count=1, port=port).wait() == (1, [1]))

    def tell_app(self, command: str) -> None:
        wait_until("the application", lambda: any((app["name"], app["state"]) == ("blocker", "up") for app in self.cluster.ask("app", "list")["apps"]))
        url = f"http://{self.cluster.admin}/apps/blocker/{command.encode().hex()}"
        urllib.request.urlopen(urllib.request.Request(url, method="PUT"), timeout=30).close()


DENIED_PORT = 69
BLOCKER = """
from baton.app import App
app = App()

@app.on_gained
def prepare(switch):
    switch.flow("priority=0,dl_type=0x88b5,actions=controller")

@app.cluster.on_request
def write(copy, request):
    copy.at(1).flow(bytes.fromhex(request.path[1:]).decode())
    return "done"
"""
# The site of the next fixture. Give it whatever a release adds to the switches.
NEWEST = Plan(
    wiring="h1-s1 h2-s2 h3-s2 a-s2 a-s2 s1-s3 s1-s4 s2-s3 s2-s4",
    extra="",
    file={
        "switches": {
            "s1": {
                "ports": ["port=1,tag=10"],
                "meters": ["meter=1,kbps,band=type=drop,rate=1000"],
                "groups": ["group_id=1,type=select,bucket=output:2,bucket=output:3"],
                "flows": ["priority=7,udp,tp_dst=7,actions=meter:1,group:1"],
            },
            "s2": {"ports": ["port=1,tag=10", "port=2,tag=20"]},
            "s3": {},
            "s4": {},
        },
        "gateways": [{"vlan": vlan, "address": address} for vlan in (10, 20) for address in (f"10.0.{vlan}.254/24", f"fd00:{vlan}::254/64")],
        "routes": [{"to": "192.168.0.0/16", "via": "10.0.20.3"}],
        "sets": {"clients": ["10.0.10.1", "fd00:10::1"]},
        "rules": [{"deny": {"udp": DENIED_PORT}}, {"allow": {"from": "clients"}}, {"allow": {"proto": "icmp"}}],
        "stateful": True,
        "default": "deny",
        "apps": {
            "addresses": {"web": {"address": "10.0.10.100:80", "backends": ["10.0.10.2"], "check": False}},
            "chains": {"functions": {"a": {"in": "s2:3", "out": "s2:4"}}, "classes": [{"name": "web", "match": "tcp,tp_dst=81", "through": ["a"]}]},
            "multicast": {"239.1.1.1": ["10.0.10.2"]},
        },
    },
    allowed=[("h2", "10.0.10.2", 80), ("h2", "10.0.10.2", 81), ("h2", "10.0.10.100", 80), ("h3", "10.0.20.3", 80)],
    denied=[("h2", "10.0.10.2", DENIED_PORT), ("h3", "10.0.10.255", 70)],
    app=BLOCKER,
    blocks=[
        (71, "priority=2,udp", "delete_strict priority=2,udp"),
        (72, "priority=3,udp", "delete udp"),
        (73, "cookie=7,priority=2,udp", "delete cookie=7/-1,udp"),
        (74, "cookie=0xdeadbeef,priority=100,udp", "delete cookie=0xdeadbeef/-1,udp"),
    ],
)

if __name__ == "__main__":
    main()
