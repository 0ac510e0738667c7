#!/usr/bin/env python3
"""Baton as the OVSDB manager of Open vSwitch: the lists follow the nodes, and no flow or frame is lost.

sudo python3 testbed/mininet/managers.py [tls|minority|lost_disk|certificates|secured|outage]
"""

import json
import re
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

import sandbox
from baton import MAX_NODES, Cluster, start_open_vswitch, wait_until
from harness import (
    LONG_LEASES,
    REACTIVE,
    Line,
    Net,
    add_bridge,
    kill,
    lost,
    metric,
    ofctl,
    sh,
    vsctl,
)
from numbered import NumberedFrames

PAGE = (Path(__file__).parents[2] / "docs/switches.md").read_text().split("## Controller lists through OVSDB")[1]
(SECTION,), (SET_UP, TURN_OFF) = (re.findall(f"```{language}\n(.*?)```", PAGE, re.DOTALL) for language in ("toml", "sh"))
OVS_CTL = "/usr/share/openvswitch/scripts/ovs-ctl"
# Nothing listens there.
FOREIGN = "tcp:127.0.0.1:9"
RATE = 50
# What the kill of an owner may repeat while a new standby is not in sync.
MAX_REPEATED = 32


class Pool(Cluster):
    """Three nodes with the documented section, and room for more."""

    def __init__(self, tls=False):
        super().__init__(3, LONG_LEASES + REACTIVE, tls, room=MAX_NODES)
        self.scheme, self.members = "ssl" if tls else "tcp", {1, 2, 3}
        self.ports[0]["openflow"] = 6653

    def configuration(self, node, place):
        founders = ", ".join(f'{n} = "127.0.0.1:{self.ports[n - 1]["peer"]}"' for n in (1, 2, 3) if node <= 3)
        text = re.sub("members = .*", f"members = {{ {founders} }}", super().configuration(node, place))
        return text + SECTION.replace("6640", str(6639 + node))

    def controllers(self):
        return [f"{self.scheme}:127.0.0.1:{self.openflow_port(node)}" for node in sorted(self.members)]

    def managers(self):
        return [f"{self.scheme}:127.0.0.1:{6639 + node}" for node in sorted(self.members)]

    def set_up(self):
        subprocess.check_output(["sh", "-ec", SET_UP.replace("tcp:", f"{self.scheme}:")])

    def join(self):
        self.add_node()
        node = self.size
        if self.tls:
            self.pki("issue", "node", str(node), "--host", "127.0.0.1")
        self.start_node(node)
        wait_until("the node", lambda: self.count(node, "serving"))
        self.ask("node", "add", str(node), f"127.0.0.1:{self.ports[node - 1]['peer']}")
        self.members.add(node)

    def terminate(self, node):
        process = self.processes.pop(node)
        process.terminate()
        assert process.wait(30) == 0

    def remove(self, node, *flags):
        self.ask("node", "remove", str(node), *flags)
        self.members.remove(node)

    def settle(self, foreign=()):
        """Waits until s1 lists every member once, and every switch is connected to those that run."""
        wait_until("the controllers", lambda: listed("controller", "s1") == sorted([*self.controllers(), *foreign]))
        wait_until("the managers", lambda: listed("manager") == sorted([*self.managers(), *foreign]))
        wait_until("the sessions", lambda: {len(one["connected"]) for one in self.switches().values()} == {len(self.processes)})

    def count(self, node, text):
        return self.log(node).read_text().count(text)

    def doctor(self):
        """Runs `baton doctor` as on another machine: without `ovs-vsctl`."""
        command, env = [self.baton, "doctor", "-o", "json"], {"PATH": "/nowhere", **self.credentials()}
        return json.loads(subprocess.run(command, env=env, capture_output=True, check=False).stdout.splitlines()[0])


class NamedPool(Pool):
    """Nodes with names, whose numbers Baton chooses."""

    def configuration(self, node, place):
        seeds = [f"127.0.0.1:{ports['peer']}" for ports in self.ports[:3]]
        text = super().configuration(node, place).replace(f"id = {node}", f'name = "n{node}"')
        return re.sub("members = .*", f"seeds = {seeds}\nfounders = 3", text)


def network(pool, topo):
    net = Net(topo, wait_for_hosts=False)
    net.cluster = net.controllers[0].cluster = pool
    return net


@contextmanager
def one_bridge(pool):
    start_open_vswitch()
    pool.start()
    add_bridge("s1", f"{1:016x}")
    yield pool
    kill(pool, list(pool.processes))


def listed(what, *bridge):
    """Returns the targets of a list, including repeated ones."""
    column = ("Bridge", *bridge, "controller") if bridge else ("Open_vSwitch", ".", "manager_options")
    rows, *table = vsctl("--format=csv", "--data=bare", "get", *column, "--", "--columns=_uuid,target", "list", what).splitlines()
    return sorted(target for uuid, target in (line.split(",") for line in table) if uuid in rows)


# scenario(short, waits)
def try_tls():
    """The lists follow nodes that join, fail and leave, under traffic."""
    pool = Pool(tls=True)
    with network(pool, Line(2)) as net:
        add_bridge("other", f"{9:016x}")
        vsctl("set-controller", "other", FOREIGN, "--", "del-fail-mode", "other", "--", "del-fail-mode", "s1")
        ofctl("add-flow", "s1", "cookie=0x77,priority=7,udp,tp_dst=7,actions=drop")
        pool.set_up()
        pool.settle()
        for table, *column in (("Controller", "Bridge", "s1", "controller"), ("Manager", "Open_vSwitch", ".", "manager_options")):
            vsctl("--", "--id=@row", "create", table, f'target="{FOREIGN}"', "--", "add", *column, "@row")
        wait_until("every host", lambda: net.missing() == [])
        frames = NumberedFrames(net.hosts[0], [net.hosts[1]], RATE)

        pool.join()
        pool.settle([FOREIGN])
        pool.ask("migrate", "s1", "--to", "4")
        pool.ask("migrate", "s2", "--to", "1")
        # The user has named only this manager.
        kill(pool, [1])
        wait_until("the failover", lambda: 1 not in pool.owners().values())
        pool.settle([FOREIGN])
        pool.remove(1, "--force-dead")
        pool.settle([FOREIGN])

        sh(f"{OVS_CTL} --no-ovs-vswitchd stop")
        pool.join()
        sh(f"{OVS_CTL} --no-ovs-vswitchd --system-id=random start")
        pool.settle([FOREIGN])
        pool.terminate(4)
        pool.remove(4)
        pool.settle([FOREIGN])

        result = frames.finish()
        assert result["sent"] > RATE and not result["lost"] and result["twice"] <= MAX_REPEATED, result
        assert "cookie=0x77" in ofctl("dump-flows", "s1")
        assert (vsctl("get-fail-mode", "s1"), vsctl("get-fail-mode", "other")) == ("secure", "")
        assert listed("controller", "other") == [FOREIGN]
        tuned = vsctl("--bare", "--columns=target", "find", "Controller", "inactivity_probe=10000", "max_backoff=1000")
        assert sorted(tuned.split()) == sorted(2 * pool.controllers()), tuned
        writes = [sum(pool.count(node, f"s1: {verb}") for node in range(1, 6)) for verb in ("add", "remove")]
        assert writes == [4, 2], f"the nodes have undone or repeated changes: {writes}"
        check_doctor(pool)
        sh(TURN_OFF)
        wait_until("the end of the connections", lambda: pool.doctor()["bridges"] == 0)
        assert listed("manager") == []
    return result


def check_doctor(pool):
    def limits(report):
        return [finding for finding in report["findings"] if "controller_rate_limit" in finding["what"]]

    row = vsctl("get", "Bridge", "s2", "controller")[1:37]
    vsctl("set", "Controller", row, "controller_rate_limit=100")
    wait_until("the finding", lambda: limits(pool.doctor()))
    (remote,), (local,) = limits(pool.doctor()), limits(pool.call("doctor")[1])
    assert remote["what"] == local["what"].replace("this machine", "127.0.0.1"), (remote, local)
    sh(remote["next"])
    wait_until("the end of the finding", lambda: not limits(pool.doctor()))


# scenario(long, waits)
def try_outage() -> None:
    """A managed bridge keeps its access rules without a node, for longer than one that falls back to learning by itself."""
    pool = Pool()
    with network(pool, Line(2)) as net:
        h1, h2 = net.hosts
        for switch in net.switches:
            vsctl("del-fail-mode", switch.name)
        pool.set_up()
        pool.settle()
        wait_until("every host", lambda: net.missing() == [])
        file = pool.place() / "deny.yaml"
        file.write_text("switches: {s1: , s2: }\nrules: [deny: {proto: icmp}]")
        pool.ask("apply", "-f", str(file))
        wait_until("the rule", lambda: lost(h1, h2.IP(), 1))
        kill(pool, [1, 2, 3])
        assert " 0 received" in (said := h1.cmd(f"ping -n -c 40 -W 1 {h2.IP()}")), said
        for switch in net.switches:
            vsctl("del-fail-mode", switch.name)
        wait_until("the fall-back of the control", lambda: not lost(h1, h2.IP(), 1))


# scenario(long, waits)
def try_minority():
    """A node without a majority, which has missed a removal, does not add the removed node again."""
    with one_bridge(Pool()) as pool:
        pool.set_up()
        pool.join()
        pool.join()
        pool.settle()
        kill(pool, [3])
        pool.terminate(5)
        pool.remove(5)
        pool.settle()
        kill(pool, [1, 2, 4])
        opened, written = (pool.count(3, text) for text in ("OVSDB connection opened", "changed the switch"))
        pool.start_node(3)
        wait_until("the connection", lambda: pool.count(3, "OVSDB connection opened") > opened)
        wait_until("its review of the bridge", lambda: pool.doctor()["bridges"] == 1)
        for node in (1, 2, 4):
            pool.start_node(node)
        wait_until("a healthy cluster", pool.is_healthy)
        pool.settle()
        assert pool.count(3, "changed the switch") == written, pool.tail(3)


# scenario(long, waits)
def try_lost_disk() -> None:
    """A node that returns at its addresses with a new number stays in the lists."""
    with one_bridge(NamedPool()) as pool:
        pool.set_up()
        pool.settle()
        kill(pool, [3])
        shutil.rmtree(pool.place() / "node3/data")
        pool.start_node(3)
        wait_until("its new number", lambda: [node["id"] for node in pool.ask("node", "list")["nodes"]] == [1, 2, 4])
        pool.settle()


# scenario(long, waits)
def try_certificates():
    """Plain text is refused, and a bridge whose id is pinned to another certificate stays as it is."""
    with one_bridge(Pool(tls=True)) as pool:
        vsctl("set-manager", "tcp:127.0.0.1:6640")
        add_bridge("s2", f"{2:016x}", cluster=pool)
        refused = 'baton_connections_refused_total{port="openflow",reason="%s"}'
        wait_until("the refusal", lambda: any(metric(pool, 1, refused % reason) for reason in ("late", "handshake")))
        assert not pool.count(1, "OVSDB connection opened")
        pool.set_up()
        pool.settle()
        pool.ask("switch", "pin", "s2", "--certificate", "another")
        before = pool.controllers()
        pool.join()
        wait_until("the controllers", lambda: listed("controller", "s1") == sorted(pool.controllers()))
        assert listed("controller", "s2") == sorted(before)


# scenario(long, waits)
def try_secured() -> None:
    """After TLS is turned on, one manager with `ssl:` brings the switch back, with its flows."""
    with one_bridge(Pool()) as pool:
        pool.set_up()
        pool.settle()
        ofctl("add-flow", "s1", "cookie=0x77,priority=7,udp,tp_dst=7,actions=drop")
        kill(pool, [1, 2, 3])
        pool.tls, pool.scheme = True, "ssl"
        pool.make_certificates()
        for node in pool.members:
            pool.start_node(node)
        vsctl("--", "--id=@row", "create", "Manager", 'target="ssl:127.0.0.1:6640"', "--", "add", "Open_vSwitch", ".", "manager_options", "@row")
        pool.settle()
        assert "cookie=0x77" in ofctl("dump-flows", "s1")


if __name__ == "__main__":
    sandbox.enter()
    sandbox.call(globals())
