#!/usr/bin/env python3
"""What ordinary networks do, on real Open vSwitch: no frame goes round, and every host is reached.

    sudo python3 testbed/mininet/network.py [SCENARIO...]

Each scenario has a network of its own, with three nodes of Baton. Ends with one JSON object; exits 0 only if all is well.
"""

import signal
import time

import sandbox
from baton import wait_until
from harness import LONG_LEASES, Clos, Line, Net, Ping, lost, ofctl, set_link, sh

BRIDGE = "plain"


# scenario(short, waits, tls)
def try_plain_bridge():
    """A plain bridge closes a loop: one port serves it, the other is blocked, and an alarm says so."""
    with Net(Line(), LONG_LEASES) as net:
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
        sh(f"ip link del {BRIDGE}")


# scenario(long, waits, tls)
def try_filtered():
    """Switches of a ring drop LLDP frames after its links are known: no frame goes round."""
    with Net(Line(switches=4, ring=True), LONG_LEASES) as net:
        net.assert_reachable()
        for s in net.switches:
            ofctl("add-flow", s.name, "priority=9999,dl_type=0x88cc,actions=drop")
        # A link that only LLDP frames kept alive would be dead by then.
        time.sleep(11)
        net.assert_reachable()
        net.assert_quiet()


# scenario(long, waits, tls)
def try_vlans():
    """Two routers share an address in two VLANs (VRRP), and the bridge's own port has an address."""
    with Net(Line(), LONG_LEASES) as net:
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


# scenario(long, busy, tls)
def try_silent_move():
    """A silent host's cable moves to another switch: it is reached there at once."""
    with Net(Line(), LONG_LEASES) as net:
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


# scenario(long, alone, tls)
def try_mends():
    """Links on the path are cut and mended in a Clos of 8 switches: a mend costs no more pings than a cut."""
    with Net(Clos(), LONG_LEASES) as net:
        net.assert_reachable()
        pairs = [(net.get("h5"), net.get("h8")), (net.get("h7"), net.get("h6"))]
        cuts, mends = [], []
        for _ in range(8):
            link = net.busiest(pairs)
            cuts.append(net.cost(pairs, link, "down"))
            mends.append(net.cost(pairs, link, "up"))
        assert max(mends) <= max(cuts), f"cuts {cuts}, mends {mends}"
        return {"cuts": cuts, "mends": mends}


# scenario(long, waits, tls)
def try_late_owner():
    """A link returns to a ring while the owner of the link that must close is frozen: no broadcast comes twice."""
    with Net(Line(switches=5, ring=True), LONG_LEASES) as net:
        cluster, link, everybody = net.cluster, net.linksBetween(*net.get("s1", "s2"))[0], "10.255.255.255"
        leader = cluster.call("status")[1]["leader"]
        late = leader % 3 + 1
        for switch in net.switches:
            cluster.ask("migrate", switch.name, "--to", str(late if switch.name in ("s3", "s4") else leader))
        net.get("h2").cmd("sysctl net.ipv4.icmp_echo_ignore_broadcasts=0")
        is_flooded = lambda: not lost(net.get("h1"), f"-b {everybody}", 5)
        set_link(link, "down")
        wait_until("broadcasts by the spare link", is_flooded)
        ping = Ping(net.get("h1"), everybody)
        cluster.processes[late].send_signal(signal.SIGSTOP)
        set_link(link, "up")
        spare = net.linksBetween(*net.get("s3", "s4"))[0].intf1
        closed = f"in_port={spare.node.ports[spare]} actions=drop"
        wait_until("another owner to close the spare link", lambda: closed in ofctl("dump-flows", spare.node.name))
        cluster.processes[late].send_signal(signal.SIGCONT)
        wait_until("broadcasts by the mended link", is_flooded)
        gone = ping.stop()
        assert not ping.twice, f"{ping.twice} of {ping.sent} broadcasts were answered twice"
        return {"sent": ping.sent, "lost": gone}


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


if __name__ == "__main__":
    sandbox.enter()
    sandbox.call(globals())
