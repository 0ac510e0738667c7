"""Networks in which little or nothing is wrong, and which must keep their traffic."""

import socket
import time
from collections import Counter

from baton import wait_until
from demos.site import inside, paced
from harness import sh, vsctl

from together.campus import Campus, carries, receive, run
from together.streams import Stream


def detours(_):
    """Traffic avoids a port with a flow that drops, uses the only link against BFD, and reaches a switch that has left."""
    with Campus("h1-s1 h2-s2 s1-s2 s1-s3 s3-s2") as net:
        net["h1"].setIP("10.0.0.1/24")
        net["h2"].setIP("10.0.0.2/24")
        await_down = lambda count: wait_until(f"{count} links down", lambda: len(net.cluster.ask("link", "list")["down"]) == count)
        with Stream(net["h1"], net["h2"], "10.0.0.2", 6000, 0.01) as stream:
            stream.until_flowing()
            net.cluster.ask("flow", "add", "s2", "priority=99,in_port=2,actions=drop", "--name", "down")
            await_down(1)
            stream.until_flowing(100)
            began = time.time()
            vsctl("set", "interface", "s3-eth1", "bfd:enable=true")
            wait_until("the alarm", lambda: "bfd-down" in net.problems())
            stream.until_flowing()
            assert stream.gap(began)[0] == 0
            net.cluster.ask("flow", "delete", "s2", "down")
            vsctl("clear", "interface", "s3-eth1", "bfd")
            assert not stream.repeated()
            vsctl("del-controller", "s2", "--", "set-fail-mode", "s2", "standalone")
            wait_until("the end of its cables", lambda: sum(not it["bridged"] for it in net.cluster.ask("link", "list")["links"]) == 2)
            stream.until_flowing(100)
            # A plain bridge in a ring is a loop until Baton has found it, so only later datagrams count.
            found = len(stream.sent_at)
            stream.until_flowing(100)
            assert max(stream.repeated(), default=0) < found
            net.await_pings("h2", "10.0.0.1")


def replies(_):
    """Replies pass spines that have a stateful list of their own, and a host's identical frames all pass the controller."""
    with Campus("h1-s1 h2-s2 h3-s2 s1-s3 s1-s4 s2-s3 s2-s4", h1=10, h2=20, h3=10) as net:
        for spine in "s3", "s4":
            net.file["switches"][spine] |= {"rules": [{"allow": {"port": 80}}], "stateful": True, "default": "deny"}
        net.file["switches"]["s2"]["flows"] = ["priority=200,udp6,tp_dst=80,actions=controller"]
        net.declare()
        for server in 10 * ["h2", "h3"]:
            assert all(carries(*net.connect("h1", server, address)) for address in net.addresses(server))
        with net.socket("h1", ":") as near, net.socket("h3", ":") as far:
            far.bind(("", 80))
            # In the first 0.2 s of a host, Baton takes identical frames to it for copies of one flood.
            assert all(near.sendto(bytes(size), ("fd00:10::3", 80)) and receive(far) for size in paced(range(1, 5), 10))
            assert all(near.sendto(b"x", ("fd00:10::3", 80)) and receive(far) for _ in range(20))


def jumbos(_):
    """Without an `mtu`, long packets reach a jumbo VLAN whole, and an ordinary VLAN in fragments."""
    with Campus("h1-s1 h2-s2 h3-s2 s1-s2", h1=10, h2=20, h3=30) as net:
        sh(*(f"ip link set {port} mtu 9000" for port in ("s1-eth1", "s1-eth2", "s2-eth1", "s2-eth3")))
        for name in "h1", "h2":
            run(net[name], f"ip link set {name}-eth0 mtu 9000")
        for address in net.addresses("h2"):
            net.await_pings("h1", address, options="-M do -s 8000")
            assert net.pings("h1", address, "-M do -s 8900 -w 10", 20) >= 20
        net.await_pings("h1", "10.0.30.3", options="-M dont -s 8000")
        for name in "h3", "h2":
            for address in net.addresses(name):
                net.await_pings("h1", address, options="-s 8000")
                assert ("mtu 1500" in net["h1"].cmd(f"ip route get {address}")) == (name == "h3")


def shares(_):
    """A dead router of three moves only its own addresses, and is named."""
    with Campus("h1-s1 h2-s1 h3-s1 h4-s1", h1=10, h2=20, h3=20, h4=20) as net:
        net.declare(routes=[{"to": "default", "via": f"10.0.20.{n}"} for n in (2, 3, 4)])
        wires = {name: inside(net[name], socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800)) for name in ("h2", "h3", "h4")}

        def routers():
            chosen = {}

            def are_known():
                with net.socket("h1", "") as near:
                    for n in paced(set(range(1, 91)) - set(chosen), 1_000):
                        near.sendto(b"", (f"192.0.2.{n}", 9))
                for name, wire in wires.items():
                    while packet := receive(wire, 0.1):
                        chosen.update({packet[19]: name} if packet[16] == 192 else {})
                return len(chosen) == 90

            wait_until("a packet for each address", are_known)
            return chosen

        wait_until("all routers", lambda: len(set(routers().values())) == 3)
        before = routers()
        run(net["h2"], "ip address flush dev h2-eth0")
        wait_until("the alarm", lambda: "do not answer: 10.0.20.2;" in net.problems())
        assert [it["state"] for it in net.cluster.ask("route", "list")["routers"]] == ["down", "up", "up"]
        moved = Counter((before[n], name) for n, name in routers().items() if before[n] != name)
        assert set(moved) == {("h2", "h3"), ("h2", "h4")}, moved


PARTS = detours, replies, jumbos, shares
