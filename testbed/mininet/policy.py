#!/usr/bin/env python3
"""Rules, gateways, expectations and protected connections as their users meet them, with real hosts on Open vSwitch.

    sudo python3 testbed/mininet/policy.py [SCENARIO...]

Each scenario has a network of its own. Ends with one JSON object; exits 0 only if all is well.
"""

import re
import subprocess

import sandbox
from baton import wait_until
from harness import (
    LONG_LEASES,
    Datagrams,
    Line,
    Net,
    add_bridge,
    kill,
    lost,
    move_on,
    ofctl,
    received,
    running_cluster,
    save,
)
from mininet.topo import LinearTopo

SWITCHES = {"s1": None, "s2": None, "s3": None}
# Both deny port 69, at other places, and allow port 70.
LISTS = [
    [{"allow": "udp,tp_dst=70"}, {"deny": "udp,tp_dst=69"}, {"allow": "udp"}],
    [{"deny": "tcp"}, {"allow": "udp,tp_dst=70"}, {"allow": "udp,tp_dst=71"}, {"deny": "udp"}],
]


# scenario(short, waits, tls)
def try_edits():
    """Lists are replaced under traffic, also during moves and without the pipeline: nothing passes that both deny."""
    return edit_lists(8)


# scenario(long, waits, tls)
def try_many_edits():
    """The same, with more edits."""
    return edit_lists(20)


def edit_lists(edits: int) -> dict:
    result = {}
    for version in ("OpenFlow13", "OpenFlow10"):
        with Net(Line(), LONG_LEASES, protocols=version) as net:
            h1, _, h3 = net.hosts
            apply(net.cluster, {"switches": SWITCHES, "rules": LISTS[1]})
            denied, allowed = (Datagrams(h1, h3.IP(), [h3], every_s=0.002, port=port) for port in (69, 70))
            for number in range(edits):
                declare(net.cluster, {"switches": SWITCHES, "rules": LISTS[number % 2]})
                if number % 3 == 0:
                    move_on(net.cluster, net.switches[number % 2].dpid)
                if number % 4:
                    await_rules(net.cluster)
            (tried, [passed]), (sent, [received]) = denied.stop(), allowed.stop()
            assert (passed, received) == (0, sent), f"{version}: {passed} of {tried} denied and {received} of {sent} allowed datagrams arrived"
            await_rules(net.cluster)
            before = counts(net.cluster)
            Datagrams(h1, h3.IP(), [h3], count=25, port=69).wait()
            wait_until("the counters", lambda: counts(net.cluster) == [*before[:3], before[3] + 25])  # noqa: B023
            declare(net.cluster, {"switches": SWITCHES}, "--prune")
            wait_until("port 69", lambda: Datagrams(h1, h3.IP(), [h3], count=1, port=69).wait() == (1, [1]))  # noqa: B023
            result[version] = {"denied": tried, "allowed": sent}
    return result


# scenario(short, waits)
def try_unnamed():
    """What a file does not name is closed: an edge port of a switch with VLANs, and a switch that connects after `default: deny`."""
    with Net(Line(), LONG_LEASES) as net:
        h1, h2, h3 = net.hosts

        def broadcast(host, tag: str = "") -> None:
            frame = f"ffffffffffff{host.MAC().replace(':', '')}{tag}88b6{'00' * 50}"
            send = f'[(s.send(bytes.fromhex("{frame}") + bytes([n])), time.sleep(0.002)) for n in range(100)]'
            host.cmd(f"python3 -c 'import time; from socket import *; s = socket(AF_PACKET, SOCK_RAW); s.bind((\"{host.name}-eth0\", 0)); {send}'")

        def leaks(*ports: str) -> tuple[bool, bool]:
            """Returns whether h2 sends into VLAN 10, and whether it hears it."""
            access = {"ports": ["port=1,tag=10"]}
            declare(net.cluster, {"switches": {"s1": access, "s2": {"ports": ports}, "s3": access}}, "--prune")
            listed = lambda: [port["state"] for it in net.cluster.ask("port", "list")["switches"] for port in it["objects"]]
            wait_until("the ports", lambda: "pending" not in listed() and not lost(h1, h3.IP(), 1))
            subprocess.run(["ovs-appctl", "revalidator/purge"], check=True)
            before = [received(host) for host in net.hosts]
            broadcast(h2, "8100000a")
            broadcast(h1)
            wait_until("the frames of VLAN 10", lambda: received(h3) >= before[2] + 100)
            return received(h1) >= before[0] + 50, received(h2) >= before[1] + 50

        for mode in ("reactive", "switched"):
            net.cluster.ask("forwarding", mode)
            wait_until(mode, lambda: {it["forwarding"] for it in net.cluster.switches().values()} == {mode})  # noqa: B023
            assert leaks("port=1,vlan_mode=trunk") == (True, True), mode
            assert leaks("port=LOCAL,tag=20") == (False, False), mode
        # A tag with the VLAN 0 counts as none, unless it hides a second tag.
        before = received(h3)
        for tags in ("8100a00081000014", "8100a00088a80014", "8100a000"):
            broadcast(h1, tags)
        wait_until("the frames with a priority", lambda: received(h3) >= before + 100)
        assert received(h3) < before + 150
        declare(net.cluster, {"switches": SWITCHES, "rules": [{"allow": {"udp": 70}}], "default": "deny"}, "--prune")
        for number in (4, 5):
            net.addLink(net.addHost(f"h{number}"), net["s4"] if "s4" in net else net.addSwitch("s4"))
            net[f"h{number}"].setIP(f"10.0.0.{number}/8")
        net["s4"].start(net.controllers)
        arrived = lambda port, count: Datagrams(net["h4"], "10.0.0.5", [net["h5"]], count=count, port=port).wait()
        wait_until("the allowed port", lambda: arrived(70, 1) == (1, [1]))
        assert arrived(69, 50) == (50, [0])


# scenario(long, waits, tls)
def try_stateful():
    """One host may open connections to another, also with large pings; a denied host is not even resolved."""
    with Net(Line(), LONG_LEASES) as net:
        h1, h2, h3 = net.hosts
        rules = [{"deny": f"dl_src={h2.MAC()}"}, {"allow": {"from": "admins"}, "stateful": True}]
        apply(net.cluster, {"sets": {"admins": [h1.IP()]}, "switches": SWITCHES, "rules": rules, "default": "deny"})
        h3.popen(["busybox", "nc", "-ll", "-p", "80", "-e", "echo", "hello"])
        wait_until("a connection", lambda: "hello" in h1.cmd(f"busybox nc -w 1 {h3.IP()} 80 </dev/null"))
        assert not lost(h1, f"-s 3000 {h3.IP()}", 3) and lost(h3, h1.IP(), 1)
        h2.cmd("ip neighbour flush all")
        assert lost(h2, h3.IP(), 1) and h3.MAC() not in h2.cmd("ip neighbour")
        said = net.cluster.ask("why", f"icmp,nw_src={h3.IP()},nw_dst={h1.IP()}")["visits"][-1]["outcome"]
        assert said == ["dropped: rule 3 (deny all) denies it"], said


# scenario(long, waits, tls)
def try_trace():
    """With Baton's flows in table 1, rules hold, and `baton why` names the tables and priorities that Open vSwitch takes."""
    with Net(Line(2), LONG_LEASES + "[openflow]\ntable = 1\n", wait_for_hosts=False) as net:
        h1, h2 = net.hosts
        apply(net.cluster, {"switches": {"s1": None, "s2": None}, "rules": [{"deny": f"icmp,icmp_type=8,nw_dst={h2.IP()}"}]})
        wait_until("the allowed pings", lambda: not lost(h2, h1.IP(), 1))
        assert lost(h1, h2.IP(), 1)
        ends = f"dl_dst={h2.MAC()},nw_src={h1.IP()},nw_dst={h2.IP()}"
        for rest in (f"icmp,icmp_type=8,{ends}", f"icmp,icmp_type=0,{ends}", f"tcp,tp_dst=80,{ends}", "arp,dl_dst=ff:ff:ff:ff:ff:ff"):
            packet = f"in_port=1,dl_src={h1.MAC()},{rest}"
            decisions = net.cluster.ask("why", packet, "--at", "s1")["visits"][0]["decisions"]
            said = [(str(it["table"]), re.search(r"priority=(\d+)|$", it["flow"])[1] or "32768") for it in decisions if it["flow"]]
            traced = subprocess.check_output(["ovs-appctl", "ofproto/trace", "s1", packet], text=True)
            assert said == re.findall(r"(?m)^ *(\d+)\. (?:.*, )?priority (\d+)", traced), (said, traced)


# scenario(long, waits, tls)
def try_expectations():
    """`apply` refuses what breaks an expectation, lists who gains or loses access, and warns of rules that do nothing."""
    with Net(Line(), LONG_LEASES) as net:
        file = {"switches": SWITCHES, "rules": [{"deny": {"to": "10.0.0.3", "tcp": "telnet"}}]}
        file["expect"] = [{"allow": {"from": "10.0.0.1", "to": "10.0.0.3", "tcp": "ssh"}}, {"deny": {"to": "10.0.0.3", "tcp": 23}}]
        access = declare(net.cluster, file, "--dry-run")[-1]["access"]
        assert {(it["from"], it["to"]) for it in access if it["change"] == "loses"} == {("10.0.0.1", "10.0.0.3"), ("10.0.0.2", "10.0.0.3")}, access
        apply(net.cluster, file)
        exported = net.cluster.ask("export")
        assert not any(it["added"] + it["changed"] + it["removed"] for it in declare(net.cluster, exported, "--prune"))
        for change, packet in (
            ({"switches": SWITCHES, "rules": []}, "tp_dst=23"),
            ({"switches": {"s2": {"rules": [{"deny": {"tcp": "20-30"}}]}}}, "tp_dst=22"),
            ({"switches": {"s3": {"ports": ["port=1,tag=10"]}}}, "no gateway routes from VLAN 0 to VLAN 10"),
            ({"switches": {"s2": {"flows": ["tcp,nw_src=10.0.0.3,actions=drop"]}}}, "not its reply"),
        ):
            code, _, said = net.cluster.call("apply", "-f", save(net.cluster, change))
            assert code != 0 and "it breaks expectation" in said and packet in said, said
        assert net.cluster.ask("export") == exported
        rules = [{"deny": "tcp,tp_dst=23"}, {"allow": "tcp,nw_src=10.0.0.5,tp_dst=23"}, {"deny": "in_port=eth9"}]
        odd = {"switches": {"s1": {"rules": rules, "ports": ["port=2,tag=10", "port=9,tag=1,trunks=2"]}}, "expect": []}
        code, _, said = net.cluster.call("apply", "-f", save(net.cluster, odd))
        warnings = ["can never match", "leaves IPv6 open", '"eth9"', "leads to another switch", "no such port", "vlan_mode=native-untagged"]
        assert code == 0 and all(it in said for it in warnings), said
        wait_until("the ports' states", lambda: [it["state"] for it in net.cluster.ask("port", "list")["switches"][0]["objects"]] == ["on-link", "no-port"])


# scenario(long, waits, tls)
def try_routing():
    """Hosts of two VLANs reach each other, their gateway, and a network behind a router; known ones also without a node."""
    with Net(LinearTopo(2, 2), LONG_LEASES) as net:
        hosts = {"h1s1": (10, 2), "h2s1": (20, 2), "h1s2": (10, 3), "h2s2": (20, 3)}
        for name, (vlan, last) in hosts.items():
            add = f"ip -4 address flush dev {name}-eth0; ip address add 10.0.{vlan}.{last}/24 dev {name}-eth0"
            net[name].cmd(f"{add}; ip address add fd00:{vlan}::{last}/64 dev {name}-eth0 nodad")
            net[name].cmd(f"ip route add default via 10.0.{vlan}.1; ip route add default via fd00:{vlan}::1")
        net["h2s2"].cmd("ip address add 192.168.7.7/32 dev lo; ip address add 2001:db8::7/128 dev lo")
        file = {"switches": {name: {"ports": ["port=1,tag=10", "port=2,tag=20"]} for name in ("s1", "s2")}}
        file["gateways"] = [{"vlan": vlan, "address": it} for vlan in (10, 20) for it in (f"10.0.{vlan}.1/24", f"fd00:{vlan}::1/64")]
        file["routes"] = [{"to": "192.168.0.0/16", "via": "10.0.20.3"}, {"to": "default", "via": "fd00:20::3"}]
        declare(net.cluster, file)
        first = net["h1s1"]
        wait_until("the gateway", lambda: not lost(first, "10.0.10.1", 1) and not lost(net["h2s2"], "10.0.20.1", 1))
        routed = ["10.0.20.2", "10.0.20.3", "192.168.7.7", "fd00:20::2", "fd00:20::3", "2001:db8::7"]
        assert not [it for it in [*routed, "fd00:10::1", "10.0.20.1"] if lost(first, it, 2)]
        for ping, answer in (("-t 1 10.0.20.3", "Time to live exceeded"), ("172.16.0.1", "Net Unreachable"), ("10.0.20.99", "Host Unreachable"), ("10.0.20.3", "ttl=63")):
            assert answer in (said := first.cmd(f"ping -n -c 1 -W 5 {ping}")), said
        said = net.cluster.ask("why", "icmp,nw_src=10.0.10.2,nw_dst=10.0.20.3")["visits"][-1]["outcome"]
        assert said == [f"delivered by port 2 to {net['h2s2'].MAC()}"], said
        kill(net.cluster, [1, 2, 3])
        first.cmd("ip -4 neighbour flush all")
        assert not [it for it in routed if lost(first, it, 2)]


# scenario(short, busy, tls)
def try_protection():
    """Each link of a protected connection is cut while no node runs, and the switches take a detour."""
    with Net(Line(switches=5, ring=True), LONG_LEASES) as net:
        h1, h3 = net["h1"], net["h3"]
        net.cluster.ask("connect", h1.IP(), h3.IP(), "--protect")

        def is_protected():
            [connection] = net.cluster.ask("connection", "list")["connections"]
            return (connection["state"], connection["protect"], connection["unprotected"]) == ("installed", True, [])

        wait_until("the detours", is_protected)
        move_on(net.cluster, net["s2"].dpid)
        wait_until("the detours", is_protected)
        kill(net.cluster, [1, 2, 3])
        links = [net.linksBetween(net[one], net[other])[0] for one, other in (("s1", "s2"), ("s2", "s3"))]
        costs = [net.cost([(h1, h3)], link, state) for link in links for state in ("down", "up")]
        assert max(costs) < 50, f"of 130 pings after each change, {costs} were lost"
        return {"lost": costs}


# scenario(long, waits, tls)
def try_addresses():
    """Addresses that are reused, given up, shared or made by SLAAC; `host forget`; and a flow that mirrors to the controller."""
    with Net(Line(), LONG_LEASES) as net:
        h1, h2, h3 = net.hosts

        def holders(address):
            return [it["mac"] for it in net.cluster.ask("host", "list")["hosts"] if address in it["addresses"]]

        for mode in ("reactive", "switched"):
            net.cluster.ask("forwarding", mode)
            wait_until(mode, lambda: {it["forwarding"] for it in net.cluster.switches().values()} == {mode})  # noqa: B023
            for host in (h2, h3):
                host.cmd(f"ip address add 10.0.0.100/8 dev {host.name}-eth0")
                h1.cmd("ip neighbour flush all")
                assert "bytes from" in h1.cmd("ping -n -c 1 -W 3 10.0.0.100"), f"{mode}: {host.name} is not reached"
                wait_until("the new holder", lambda: holders("10.0.0.100") == [host.MAC()])  # noqa: B023
                host.cmd(f"ip address delete 10.0.0.100/8 dev {host.name}-eth0")
            net.cluster.ask("flow", "add", "s1", f"icmp,dl_dst={h2.MAC()},actions=output:2,controller", "--name", "mirror")
            wait_until("the mirror", lambda: "icmp" in ofctl("dump-flows", "s1", "table=0"))
            assert "DUP" not in (said := h1.cmd(f"ping -n -c 5 -i 0.05 {h2.IP()}")), said
            net.cluster.ask("flow", "delete", "s1", "mirror")
        h2.cmd("ip address flush dev h2-eth0; ip address add 10.0.0.22/8 dev h2-eth0; ping -n -c 1 10.0.0.1")
        wait_until("the old address to go", lambda: holders("10.0.0.2") == [] and holders("10.0.0.22"))
        h2.cmd("ip address add 10.0.0.3/8 dev h2-eth0")
        h1.cmd("ip neighbour flush all; ping -n -c 1 10.0.0.3")
        wait_until("an alarm", lambda: "both answer for 10.0.0.3" in net.problems())
        h2.cmd("ip address delete 10.0.0.3/8 dev h2-eth0")
        wait_until("its end", lambda: "both answer" not in net.problems() and holders("10.0.0.3") == [h3.MAC()])
        # Like an address from SLAAC, these are only ever named in the check for duplicates.
        for host in (h1, h3):
            host.cmd(f"ip address add fd00::{host.name[1]}/64 dev {host.name}-eth0")
        wait_until("a path", lambda: net.cluster.call("path", "fd00::1", "fd00::3")[0] == 0)
        for host in net.hosts:
            host.cmd("sysctl -w net.ipv6.conf.all.disable_ipv6=1; ip neighbour flush all")
        net.cluster.ask("host", "forget", "10.0.0.3")
        wait_until("no flow for the host", lambda: all(h3.MAC() not in ofctl("dump-flows", it.name) for it in net.switches))
        assert holders("10.0.0.3") == [] and not lost(h1, "10.0.0.3", 2) and holders("10.0.0.3") == [h3.MAC()]


# scenario(short, waits, tls)
def try_downgrade():
    """Switches that ran the pipeline are limited to OpenFlow 1.0: the pipeline goes, and the rules hold and can be edited."""
    with Net(Line(), LONG_LEASES) as net:
        h1, _, h3 = net.hosts
        apply(net.cluster, {"switches": {**SWITCHES, "s2": {"flows": ["sctp,actions=drop"]}}, "rules": LISTS[0]})
        ofctl("add-flow", "s2", "priority=7,tcp,tp_dst=7,actions=drop")
        denied = Datagrams(h1, h3.IP(), [h3], every_s=0.002, port=69)
        for name in SWITCHES:
            subprocess.run(["ovs-vsctl", "set", "bridge", name, "protocols=OpenFlow10"], check=True)
        wait_until("reactive mode", lambda: [it["forwarding"] for it in net.cluster.switches().values()] == ["reactive"] * 3)
        wait_until("the pipeline to go", lambda: not any(re.search("cookie=0xba02(?!.*dl_type=0x88(cc|b5))", ofctl("dump-flows", name)) for name in SWITCHES))
        assert all(it in ofctl("dump-flows", "s2") for it in ("sctp", "tp_dst=7 "))
        wait_until("every host", lambda: net.missing() == [])
        assert denied.stop()[1] == [0]
        declare(net.cluster, {"switches": SWITCHES, "rules": []})
        wait_until("port 69", lambda: Datagrams(h1, h3.IP(), [h3], count=1, port=69).wait() == (1, [1]))


# scenario(long, busy)
def try_sizes():
    """Twenty switches get and lose a thousand rules, and one gets ten thousand flows."""
    with running_cluster(3, LONG_LEASES) as cluster:
        names = [f"s{n}" for n in range(1, 21)]
        for n, name in enumerate(names, 1):
            add_bridge(name, f"{n:016x}", cluster=cluster)
        wait_until("every switch", lambda: [it["forwarding"] for it in cluster.switches().values()] == ["switched"] * 20)
        rules = [{"deny": f"tcp,nw_dst=10.2.{n // 250}.{n % 250},tp_dst=23"} for n in range(1_000)]
        install(cluster, {"switches": dict.fromkeys(names), "rules": rules}, names, len(rules))
        await_rules(cluster)
        declare(cluster, {"switches": dict.fromkeys(names)}, "--prune")
        wait_until("the rules to go", lambda: all(flow_count(name) < len(rules) for name in names))
        flows = [f"priority=100,ip,nw_dst=10.1.{n // 250}.{n % 250},actions=drop" for n in range(10_000)]
        install(cluster, {"switches": {"s1": {"flows": flows}}}, ["s1"], len(flows))


# scenario(long, waits, tls)
def try_growth():
    """Ten times the hosts cost at most ten times the flows."""
    with Net(Line(), LONG_LEASES) as net:
        counts = []
        # The switch's socket has no room for all frames at once.
        for hosts in range(30, 301, 30):
            send = f"[s.send(bytes([255] * 6 + [2, 9, 0, 0, n >> 8, n & 255, 0x90, 0]) + bytes(50)) for n in range({max(hosts - 33, 0)}, {hosts - 3})]"
            net["h1"].cmd(f"python3 -c 'from socket import *; s = socket(AF_PACKET, SOCK_RAW); s.bind((\"h1-eth0\", 0)); {send}'")
            wait_until("flows for all", lambda: all(ofctl("dump-flows", it.name).count("dl_dst=02:09") >= hosts - 3 for it in net.switches))  # noqa: B023
            counts.append(sum(flow_count(it.name) for it in net.switches))
        assert counts[-1] <= 10 * counts[0], counts
        return {"flows": [counts[0], counts[-1]]}


def install(cluster, file, names, count):
    """Applies a file, and waits until each of these switches has `count` flows more."""
    wanted = {name: flow_count(name) + count for name in names}
    declare(cluster, file)
    for name in names:
        wait_until(f"the flows of {name}", lambda: flow_count(name) >= wanted[name])  # noqa: B023


def flow_count(name):
    return int(ofctl("dump-aggregate", name).split("flow_count=")[1])


def declare(cluster, file, *options):
    return cluster.ask("apply", "-f", save(cluster, file), *options)


def apply(cluster, file):
    declare(cluster, file)
    await_rules(cluster)


def await_rules(cluster):
    wait_until("the rules", lambda: {it["state"] for it in cluster.ask("rule", "list")["rules"]} == {"installed"})
    # Open vSwitch updates its cache of flows a moment later.
    subprocess.run(["ovs-appctl", "revalidator/purge"], check=True)


def counts(cluster):
    return [rule["packets"] for rule in cluster.ask("rule", "list", "s1")["rules"]]


if __name__ == "__main__":
    sandbox.enter()
    sandbox.call(globals())
