"""What hosts and ordinary switches expect of a port and of a gateway."""

import socket
import subprocess

from baton import wait_until
from demos.site import frame, listen, raw
from harness import set_link, vsctl
from reference import GATEWAY_MAC

from .campus import Campus, receive, run


def routers(_):
    """The gateway advertises itself, defends its address, takes link-local next hops, and routes jumbo frames until it is given an MTU."""
    with Campus("h1-s1 h2-s1 h3-s1", h1=10, h2=20) as net:
        set_mtu(net, 9_000)
        net.await_pings("h2", *net.addresses("h1"), options="-M do -s 8000")
        set_mtu(net, 1_500)
        net.file["switches"]["s1"]["ports"].append("port=s1-eth3,tag=10")
        net.file["gateways"][1] |= {"advertise": True, "mtu": 1_400}
        run(net["h2"], "ip address add fe80::2/64 dev h2-eth0 nodad", "ip address add 2001:db8::1/128 dev lo")
        net.declare(routes=[{"to": "2001:db8::/32", "via": "fe80::2%20"}])
        run(net["h3"], "sysctl -qw net.ipv6.conf.all.disable_ipv6=0")
        net.await_pings("h3", "2001:db8::1", "fe80::ba:70ff:fe00:1%h3-eth0")
        assert {it["state"] for it in net.cluster.ask("port", "list")["switches"][0]["objects"]} == {"installed"}
        run(net["h3"], "ip address add fd00:10::254/64 dev h3-eth0")
        wait_until("the defence", lambda: "dadfailed" in net["h3"].cmd("ip address"))
        run(net["h1"], "ip link set h1-eth0 mtu 1400")
        assert net.pings("h2", "10.0.10.1", "-M dont -s 4000"), "the gateway fragments"
        for address in net.addresses("h1"):
            assert "1400" in net["h2"].cmd(f"ping -c 1 -W 5 -M do -s 1450 {address}") and net.pings("h2", address, "-s 4000")
        net.file["gateways"][1]["advertise"] = False
        net.declare()
        wait_until("the withdrawal", lambda: "default" not in net["h3"].cmd("ip -6 route"))


def set_mtu(net: Campus, mtu: int) -> None:
    for number in (1, 2):
        run(net[f"h{number}"], f"ip link set h{number}-eth0 mtu {mtu}")
        vsctl("set", "interface", f"s1-eth{number}", f"mtu_request={mtu}")


def bonds(_):
    """An ordinary switch hangs on an LACP bond. Later it also joins a second switch, so its host is in a segment."""
    with Campus("h1-s1 h2-s9 h3-s9 h4-s2 s1-s9 s1-s9 s2-s9", h1=10, h2=10, h3=10, h4=20) as net:
        first, second, joint = net.linksBetween(net["s1"], net["s9"]) + net.linksBetween(net["s2"], net["s9"])
        for link in (first, second, joint):
            set_link(link, "down")
        lacp = "lacp=active bond_mode=balance-tcp other_config:lacp-time=fast"
        for switch, ports in (("s1", ("s1-eth2", "s1-eth3")), ("s9", ("s9-eth3", "s9-eth4"))):
            vsctl(*f"del-port {ports[0]} -- del-port {ports[1]} -- add-bond {switch} {switch}b {' '.join(ports)} {lacp}".split())
        vsctl(*["del-controller", "s9", "--", "set-fail-mode", "s9", "standalone"], *(it for n in (1, 2) for it in ("--", "set", "port", f"s9-eth{n}", "tag=10")))
        del net.file["switches"]["s9"]
        wait_until("s9 to be gone", lambda: net.cluster.call("switch", "forget", "s9")[0] == 0)
        net.file["switches"]["s1"] |= {"bonds": [["s1-eth2", "s1-eth3"]], "ports": ["port=1,tag=10", "port=s1-eth2,trunks=10,20"]}
        net.declare()
        for links, state in (((first, second), "up"), ([first], "down"), ([first], "up"), ([second], "down"), ([second], "up")):
            for link in links:
                set_link(link, state)
            is_up = lambda: subprocess.check_output(["ovs-appctl", "bond/show"], text=True).count("may_enable: true")
            wait_until("LACP", lambda state=state, is_up=is_up: is_up() == (4 if state == "up" else 2))
            net.await_pings("h1", "10.0.10.2", "10.0.10.3")
            wait_until("floods", lambda: broadcasts(net, "h1", 1))
            assert (broadcasts(net, "h1"), broadcasts(net, "h3"), net.pings("h3", "10.0.10.1", count=20)) == (20, 20, 20)
        assert net.cluster.is_healthy() and net.cluster.ask("export")["switches"]["s1"]["bonds"] == [["s1-eth2", "s1-eth3"]]
        set_link(joint, "up")
        net.await_pings("h1", "10.0.20.4")
        run(net["h2"], "ip neighbour flush all")
        net.await_pings("h2", *net.addresses("h4"))
        assert net.pings("h2", "10.0.20.4", count=20) == 20
        # No host of VLAN 20 is in the segment, so no routed frame teaches its bridge.
        subprocess.check_output(["ovs-appctl", "fdb/flush", "s9"])
        wait_until("the gateway's address", lambda: f"20  {GATEWAY_MAC}" in subprocess.check_output(["ovs-appctl", "fdb/show", "s9"], text=True))


def broadcasts(net, name, count=20):
    """Returns how often h2 gets some broadcasts, each from another port."""
    with net.socket("h2", "") as receiver:
        receiver.bind(("", 5000))
        for _ in range(count):
            with net.socket(name, "") as sender:
                sender.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
                sender.sendto(b".", ("10.0.10.255", 5000))
        return len(list(iter(lambda: receive(receiver, 0.5), None)))


def groups(_):
    """A router that only says hello gets multicast, and so does a member that has sent nothing. A silent trunk is asked in its VLANs."""
    with Campus("h1-s1 h2-s2 h3-s2 h4-s2 s1-s2", h1=10, h2=10) as net:
        seen = {name: [] for name in ("h2", "h3", "h4")}
        for name, frames in seen.items():
            listen(raw(net[name]), frames.append)
        net["h3"].setIP("10.0.10.3/24")
        net.file["switches"]["s2"]["ports"] += ["port=2,tag=10", "port=3,trunks=30"]
        net.declare(apps={"multicast": {"239.1.1.1": ["10.0.10.3"]}})
        raw(net["h2"]).send(frame(net["h2"].MAC(), "01:00:5e:00:00:0d", "10.0.10.2", "224.0.0.13", socket.IPPROTO_PIM, (0x2000, 0), b""))
        with net.socket("h1", "") as sender:
            for name, group in (("h2", "239.2.2.2"), ("h3", "239.1.1.1")):
                wait_until(f"{name} to get {group}", lambda name=name, group=group: sender.sendto(b"marked", (group, 9)) and b"marked" in b"".join(seen[name]))
        seen["h4"].clear()
        wait_until("a query", lambda: any(it[23] == socket.IPPROTO_IGMP for it in seen["h4"]))


PARTS = routers, bonds, groups
