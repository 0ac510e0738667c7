"""What the tests on Open vSwitch share: networks, pings, and calls of its tools."""

import json
import math
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from baton import (
    BatonCluster,
    BatonSwitch,
    Cluster,
    last_lines,
    start_open_vswitch,
    wait_until,
)
from mininet.log import setLogLevel
from mininet.net import Mininet
from mininet.topo import Topo

ROOT = Path(__file__).resolve().parents[2]
PYTHON = ROOT / "target/python/bin/python"
# For tests in which no node fails. A shared machine can stall for longer than the default lease of 320 ms, and a node
# without a lease answers no packet-in and aborts its migrations.
LONG_LEASES = "[timing]\nlease_ms = 3000\ndetect_ms = 3600\nelection_min_ms = 700\nelection_max_ms = 1000\n"
# For tests of what the controller answers: packet-ins, and the flow that raises them.
REACTIVE = '[openflow]\nforwarding = "reactive"\n'


class Net(Mininet):
    """A network with three nodes, whose configuration ends with `extra`. It runs for the length of a `with` block."""

    NODES = 3

    def __init__(self, topo, extra="", wait_for_hosts=True, **switch_options):
        setLogLevel("warning")
        controller = BatonCluster("c0", self.NODES, extra)
        self.cluster, self.wait_for_hosts = controller.cluster, wait_for_hosts
        super().__init__(topo, partial(BatonSwitch, **switch_options), controller=controller, autoSetMacs=True)

    def __enter__(self):
        self.start()
        if self.wait_for_hosts:
            wait_until("every host", lambda: self.missing() == [])
        return self

    def __exit__(self, failure, *_):
        if failure:
            say_logs(self.cluster)
        self.stop()

    def problems(self):
        """What `baton status` says."""
        return json.dumps(self.cluster.call("status")[1])

    def missing(self):
        """Hosts that the first one does not reach."""
        first, *others = self.hosts
        return [host.name for host in others if lost(first, host.IP(), 1)]

    def assert_reachable(self):
        for host in self.hosts:
            others = [other for other in self.hosts if other is not host]
            missing = [other.name for other in others if lost(host, other.IP(), 2)]
            assert not missing, f"{host.name} does not reach {missing}"

    def assert_quiet(self):
        """One broadcast, and a while in which nobody sends."""
        first, second = self.hosts[:2]
        first.cmd("ping -c 1 -W 1 10.0.0.77")
        before = received(second)
        time.sleep(2)
        frames = received(second) - before
        assert frames < 40, f"{frames} frames in 2 s in which nobody sends"

    def cables(self):
        """The links between switches."""
        return [link for link in self.links if link.intf1.node in self.switches and link.intf2.node in self.switches]

    def busiest(self, pairs):
        """The link between switches that most pings go along."""
        links = self.cables()
        before = {link: sent(link) for link in links}
        pings = [Ping(a, b.IP()) for a, b in pairs]
        time.sleep(0.4)
        losses = [ping.stop() for ping in pings]
        assert not any(losses), f"{losses} pings were lost while nothing changed"
        return max(links, key=lambda link: sent(link) - before[link])

    def cost(self, pairs, link, state):
        """How many pings are lost when a link goes down or up."""
        pings = [Ping(a, b.IP()) for a, b in pairs]
        time.sleep(0.2)
        set_link(link, state)
        time.sleep(1.3)
        return max(ping.stop() for ping in pings)


class Line(Topo):
    """Switches in a line, with a host each."""

    def build(self, switches=3, ring=False):
        for n in range(1, switches + 1):
            self.addLink(self.addHost(f"h{n}"), self.addSwitch(f"s{n}"))
            if n > 1:
                self.addLink(f"s{n - 1}", f"s{n}")
        if ring:
            self.addLink(f"s{switches}", "s1")


class Wiring(Topo):
    """The cables of a text such as `h1-s1 s1-s2`, in that order. A name like `s1` is a switch, and any other a host."""

    def build(self, text, **host_options):
        for pair in text.split():
            self.addLink(*(self.addSwitch(it) if re.fullmatch(r"s\d+", it) else self.addHost(it, **host_options) for it in pair.split("-")))


class Clos(Topo):
    """Four spines, and four leaves with a host each."""

    def build(self):
        spines = [self.addSwitch(f"s{n}") for n in range(1, 5)]
        for n in range(5, 9):
            self.addLink(self.addHost(f"h{n}"), self.addSwitch(f"s{n}"))
            for spine in spines:
                self.addLink(spine, f"s{n}")


class Ping:
    """A hundred pings a second."""

    ON_THE_WAY = 10

    def __init__(self, host, address, every_s=0.01):
        command = ["ping", "-n", "-b", "-i", str(every_s), "-W", "1", address]
        # A pipe would be full after ten seconds, and stop it.
        self.output = tempfile.TemporaryFile("w+")  # noqa: SIM115
        self.process = host.popen(command, stdout=self.output, stderr=subprocess.STDOUT)

    def stop(self):
        """Ends it; returns how many got no answer."""
        self.process.send_signal(subprocess.signal.SIGINT)
        self.process.wait(10)
        with self.output:
            self.output.seek(0)
            output = self.output.read()
        self.sent = int(re.search(r"(\d+) packets transmitted", output)[1])
        answers = [0]
        for number in map(int, re.findall(r"icmp_seq=(\d+) ttl", output)):
            # The numbers have 16 bits.
            answers.append(answers[-1] + (number - answers[-1] + 0x8000) % 0x10000 - 0x8000)
        answered = set(answers[1:])
        self.twice = len(answers) - 1 - len(answered)
        newest = max(answered, default=0)
        # The last ones may be on their way.
        return newest - len(answered) + max(0, self.sent - newest - self.ON_THE_WAY)


class Datagrams:
    """A stream of numbered datagrams. `listeners` have a socket for it, and `watchers` count at their interfaces."""

    def __init__(self, sender, address, listeners, watchers=(), every_s=0.01, count="inf", port=5004, is_ready=lambda: True):
        def start(host, verb, *more):
            command = [sys.executable, Path(__file__).with_name("datagrams.py"), verb, address, port, *more]
            process = host.popen([*map(str, command)], stdin=subprocess.PIPE, stderr=None, text=True)
            assert process.stdout.readline() == "ready\n"
            return process

        self.receivers = [start(host, "listen") for host in listeners] + [start(host, "watch") for host in watchers]
        wait_until("the receivers", is_ready)
        self.sender = start(sender, "send", every_s, count)

    def wait(self):
        """Waits for the last datagram; returns how many were sent, and how many each receiver has got."""
        sent = int(self.sender.stdout.readline())
        self.sender.wait()
        return sent, [int(receiver.communicate()[0]) for receiver in self.receivers]

    def stop(self):
        self.sender.stdin.close()
        return self.wait()


def running_cluster(size, extra="", tls=False):
    """Runs Open vSwitch and a cluster without Mininet."""
    start_open_vswitch()
    return running(Cluster(size, extra, tls))


@contextmanager
def running(cluster, bridges=()):
    """Runs a cluster, shows its logs after a failure, and deletes the `bridges` at the end."""
    try:
        cluster.start()
        yield cluster
    except Exception:
        say_logs(cluster)
        raise
    finally:
        cluster.stop()
        for bridge in bridges:
            vsctl("--if-exists", "del-br", bridge.name)


def say_logs(cluster):
    for log in sorted(cluster.place().glob("node*/log")):
        say(f"the end of {log.parent.name}'s log:\n{last_lines(log)}")


def use_apps(cluster, *files):
    """Makes the nodes run these applications, with the library of this checkout."""
    os.environ["PYTHONPATH"] = str(ROOT / "python/src")
    cluster.apps = {"chain": [str(file) for file in files], "python": str(PYTHON)}


def temporary(name, text):
    """Writes a file into a new folder."""
    file = Path(tempfile.mkdtemp(), name)
    file.write_text(text)
    return file


def save(cluster, content):
    """Writes a file for `baton apply`, in place of the last one; returns its path."""
    file = cluster.place() / "site.json"
    file.write_text(json.dumps(content))
    return str(file)


def move_on(cluster, dpid):
    """Moves a switch to the node after its owner."""
    cluster.ask("migrate", dpid, "--to", str(cluster.owners()[dpid] % cluster.size + 1))


@contextmanager
def repeating(step, pause_s=0):
    """Calls `step` in a thread, at least once, and again and again for the length of a `with` block."""
    is_over = threading.Event()

    def run():
        step()
        while not is_over.wait(pause_s):
            step()

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def await_frames(is_complete, limit_s=5):
    """Waits for the last frames, but not for lost ones."""
    deadline = time.monotonic() + limit_s
    while not is_complete() and time.monotonic() < deadline:
        time.sleep(0.05)


def add_bridge(name, dpid, version="OpenFlow13", cluster=None):
    """Adds a bridge, with the nodes of `cluster` as its controllers."""
    settings = ["datapath_type=netdev", f"other_config:datapath-id={dpid}", "fail_mode=secure", f"protocols={version}"]
    vsctl("add-br", name, "--", "set", "bridge", name, *settings)
    if cluster:
        scheme = "ssl" if cluster.tls else "tcp"
        vsctl("set-controller", name, *(f"{scheme}:127.0.0.1:{port}" for _, port in cluster.openflow_ports()))


def released_baton() -> str:
    """Returns the path of the last release's program."""
    return subprocess.check_output([ROOT / "testbed/released.sh"], text=True).strip()


def await_newest_level(cluster: Cluster) -> None:
    """Waits until the cluster has the highest level that one of its nodes supports."""
    newest = max(node["supports"] for node in cluster.ask("node", "list")["nodes"])
    wait_until(f"level {newest}", lambda: cluster.ask("status")["level"] == newest)


def reconnect_quickly():
    """Makes Open vSwitch try a lost controller every second; its default pause grows to 8 s."""
    for controller in vsctl("--bare", "--columns=_uuid", "list", "controller").split():
        vsctl("set", "controller", controller, "max_backoff=1000")


def metric(cluster, node, series):
    """Returns the value of a series at a node, 0 if it has none."""
    with urllib.request.urlopen(f"http://127.0.0.1:{cluster.ports[node - 1]['http']}/metrics", timeout=5) as reply:
        lines = reply.read().decode().splitlines()
    return sum(float(line.rsplit(" ", 1)[1]) for line in lines if line.startswith(f"{series} "))


def roles(cluster, dpid):
    """Returns the role that a switch has granted to each node; `None` without a session."""
    seats = cluster.ask("switch", "show", dpid)["seats"]
    return {seat["node"]: (seat.get("session") or {}).get("role") for seat in seats}


def kill(cluster, nodes):
    """Ends nodes without a warning, all at once; their ports are free when this returns."""
    processes = [cluster.processes.pop(node) for node in nodes]
    for process in processes:
        process.kill()
    for process in processes:
        process.wait()


def lost(host, address, count):
    """Whether any ping is lost."""
    return " 0% packet loss" not in host.cmd(f"ping -n -c {count} -i 0.05 -W 1 {address}")


def received(host):
    return int(host.cmd(f"cat /sys/class/net/{host.defaultIntf()}/statistics/rx_packets"))


def sent(link):
    shown = subprocess.run(["ip", "-s", "-j", "link", "show", str(link.intf1)], capture_output=True, check=True)
    return json.loads(shown.stdout)[0]["stats64"]["tx"]["packets"]


def set_link(link, state):
    sh(*(f"ip link set {intf} {state}" for intf in (link.intf1, link.intf2)))


def switch_process(folder="/run/openvswitch"):
    return int(Path(folder, "ovs-vswitchd.pid").read_text())


@contextmanager
def stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def switch_seconds() -> float:
    """Returns the processor time of Open vSwitch, as clock_getcpuclockid(3) does."""
    return time.clock_gettime(~switch_process() << 3 | 2)


def vsctl(*arguments):
    return subprocess.check_output(["ovs-vsctl", "-t", "10", *arguments], text=True).strip()


def ofctl(*arguments, **options):
    """Runs `ovs-ofctl` with the newest version of OpenFlow that the bridge allows, and returns its output."""
    command = ["ovs-ofctl", "-O", "OpenFlow10,OpenFlow13,OpenFlow14,OpenFlow15", "--no-names", *arguments]
    return subprocess.check_output(command, text=True, **options)


def sh(*commands):
    for command in commands:
        subprocess.run(command, shell=True, check=True)


def percentiles(values):
    ordered = sorted(values)
    at = {"p50": 0.5, "p90": 0.9, "p99": 0.99, "max": 1}
    return {name: ordered[math.ceil(q * len(ordered)) - 1] for name, q in at.items()}


def say(line):
    print(line, file=sys.stderr, flush=True)
