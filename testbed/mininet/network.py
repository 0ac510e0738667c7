#!/usr/bin/env python3
"""What ordinary networks do, on real Open vSwitch: no frame goes round, and every host is reached.

    sudo python3 testbed/mininet/network.py [SCENARIO...]

Each scenario has a network of its own, with three nodes of Baton. Ends with one JSON object; exits 0 only if all is well.
"""

import json
import re
import subprocess
import sys
import tempfile
import time

import sandbox
from baton import BatonCluster, BatonSwitch, wait_until
from mininet.net import Mininet
from mininet.topo import Topo

BRIDGE = "plain"


class Line(Topo):
    """Switches in a line, with a host each."""

    def build(self, switches=3, ring=False):
        for n in range(1, switches + 1):
            self.addLink(self.addHost(f"h{n}"), self.addSwitch(f"s{n}"))
            if n > 1:
                self.addLink(f"s{n - 1}", f"s{n}")
        if ring:
            self.addLink(f"s{switches}", "s1")


class Clos(Topo):
    """Four spines, and four leaves with a host each."""

    def build(self):
        spines = [self.addSwitch(f"s{n}") for n in range(1, 5)]
        for n in range(5, 9):
            self.addLink(self.addHost(f"h{n}"), self.addSwitch(f"s{n}"))
            for spine in spines:
                self.addLink(spine, f"s{n}")


def main():
    sandbox.enter()
    scenarios = {name: what for name, what in globals().items() if name.startswith("try_")}
    wanted = [f"try_{name}" for name in sys.argv[1:]] or scenarios
    result = {}
    for name in wanted:
        started = time.monotonic()
        print(f"== {scenarios[name].__doc__}", flush=True)
        result[name.removeprefix("try_")] = scenarios[name]() or "ok"
        print(f"   {time.monotonic() - started:.0f} s", flush=True)
    print(json.dumps(result), flush=True)


def try_plain_bridge():
    """A plain bridge closes a loop: one port serves it, the other is blocked, and an alarm says so."""
    with Net(Line()) as net:
        sh(f"ip link add {BRIDGE} type bridge stp_state 0", f"ip link set {BRIDGE} up")
        plug = [f"ip link add {s}-plain type veth peer name plain-{s}" for s in ("s1", "s3")]
        up = [f"ip link set {end} up" for s in ("s1", "s3") for end in (f"{s}-plain", f"plain-{s}")]
        into = [f"ip link set plain-{s} master {BRIDGE}" for s in ("s1", "s3")]
        sh(*plug, *up, *into, *[f"ovs-vsctl add-port {s} {s}-plain" for s in ("s1", "s3")])
        wait_until("an alarm", lambda: "blocked" in net.problems())
        net.assert_reachable()
        net.assert_quiet()
        sh("ovs-vsctl del-port s3 s3-plain")
        wait_until("the end of the alarm", lambda: "blocked" not in net.problems())
        net.assert_reachable()


def try_filtered():
    """Switches of a ring drop LLDP frames after its links are known: no frame goes round."""
    with Net(Line(switches=4, ring=True)) as net:
        net.assert_reachable()
        for s in net.switches:
            sh(f"ovs-ofctl -O OpenFlow13 add-flow {s.name} priority=9999,dl_type=0x88cc,actions=drop")
        # A link that only LLDP frames kept alive would be dead by then.
        time.sleep(11)
        net.assert_reachable()
        net.assert_quiet()


def try_vlans():
    """Two routers share an address in two VLANs (VRRP), and the bridge's own port has an address."""
    with Net(Line()) as net:
        h1, h2, h3 = net.hosts
        for number, host, vlan, last in ((1, h1, 10, 1), (3, h3, 20, 1), (2, h2, 10, 2), (2, h2, 20, 2)):
            plug_into_vlan(f"s{number}", host, vlan)
            link = f"{host.name}.{vlan}"
            if last == 1:
                host.cmd(f"ip link set {link} address 00:00:5e:00:01:01")
            host.cmd(f"ip addr add 10.{vlan}.0.{last}/24 dev {link}; ip link set {link} up")
        sh("ip addr add 10.0.0.100/8 dev s1", "ip link set s1 up")
        wait_until("the bridge's own port", lambda: not lost(h2, "10.0.0.100", 1))
        for _ in range(3):
            for host, address in ((h2, "10.10.0.1"), (h2, "10.20.0.1"), (h3, "10.0.0.100")):
                assert not lost(host, address, 5), f"{host.name} to {address}"


def try_silent_move():
    """A silent host's cable moves to another switch: it is reached there at once."""
    with Net(Line()) as net:
        h1, h3 = net.hosts[0], net.hosts[2]
        net.assert_reachable()
        end = f"{h3.defaultIntf().link.intf2}"
        ping = Ping(h1, h3.IP())
        time.sleep(0.5)
        sh(f"ovs-vsctl del-port s3 {end}", f"ovs-vsctl add-port s2 {end}")
        time.sleep(2.5)
        gone = ping.stop()
        assert gone < 150, f"unreachable for {gone * 10} ms"
        return {"unreachable_ms": gone * 10}


def try_mends():
    """Links on the path are cut and mended in a Clos of 8 switches: a mend costs no more pings than a cut."""
    with Net(Clos()) as net:
        net.assert_reachable()
        pairs = [(net.get("h5"), net.get("h8")), (net.get("h7"), net.get("h6"))]
        cuts, mends = [], []
        for _ in range(8):
            link = net.busiest(pairs)
            cuts.append(net.cost(pairs, link, "down"))
            mends.append(net.cost(pairs, link, "up"))
        assert max(mends) <= max(cuts), f"cuts {cuts}, mends {mends}"
        return {"cuts": cuts, "mends": mends}


class Net(Mininet):
    """A network of one scenario."""

    def __init__(self, topo):
        super().__init__(topo=topo, switch=BatonSwitch, controller=None, autoSetMacs=True, build=False)
        self.cluster = self.addController(BatonCluster("c0", nodes=3)).cluster

    def __enter__(self):
        self.build()
        self.start()
        wait_until("every host", lambda: self.missing() == [])
        return self

    def __exit__(self, *_):
        self.stop()
        subprocess.run(f"ip link del {BRIDGE}", shell=True, check=False, stderr=subprocess.DEVNULL)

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
        # A busy machine may lose one now and then.
        for _ in range(5):
            before = [sent(link) for link in links]
            pings = [Ping(a, b.IP()) for a, b in pairs]
            time.sleep(0.4)
            lost = [ping.stop() for ping in pings]
            if not any(lost):
                return max(zip(links, before), key=lambda it: sent(it[0]) - it[1])[0]
        raise AssertionError("pings are lost while nothing happens")

    def cost(self, pairs, link, state):
        """How many pings are lost when a link goes down or up."""
        pings = [Ping(a, b.IP()) for a, b in pairs]
        time.sleep(0.2)
        for intf in (link.intf1, link.intf2):
            sh(f"ip link set {intf} {state}")
        time.sleep(1.3)
        return max(ping.stop() for ping in pings)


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
            said = self.output.read()
        self.sent = int(re.search(r"(\d+) packets transmitted", said)[1])
        # Ping rounds its pauses up to ticks of the kernel.
        self.every_ms = int(re.search(r", time (\d+)ms", said)[1]) / max(self.sent - 1, 1)
        answers = [0]
        for number in map(int, re.findall(r"icmp_seq=(\d+) ttl", said)):
            # The numbers have 16 bits.
            answers.append(answers[-1] + (number - answers[-1] + 0x8000) % 0x10000 - 0x8000)
        answered = set(answers[1:])
        self.twice = len(answers) - 1 - len(answered)
        newest = max(answered, default=0)
        # The last ones may be on their way.
        return newest - len(answered) + max(0, self.sent - newest - self.ON_THE_WAY)


def plug_into_vlan(switch, host, vlan):
    """Gives a host an access port of a VLAN, at a bridge of its own that tags: not every kernel has interfaces that do."""
    edge, port, link = f"{switch}-edge", f"{host.name}-{vlan}", f"{host.name}.{vlan}"
    patch = "add-port {0} {0}-up -- set interface {0}-up type=patch options:peer={1}-up"
    sh(
        f"ip link add {port} type veth peer name {link} netns {host.pid}",
        f"ip link set {port} up",
        f"ovs-vsctl --may-exist add-br {edge} -- set bridge {edge} datapath_type=netdev",
        f"ovs-vsctl --may-exist {patch.format(edge, switch)} -- --may-exist {patch.format(switch, edge)}",
        f"ovs-vsctl add-port {edge} {port} tag={vlan}",
    )


def lost(host, address, count):
    """Whether any ping is lost."""
    return " 0% packet loss" not in host.cmd(f"ping -n -c {count} -i 0.05 -W 1 {address}")


def received(host):
    return int(host.cmd(f"cat /sys/class/net/{host.defaultIntf()}/statistics/rx_packets"))


def sent(link):
    shown = subprocess.run(["ip", "-s", "-j", "link", "show", str(link.intf1)], capture_output=True, check=True)
    return json.loads(shown.stdout)[0]["stats64"]["tx"]["packets"]


def sh(*commands):
    for command in commands:
        subprocess.run(command, shell=True, check=True)


if __name__ == "__main__":
    main()
