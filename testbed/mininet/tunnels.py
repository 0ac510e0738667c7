#!/usr/bin/env python3
"""Links and switches fail while every port stays up. The nodes have default settings, and datagrams are counted at the hosts.

    sudo testbed/mininet/tunnels.py [--rounds 3] [--calm-s 600] [--short]

Four Open vSwitches in namespaces of their own form a ring of VXLAN tunnels. The short form judges no times.
Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, busy): --short --rounds 1 --calm-s 0
# scenario(long, busy)

import itertools
import json
import os
import re
import subprocess
import time
from collections import defaultdict
from contextlib import ExitStack, contextmanager
from datetime import datetime

import sandbox
from baton import wait_until
from harness import running, say, sh, stopped, switch_process
from machines import NODES, PORTS, Machines, address
from mininet.node import Host
from together.campus import compute_checksums, run
from together.streams import Stream

# The hosts are at 3 and 4. Floods take switch 1.
TUNNELS = [(1, 3), (1, 4), (2, 3), (2, 4)]
# The promises of docs/network.md.
HEALS_S, AFTER_BFD_S = 3, 0.1


class Machine(Host):
    """An Open vSwitch with the bridge `s`, whose port N leads to switch N."""

    def __init__(self, number, cluster):
        super().__init__(f"m{number}")
        self.folder = cluster.place() / self.name
        self.folder.mkdir()
        self.environment = os.environ | {f"OVS_{it}DIR": str(self.folder) for it in ("RUN", "DB", "LOG")}
        for name, network in ("control", 7), ("under", 8):
            sh(f"ip link add {name}{number} up type veth peer name {name} netns {self.pid}", f"ip addr add 10.{network}.{number}.1/24 dev {name}{number}")
            run(self, f"ip link set {name} up")
        # The kernel must leave the ARP of that interface to the bridge.
        run(self, "ip link set under arp off", f"ip addr add 10.7.{number}.2/24 dev control", f"ip route add 10.9.0.0/16 via 10.7.{number}.1")
        self.ovs("ovsdb-tool create")
        self.ovs(f"ovsdb-server --remote=punix:{self.folder}/db.sock --pidfile --detach")
        self.ovs("ovs-vsctl --no-wait init")
        self.ovs("ovs-vswitchd --pidfile --detach --log-file -vconsole:off")
        self.ovs("ovs-vsctl add-br phy -- set bridge phy datapath_type=netdev -- add-port phy under")
        run(self, f"ip addr add 10.8.{number}.2/24 dev phy", "ip link set phy up", f"ip route add 10.8.0.0/16 via 10.8.{number}.1")
        self.ovs(f"ovs-vsctl add-br s -- set bridge s datapath_type=netdev fail_mode=secure other_config:datapath-id={number:016x} other_config:disable-in-band=true")
        for peer in (sum(ends) - number for ends in TUNNELS if number in ends):
            self.ovs(f"ovs-vsctl add-port s t{peer} -- set interface t{peer} type=vxlan options:remote_ip=10.8.{peer}.2 ofport_request={peer}")
        self.ovs("ovs-vsctl set-controller s " + " ".join(f"tcp:{address(node)}:{PORTS['openflow']}" for node in NODES))

    def ovs(self, command):
        assert self.popen(command, env=self.environment, stdout=subprocess.DEVNULL, stderr=None).wait() == 0, command

    def add_host(self, number):
        host = Host(f"h{number}")
        run(self, f"ip link add host up type veth peer name eth0 netns {host.pid}")
        compute_checksums(host, "eth0")
        run(host, "ip link set eth0 up", f"ip addr add 10.0.0.{number}/24 dev eth0")
        self.ovs("ovs-vsctl add-port s host -- set interface host ofport_request=9")
        return host

    def bfd_verdicts(self):
        log = (self.folder / "ovs-vswitchd.log").read_text()
        return [datetime.fromisoformat(it).timestamp() for it in re.findall(r"^(\S+?)\|.*BFD state change: up->down", log, re.MULTILINE)]


@contextmanager
def dropping(*matches, verdict="drop", table="tunnels"):
    sh(f"nft 'add table ip {table}; add chain ip {table} router {{ type filter hook prerouting priority 0; }}'")
    sh("nft '" + "; ".join(f"add rule ip {table} router {it} {verdict}" for it in matches) + "'")
    yield
    sh(f"nft delete table ip {table}")


def silent(*directions):
    return dropping(*(f"ip saddr 10.8.{one}.2 ip daddr 10.8.{other}.2" for one, other in directions))


class Ring:
    def __init__(self, cluster, stack):
        self.cluster, self.gaps = cluster, defaultdict(list)
        self.machines = {number: Machine(number, cluster) for number in range(1, 5)}
        one, other = (self.machines[number].add_host(number) for number in (3, 4))
        self.await_down(0)
        # Several addresses, so that both paths have traffic.
        run(other, *(f"ip addr add 10.0.0.{n}/24 dev eth0" for n in range(5, 9)))
        ends = [(one, other, f"10.0.0.{n}") for n in range(4, 9)] + [(other, one, "10.0.0.3"), (one, other, "10.0.0.255"), (other, one, "10.0.0.255")]
        self.streams = [stack.enter_context(Stream(*it, port, 0.01)) for port, it in enumerate(ends, 6000)]
        self.await_traffic()
        wait_until("switched mode", lambda: {it["forwarding"] for it in cluster.switches().values()} == {"switched"})

    def get(self, path):
        return self.cluster.request(1, path, timeout_s=10)

    def await_down(self, count):
        counts = lambda links: (len(links["links"]) / 2, len(links["down"]))
        wait_until(f"{count} links that are down", lambda: counts(self.get("links")) == (len(TUNNELS) - count, count))

    def await_traffic(self):
        for stream in self.streams:
            stream.until_flowing(5)

    def alarms(self):
        return {it["kind"] for it in self.get("status")["alarms"]}

    def survive(self, name, fault, links=1):
        """Records the longest pause that a fault causes, and that of its end; returns when unicast flowed again."""
        began = time.time()
        with fault:
            self.await_down(links)
            self.await_traffic()
            gaps = [it.gap(began) for it in self.streams]
            wait_until("the alarm", lambda: self.alarms() == {"link-failed"})
            ended = time.time()
        self.await_down(0)
        self.streams[-1].until_flowing(60)
        self.gaps[name].append(max(gaps)[0])
        self.gaps["return"].append(max(it.gap(ended)[0] for it in self.streams))
        say(f"{name}: {self.gaps[name][-1]:.2f} s")
        return max(end for _, end in gaps[:-2])

    def lose_controllers(self):
        """A switch without controllers goes on carrying traffic, and its links are still judged."""
        began, connected = time.time(), lambda: len(self.get("switches/1")["switch"]["connected"])
        with dropping("ip saddr 10.7.1.2 meta l4proto tcp", "ip daddr 10.7.1.2 meta l4proto tcp", verdict="reject with tcp reset", table="control"):
            wait_until("the end of its sessions", lambda: connected() == 0)
            self.streams[0].until_flowing(400)
            assert not self.get("links")["down"] and not any(it.gap(began)[0] for it in self.streams)
            self.survive("one way, without controllers", silent((3, 1)))
        wait_until("its sessions", lambda: connected() == len(NODES))

    def split(self):
        with silent((1, 3), (3, 1), (2, 3), (3, 2)):
            wait_until("the alarms", lambda: self.alarms() == {"link-failed", "network-split"})
            assert self.cluster.metric(1, 'baton_links{state="down"}') == 2 and self.get("status")["verdict"] == "healthy"
            assert self.cluster.call("link", "forget", "s1", "4")[0] == 4, "a link that is up stays"
            self.cluster.ask("link", "forget", "s3", "1")
            assert [(it["from_port"], it["to_port"], it["silent"]) for it in self.get("links")["down"]] == [(3, 2, True)]

    def follow_bfd(self, rounds):
        for one, other in itertools.chain.from_iterable(map(itertools.permutations, TUNNELS)):
            self.machines[one].ovs(f"ovs-vsctl set interface t{other} bfd:enable=true bfd:min_rx=100 bfd:min_tx=100")
        for ends in TUNNELS[::2] * rounds:
            for one, other in itertools.chain.from_iterable(map(itertools.permutations, TUNNELS)):
                self.machines[one].ovs(f"ovs-vsctl -t 20 wait-until interface t{other} bfd_status:state=up bfd_status:remote_state=up")
            self.await_down(0)
            self.streams[-1].until_flowing(150)
            began = time.time()
            flowed = self.survive("BFD", silent(ends))
            verdict = min(at for it in ends for at in self.machines[it].bfd_verdicts() if at > began)
            self.gaps["after the verdict of BFD"].append(max(0, flowed - verdict))

    def stay_calm(self, seconds):
        """Busy processors and moves cost no link; returns the number of moves."""
        with ExitStack() as stack:
            for _ in range(os.cpu_count()):
                stack.callback(subprocess.Popen(["sha256sum", "/dev/zero"], start_new_session=True).kill)
            end, moves, switches = time.time() + seconds, 0, itertools.cycle(sorted(self.cluster.owners()))
            while time.time() < end:
                switch = next(switches)
                moves += self.cluster.call("migrate", switch, "--to", str(self.cluster.owners()[switch] % len(NODES) + 1))[0] == 0
                # A link stays down for half a second at least.
                for _ in range(5):
                    assert not self.get("links")["down"]
                    self.streams[0].until_flowing(10)
        return moves


def main() -> None:
    options = sandbox.options(rounds=3, calm_s=600, short=False)
    sandbox.enter()
    with running(Machines(extra="")) as cluster, ExitStack() as stack:
        ring = Ring(cluster, stack)
        for _ in range(options.rounds):
            ring.survive("silent link", silent((1, 3), (3, 1)))
            ring.survive("one way", silent((4, 1)))
            ring.survive("dead switch", stopped(switch_process(ring.machines[1].folder)), links=2)
        moves = ring.stay_calm(options.calm_s)
        if not options.short:
            ring.lose_controllers()
        ring.follow_bfd(options.rounds)
        repeated = [it.repeated() for it in ring.streams]
        ring.split()
    longest = {name: round(max(gaps), 3) for name, gaps in ring.gaps.items()}
    print(json.dumps({"longest_pause_s": longest, "calm_moves": moves}), flush=True)
    assert not any(repeated), repeated
    assert options.short or (max(longest.values()) < HEALS_S and longest["after the verdict of BFD"] < AFTER_BFD_S)


if __name__ == "__main__":
    main()
