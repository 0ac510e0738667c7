"""Measures each feature at a usual size and at ten times that, and prints the growth of its cost, worst first.

    sudo testbed/clients/growth.sh [--seed N] [--only REGEX] [SUBJECT...]

The cost of a call is the processor time of its client and of all nodes, including what the nodes do after their answer. The command line
speaks gRPC, and Python speaks REST. A feature fails if its cost grows faster than its job, or if it waits for a timer: for most of a call,
no thread runs or is ready to run. The sandbox has only this benchmark's processes, and keeps their files in memory, so no call waits for a disk.
"""

import argparse
import json
import os
import re
import resource
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, suppress
from functools import partial
from pathlib import Path
from random import Random
from statistics import mean, median
from tempfile import TemporaryDirectory
from typing import NamedTuple

import httpx
from baton import Client
from lab import PATIENCE_S, PROGRAM, Lab, until

# The most that ten times the size may cost: if the job stays the same, and if it grows with the size.
SAME, GROWS = 2, 15
# A feature is called this often. It gets fewer calls, but at least three, if they take longer than this.
CALLS, CALLS_S = 15, 2
SAMPLE_S = 0.1
TORUS = {16: (4, 4), 160: (10, 16)}
HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]


class Site(ExitStack):
    """The cluster and the inputs of one subject at one size."""

    client: Client
    http: httpx.Client

    def __init__(self, size: int, seed: int) -> None:
        super().__init__()
        self.size, self.seed, self.random = size, seed, Random(seed)
        self.switches, self.hosts = 1, ["", ""]
        self.file: Callable[[], object] = dict
        self.input = Path(os.devnull)
        self.call = 0
        # The time for which commands that have ended were ready to run.
        self.queued_s = 0.0

    def start_lab(self, rows: int, columns: int, *options: str) -> None:
        """Starts three nodes with a torus of virtual switches, and waits until they know all links and hosts."""
        self.switches = rows * columns
        # Delays would grow with the torus, and a node spends more on the same messages when they come further apart.
        Path("lab.yaml").write_text(json.dumps({"topology": f"torus,{rows},{columns}", "link_delay": 0}))
        lab = Lab(3, "lab.yaml", *options, rate=20)
        self.callback(lab.stop)
        self.use(lab.admins[0])
        self.hosts = [address(host + 1) for host in range(2 * self.switches)]
        until(lambda: len(self.client.links()) == 4 * self.switches, "all links are known")
        # The hosts send in turn, which takes longer the more there are.
        patience_s = PATIENCE_S + len(self.hosts)
        until(lambda: sum(len(host.addresses) for host in self.client.hosts()) == len(self.hosts), "all hosts are known", patience_s)

    def start_bridge(self, protocols: str = "[]", **settings: str) -> None:
        """Starts one node with a bridge of Open vSwitch, which runs the pipeline."""
        settings |= os.environ | {"BATON_NODE__DATA_DIR": self.enter_context(TemporaryDirectory())}
        node = self.enter_context(subprocess.Popen([PROGRAM, "run"], env=settings, stderr=subprocess.DEVNULL))
        self.callback(node.terminate)
        self.use("127.0.0.1:6655")
        self.run("wait --for nodes=1")
        bridge = f"datapath_type=netdev fail_mode=secure protocols={protocols} other-config:datapath-id={1:016x}"
        shell(f"ovs-vsctl add-br s1 -- set bridge s1 {bridge} -- set-controller s1 tcp:127.0.0.1:6653")
        self.callback(shell, "ovs-vsctl del-br s1")
        self.run("wait --for healthy --for switches=1")

    def use(self, admin: str) -> None:
        os.environ["BATON_ADMIN"] = admin
        self.client = self.enter_context(Client(admin, timeout=PATIENCE_S))
        self.http = self.enter_context(httpx.Client(base_url=f"http://{admin}", timeout=PATIENCE_S, trust_env=False))

    def declare(self, file: Callable[[], object], installed: str = "", count: int = 0) -> None:
        """Applies the subject's file, and waits until the answer to a REST request has `count` installed items."""
        self.file = file
        self.draw()
        self.client.apply(Path("file.json"))
        until(lambda: not installed or self.rest(installed).count('"installed"') >= count, "the switches have the file")

    def draw(self) -> None:
        """Chooses the inputs of the next call, and writes the file for it."""
        self.call += 1
        self.switch, self.node = f"s{self.random.randint(1, self.switches)}", self.call % 3 + 1
        self.host, self.other = self.random.sample(self.hosts, 2)
        self.packet = f"tcp,nw_src={self.host},nw_dst={self.other},tp_dst=80"
        self.flow = f"priority=7,udp,tp_dst={self.call},actions=drop"
        Path("file.json").write_text(json.dumps(self.file()))
        Path("node.toml").write_text(f'node.id = 1\nnode.data_dir = "{self.enter_context(TemporaryDirectory())}/restored"')

    def addresses(self) -> list[str]:
        """Returns as many different addresses as the size says."""
        return [address(number) for number in self.random.sample(range(1 << 16, 1 << 23), self.size)]

    def run(self, commands: str) -> None:
        """Runs commands of `baton`, in which the fields of the site stand in braces."""
        for command in commands.format_map(vars(self)).split(" && "):
            words = [PROGRAM, *command.split(), "--timeout", f"{PATIENCE_S:.0f}s"]
            with self.input.open() as given, Path("output").open("w") as output, subprocess.Popen(words, stdin=given, stdout=output, stderr=output) as process:
                os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
                self.queued_s += schedule_of(Path(f"/proc/{process.pid}/schedstat"))[1]
            assert process.returncode == 0, f"baton {command}: {Path('output').read_text()[-2000:]}"

    def rest(self, path: str, body: object = None) -> str:
        """Asks for what the Python client has no method for."""
        answer = self.http.request("GET" if body is None else "POST", path, json=body)
        assert answer.is_success, f"{path}: {answer.text}"
        return answer.text


class Feature(NamedTuple):
    """A row of the table. If `command` is in brackets, it is only the feature's name."""

    limit: int
    command: str
    python: Callable[[Site], object] | None = None


def shell(command: str) -> None:
    subprocess.run(command, shell=True, check=True)


def address(number: int) -> str:
    return f"10.{number >> 16}.{number >> 8 & 255}.{number & 255}"


def connect(site: Site, count: int) -> None:
    pairs = site.random.sample([[one, other] for one in site.hosts for other in site.hosts if one < other], count)
    site.declare(lambda: {"connections": [{"hosts": pair} for pair in pairs]}, "/v1/connections", count)


def network(site: Site) -> None:
    site.start_lab(*TORUS[site.size])
    switches = {f"s{switch + 1}": {"flows": ["priority=100,tcp,tp_dst=23,actions=drop"]} for switch in range(site.size)}
    site.declare(lambda: {"switches": switches | {"s1": {"flows": [site.flow]}}}, "/v1/declared?states=true", site.size)


def connected_network(site: Site) -> None:
    network(site)
    connect(site, 2 * site.size)


def connections(site: Site) -> None:
    site.start_lab(7, 7)
    connect(site, site.size)


def flows(site: Site, protocols: str = "[]") -> None:
    # A virtual switch searches its whole table for each new flow.
    site.start_bridge(protocols)
    table = [f"priority=100,tcp,nw_src={source},actions=drop" for source in site.addresses()]
    site.declare(lambda: {"switches": {"s1": {"flows": [*table, site.flow]}}}, "/v1/declared?states=true", site.size)


def scripted_flows(site: Site) -> None:
    site.start_bridge()
    for number in range(site.size):
        change_as_ryu("add", site, number + 1)


def objects(site: Site) -> None:
    site.start_bridge()
    numbers = range(1_000, 1_000 + site.size)
    declared = {
        "groups": [f"group_id={number},type=all,bucket=output:{site.random.randint(1, 48)}" for number in numbers],
        "meters": [f"meter={number},kbps,band=type=drop,rate={site.random.randint(1, 9_999)}" for number in numbers],
        "ports": [f"port={number},tag={site.random.randint(1, 99)}" for number in numbers],
    }
    site.declare(lambda: {"switches": {"s1": declared | {"flows": [site.flow]}}}, "/v1/declared?states=true", 2 * site.size)


def application(site: Site) -> None:
    os.environ["PATH"] = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    site.start_lab(*TORUS[site.size], "--app", str(ROOT / "apps/examples/monitor.py"))


def guest(site: Site) -> None:
    """A guest gives its switch as many flows as the size says."""
    command: list[str | Path] = [ROOT / "target/guests/bin/osken-manager", "--ofp-listen-host", "127.0.0.1", "--ofp-tcp-listen-port", "6633", HERE / "growth_guest.py"]
    environment = {"FLOWS": str(site.size), "EVENTLET_NO_GREENDNS": "yes"}
    site.callback(site.enter_context(subprocess.Popen(command, env=environment, stderr=subprocess.DEVNULL)).terminate)
    site.start_bridge(BATON_GUEST__ADDRESS="127.0.0.1:6633", BATON_GUEST__TIMEOUT_MS="5000")
    until(lambda: len(site.client.dump("s1")) >= site.size, "the switch has the guest's flows")


def certificates(site: Site) -> None:
    os.environ["BATON_PKI"] = site.enter_context(TemporaryDirectory())
    site.run("pki init")
    for number in range(site.size):
        site.run(f"pki issue switch s{number}" + f" && pki rotate switch-s{number}" * site.random.randint(0, 1))


def messages(site: Site) -> None:
    site.input = Path("messages")
    site.input.write_text("".join(f"0402001000000001{site.random.getrandbits(64):016x}\n" for _ in range(site.size)))


def keys(site: Site) -> None:
    site.start_lab(3, 3)
    for key, value in enumerate(site.addresses()):
        site.client.set_app_state("bench", f"key{key}", value)


def history(site: Site) -> None:
    site.start_lab(3, 3)
    for _ in range(site.size):
        site.draw()
        site.client.migrate(site.switch)


def rules(site: Site) -> None:
    site.start_bridge()
    denied = [{"deny": {"from": source, "tcp": site.random.randint(1024, 9999)}} for source in site.addresses()]
    site.declare(lambda: {"switches": {"s1": {}}, "rules": [*denied, {"deny": {"udp": site.call}}], "expect": EXPECT}, "/v1/rules", site.size)


def learn_hosts(site: Site) -> None:
    site.start_bridge()
    site.hosts = site.addresses()
    shell("ip link add h1 up type veth peer p1 && ip link set p1 up && ovs-vsctl add-port s1 p1")
    site.callback(shell, "ip link del h1")
    cable = site.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_RAW))
    cable.bind(("h1", 0))

    def announce() -> bool:
        """Has some unknown hosts send gratuitous ARP; the switch's socket has no room for all at once."""
        unknown = sorted({*site.hosts} - {ip for host in site.client.hosts() for ip in host.addresses})
        for ip in map(socket.inet_aton, unknown[:100]):
            cable.send(b"\xff" * 6 + b"\2\0" + ip + bytes.fromhex("0806 0001 0800 0604 0001 0200") + ip + ip + bytes(6) + ip + bytes(18))
        return not unknown

    until(announce, "all hosts are known")


def hosts(site: Site) -> None:
    learn_hosts(site)
    site.declare(lambda: {"switches": {"s1": {}}, "rules": [{"deny": {"from": site.host, "tcp": "http"}}], "expect": EXPECT})


def services(site: Site) -> None:
    site.start_bridge()
    section = {f"web{name}": {"address": f"{ip}:80", "backends": ["10.0.0.1", "10.0.0.2"], "check": False} for name, ip in enumerate(site.addresses())}
    site.declare(lambda: {"apps": {"addresses": section | {"web0": section["web0"] | {"backend_port": site.call}}}})


def chains(site: Site) -> None:
    site.start_bridge()
    classes = [{"name": f"c{name}", "match": f"tcp,nw_dst={ip}", "through": ["ids"]} for name, ip in enumerate(site.addresses())]
    section: dict[str, object] = {"functions": {"ids": {"in": "s1:8", "out": "s1:9", "check": False}}}
    last = {"name": "last", "through": ["ids"]}
    site.declare(lambda: {"apps": {"chains": section | {"classes": [*classes, last | {"match": f"udp,tp_dst={site.call}"}]}}})


def multicast(site: Site) -> None:
    site.start_bridge()
    groups = {f"239{ip.removeprefix('10')}": [f"s1:{site.random.randint(1, 48)}"] for ip in site.addresses()}
    site.declare(lambda: {"apps": {"multicast": groups | {"239.0.0.1": [f"s1:{site.call}"]}}})


def moves(site: Site) -> None:
    learn_hosts(site)
    plans = {f"m{at}": {"hosts": {ip: f"s1:{at + 1_000}"}, "deadline_s": 600} for at, ip in enumerate(site.hosts)}
    site.declare(lambda: {"apps": {"moves": plans | {"m0": plans["m0"] | {"deadline_s": 600 + site.call}}}})


def experiment(site: Site) -> None:
    site.file = lambda: {"topology": "torus,3,3", "nodes": 3, "seed": site.seed, "move_every": "100ms", "duration": f"{site.size * 100}ms"}


def sweep(site: Site) -> None:
    site.file = lambda: {"topology": "torus,10,20", "nodes": 5, "compare": {"load.rate": list(range(100, 100 + site.size))}}


def metrics(site: Site) -> None:
    site.rest(str(site.http.base_url.copy_with(port=(site.http.base_url.port or 0) + 1, path="/metrics")))


def change_as_ryu(command: str, site: Site, number: int = 0) -> None:
    """Changes the flow with a number, by default that of this call."""
    match = {"dl_type": 2048, "nw_proto": 17, "tp_dst": number or site.call}
    actions = [] if command == "delete_strict" else [{"type": "OUTPUT", "port": site.call + 1}]
    site.rest(f"/stats/flowentry/{command}", {"dpid": 1, "priority": 9, "match": match, "actions": actions})


EXPECT = [{"allow": {"from": "10.0.0.0/8", "to": "10.0.0.0/8", "tcp": "ssh"}}]
HOSTS = [
    Feature(GROWS, "host list", lambda site: site.client.hosts()),
    Feature(GROWS, "path {host} {other}", lambda site: site.client.path(site.host, site.other)),
    Feature(GROWS, "why {packet}", lambda site: site.client.why(site.packet)),
]
EXPORT = Feature(GROWS, "export")
STATUS = Feature(GROWS, "status", lambda site: site.client.status())
# From one call to the next, a file differs in one item at most.
APPLY = [
    Feature(GROWS, "apply -f file.json --dry-run", lambda site: site.client.apply(Path("file.json"), dry_run=True)),
    Feature(GROWS, "apply -f file.json --prune", lambda site: site.client.apply(Path("file.json"), prune=True)),
]
# What works on everything that is declared.
DECLARED = [
    *APPLY,
    EXPORT,
    Feature(GROWS, "snapshot save {size}.{call}.snapshot && snapshot verify {size}.{call}.snapshot", lambda site: site.rest("/v1/snapshot", {})),
    Feature(GROWS, "snapshot save {size}.{call}.snapshot && snapshot restore {size}.{call}.snapshot --config node.toml --members 1=127.0.0.1:6654"),
    STATUS,
    Feature(GROWS, "(metrics)", metrics),
]
DUMP = Feature(GROWS, "switch dump s1", lambda site: site.client.dump("s1"))
CONNECTIONS = Feature(GROWS, "connection list", lambda site: site.rest("/v1/connections"))
ADD_FLOW = Feature(SAME, "flow add {switch} {flow}", lambda site: site.client.declare(site.switch, site.flow))
MIGRATE = Feature(SAME, "migrate {switch} --auto", lambda site: site.client.migrate(site.switch))
# Each subject has its usual size, the function that sets it up, and its features.
SUBJECTS: dict[str, tuple[int, Callable[[Site], None], list[Feature]]] = {
    "switches": (16, network, [
        Feature(GROWS, "switch list", lambda site: site.client.switches()),
        Feature(SAME, "switch show {switch}", lambda site: site.client.switch(site.switch)),
        Feature(SAME, "switch history {switch}", lambda site: site.client.history(site.switch)),
        Feature(GROWS, "node list", lambda site: site.client.nodes()),
        Feature(GROWS, "node show {node}", lambda site: site.client.node(site.node)),
        Feature(GROWS, "link list", lambda site: site.client.links()),
        *HOSTS,
        Feature(GROWS, "(loads)", lambda site: site.client.loads()),
        Feature(GROWS, "(first event)", lambda site: next(site.enter_context(closing(site.client.watch())))),
        Feature(GROWS, "doctor"),
        Feature(GROWS, "placement"),
        Feature(GROWS, "balance plan --by-count"),
        Feature(GROWS, "upgrade check"),
        Feature(GROWS, "wait --for healthy"),
        Feature(GROWS, "support-bundle {size}.{call}.tar"),
        Feature(SAME, "cluster show", lambda site: site.client.settings()),
        Feature(SAME, "switch label {switch} tenant=t{call}", lambda site: site.client.label(site.switch, f"t{site.call}")),
        *DECLARED,
        ADD_FLOW,
        MIGRATE,
        Feature(GROWS, "node drain {node} && node uncordon {node}"),
        Feature(GROWS, "migrate --subtree s1 --to {node}"),
        Feature(GROWS, "node lead {node}", lambda site: site.client.lead(site.node)),
    ]),
    "connected-switches": (16, connected_network, [CONNECTIONS, EXPORT, Feature(GROWS, "flow list", lambda site: site.client.declared())]),
    "connections": (300, connections, [CONNECTIONS, *DECLARED, ADD_FLOW, Feature(SAME, "connect {host} {other}")]),
    "flows": (5_000, flows, [
        Feature(GROWS, "flow list s1", lambda site: site.client.declared("s1")),
        Feature(GROWS, "flow diff s1"),
        Feature(GROWS, "(ofctl_rest: list)", lambda site: site.rest("/stats/flow/1")),
        DUMP,
        *DECLARED,
        ADD_FLOW,
        Feature(SAME, "flow add s1 {flow} --name new && flow show s1 new && flow delete s1 new"),
        Feature(SAME, "(ofctl_rest: add)", partial(change_as_ryu, "add")),
    ]),
    "flows-1.0": (2_000, partial(flows, protocols="OpenFlow10"), [DUMP, ADD_FLOW]),
    "scripted-flows": (1_000, scripted_flows, [
        *(Feature(SAME, f"(ofctl_rest: {it})", partial(change_as_ryu, it)) for it in ("modify_strict", "delete_strict")),
        # Any flow may match.
        Feature(GROWS, "(ofctl_rest: modify)", partial(change_as_ryu, "modify")),
    ]),
    "objects": (100, objects, [
        *(Feature(GROWS, f"{kind} list s1") for kind in ("group", "meter", "port")),
        Feature(SAME, "group add s1 group_id={call},type=all,bucket=output:1"),
        Feature(SAME, "meter add s1 meter={call},kbps,band=type=drop,rate=1"),
        Feature(GROWS, "port add s1 port={call},tag=1"),
        *DECLARED,
        ADD_FLOW,
    ]),
    "application-switches": (16, application, [
        Feature(GROWS, "app list", lambda site: site.client.apps()),
        Feature(SAME, "app state monitor {switch}", lambda site: site.client.app_state("monitor", site.switch)),
        Feature(GROWS, "app logs monitor", lambda site: site.client.app_logs("monitor")),
        MIGRATE,
    ]),
    "guest-flows": (1_000, guest, [DUMP, STATUS, Feature(SAME, "switch show s1", lambda site: site.client.switch("s1")), ADD_FLOW]),
    "keys": (200, keys, [
        Feature(GROWS, "app state bench", lambda site: site.client.app_state("bench")),
        Feature(SAME, "app set bench key0 {call}", lambda site: site.client.set_app_state("bench", "key0", site.call)),
        Feature(GROWS, "audit list", lambda site: site.client.audit()),
        Feature(GROWS, "audit verify"),
    ]),
    "migrations": (20, history, [
        Feature(GROWS, "migration list", lambda site: site.client.migrations()),
        Feature(GROWS, "migration stats"),
        Feature(GROWS, "migration show last"),
        MIGRATE,
    ]),
    "rules": (500, rules, [
        Feature(GROWS, "rule list", lambda site: site.rest("/v1/rules")),
        Feature(GROWS, "why in_port=1,tcp --at s1", lambda site: site.client.why("in_port=1,tcp", at="s1")),
        DUMP,
        *DECLARED,
    ]),
    "services": (100, services, [
        Feature(GROWS, "app list", lambda site: site.client.apps()),
        Feature(GROWS, "app state addresses", lambda site: site.client.app_state("addresses")),
        Feature(GROWS, "flow list --services"),
        *DECLARED,
    ]),
    **{it.__name__: (90, it, [*APPLY, EXPORT, Feature(GROWS, "flow list --services")]) for it in (chains, multicast, moves)},
    "hosts": (300, hosts, [*HOSTS, *DECLARED, Feature(SAME, "host forget {host} --dry-run")]),
    "certificates": (30, certificates, [Feature(GROWS, "pki show"), Feature(SAME, "pki issue switch new{call}"), Feature(GROWS, "pki rotate switch-s1")]),
    "messages": (10_000, messages, [Feature(GROWS, "decode")]),
    "simulated-migrations": (100, experiment, [Feature(GROWS, "experiment run file.json --virtual-time --out {size}.{call}")]),
    "simulated-hosts": (128, lambda _: None, [Feature(GROWS, "schedule simulate --hosts {size} --seed {seed}")]),
    # Each case is read and checked, but all share the placement of the nodes, which is most of the work for two.
    "cases": (2, sweep, [Feature(5, "experiment check file.json")]),
}  # fmt: skip


class Cost(NamedTuple):
    """What one call takes."""

    processor_s: float
    # The share of its time in which no thread ran or was ready to run, at least.
    waiting: float


def schedule_of(file: Path) -> tuple[float, float]:
    """Returns the seconds for which a thread has run, and for which it has waited for a processor, from its `schedstat`."""
    ran_ns, queued_ns, _ = map(int, file.read_text().split())
    return ran_ns / 1e9, queued_ns / 1e9


def busy_threads() -> dict[Path, float]:
    """Returns the sum of both times for each thread of the sandbox."""
    threads = {}
    for file in Path("/proc").glob("[0-9]*/task/*/schedstat"):
        with suppress(ProcessLookupError, FileNotFoundError):
            threads[file] = sum(schedule_of(file))
    return threads


class Meter:
    """Measures calls to the nodes that run now."""

    def __init__(self) -> None:
        pids = [int(file.parent.name) for file in Path("/proc").glob("[0-9]*/cmdline") if file.read_bytes().split(b"\0")[1:2] == [b"run"]]
        # These are the clocks that clock_getcpuclockid(3) returns.
        self.clocks = [~pid << 3 | 2 for pid in pids]
        self.idle = [self.cores(SAMPLE_S) for _ in range(30 if pids else 1)]

    def idle_s(self, seconds: float) -> float:
        """Returns what idle nodes usually use in so many seconds. They work in bursts, which a short time misses and a long one does not."""
        count = min(int(seconds / SAMPLE_S) + 1, len(self.idle))
        return seconds * median(mean(self.idle[first : first + count]) for first in range(len(self.idle) - count + 1))

    def nodes_s(self) -> float:
        return sum(map(time.clock_gettime, self.clocks))

    def cores(self, seconds: float) -> float:
        """Returns how many cores the nodes use in the next seconds."""
        began, used_s = time.monotonic(), self.nodes_s()
        time.sleep(seconds)
        return (self.nodes_s() - used_s) / (time.monotonic() - began)

    def once(self, site: Site, call: Callable[[Site], object]) -> Cost:
        site.draw()
        threads, queued_s, commands_s = busy_threads(), site.queued_s, children_s()
        began, own_s, nodes_s = time.monotonic(), time.process_time(), self.nodes_s()
        call(site)
        took_s, own_s, commands_s = time.monotonic() - began, time.process_time() - own_s, children_s() - commands_s
        while self.cores(0.005) > median(self.idle) + 0.2:
            assert time.monotonic() < began + PATIENCE_S, "the nodes stay busy"
        nodes_s = self.nodes_s() - nodes_s - self.idle_s(time.monotonic() - began)
        busy_s = commands_s + site.queued_s - queued_s + sum(now - threads.get(file, 0) for file, now in busy_threads().items())
        return Cost(own_s + commands_s + max(nodes_s, 0), max(1 - busy_s / took_s, 0))

    def usual(self, site: Site, call: Callable[[Site], object]) -> Cost:
        costs, deadline = list[Cost](), time.monotonic() + CALLS_S
        while len(costs) < (CALLS if time.monotonic() < deadline else 3):
            costs.append(self.once(site, call))
        return Cost(*map(median, zip(*costs, strict=True)))


def children_s() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def calls(features: list[Feature]) -> Iterator[tuple[str, int, Callable[[Site], object]]]:
    """Returns the name, the limit and the function of each feature through each of its interfaces."""
    for limit, command, python in features:
        name = re.sub(r" \S*[{.]\S*| -f| --hosts| --seed| --config| --members| --out|[()]", "", command)
        if not command.startswith("("):
            yield f"{name}, command line", limit, partial(Site.run, commands=command)
        if python:
            yield f"{name}, Python", limit, python


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("subjects", nargs="*", metavar="SUBJECT", help=f"some of: {', '.join(SUBJECTS)}")
    parser.add_argument("--only", default="", metavar="REGEX", help="only the features whose names match")
    parser.add_argument("--seed", type=int, default=1)
    options, rows = parser.parse_args(), []
    for subject in options.subjects or SUBJECTS:
        size, prepare, features = SUBJECTS[subject]
        chosen, costs = [call for call in calls(features) if re.search(options.only, call[0])], []
        for factor in (1, 10) if chosen else ():
            with Site(size * factor, options.seed) as site:
                prepare(site)
                meter = Meter()
                costs.append([meter.usual(site, call) for _, _, call in chosen])
        for (name, limit, _), usual, large in zip(chosen, *costs, strict=True):
            growth, waiting = large.processor_s / usual.processor_s, max(usual.waiting, large.waiting)
            verdict = "GROWS" if growth > limit else "WAITS" if waiting > 0.5 else "ok"
            figures = f"{growth:6.1f} {limit:5} {usual.processor_s * 1e3:8.1f} {large.processor_s * 1e3:8.1f} {waiting:7.0%}"
            rows.append((verdict != "ok", growth / limit, f"{verdict:7} {figures}  {size} {subject}: {name}"))
    print("VERDICT GROWTH LIMIT USUAL_MS LARGE_MS WAITING  FEATURE", *(row for *_, row in sorted(rows, reverse=True)), sep="\n")
    return int(not rows or any(fails for fails, *_ in rows))


if __name__ == "__main__":
    sys.exit(main())
