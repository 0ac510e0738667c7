"""Allowed connections go on, and denied packets find no way around."""

import json
import time

from baton import wait_until
from demos.moves import replug
from demos.site import listen, raw
from harness import ofctl, set_link, vsctl

from .campus import Campus, carries, receive, run

STATEFUL = {"stateful": True, "default": "deny"}


def edits(is_short):
    """Clients only listen. Their connections survive edits and a move of the server, and end with their rule."""
    with Campus("h1-s1 h2-s14 h3-s14 s1-s2 s2-s14", h1=10, h2=10, h3=20) as net:
        net.file["switches"]["s2"]["ports"] = ["port=8,tag=10", "port=9,tag=20"]

        def edit(number, *first):
            rules = [*first, {"deny": {"to": f"10.0.20.{100 + number}"}}, {"allow": {"from": "admins", "vlan": 10, "port": [80, 1000 + number]}}]
            net.declare(sets={"admins": [*net.addresses("h1"), f"10.9.0.{number}"]}, rules=rules, **STATEFUL)

        edit(0)
        count, targets = 3 if is_short else 100, [(name, address) for name in ("h2", "h3") for address in net.addresses(name)]
        connections = [net.connect("h1", *it) for it in targets]
        for number in range(1, count + 1):
            edit(number)
            assert all(carries(*it) for it in connections), f"edit {number}"
        replug({net["h2"]: ("s2", 8), net["h3"]: ("s2", 9)})
        assert all(carries(*it) for it in connections), "the servers have moved"
        with net.socket("h1", "") as client, net.socket("h2", "") as server:
            client.bind(("", 5000))
            server.bind(("", 80))
            replies = lambda: server.sendto(b"?", ("10.0.10.1", 5000)) and receive(client, 0.5)
            assert not replies(), "it only looks like a reply"
            client.sendto(b"!", ("10.0.10.2", 80))
            assert receive(server) and replies()
            for deny in ({"udp": 80}, {"from": net["h1"].MAC()}, {"vlan": 10, "to": "10.0.10.2"}):
                edit(0, {"deny": deny})
                wait_until(f"{deny} to end the replies", lambda: not replies())
                edit(0)
                wait_until("replies", replies)
    return {"edits": count, "connections": len(connections)}


def patches(_):
    """Nine switches in a row are joined by patch ports."""
    with Campus(" ".join(f"h{n}-s{n}" for n in range(1, 10)), h1=10, h9=20) as net:
        ends = [it for n in range(1, 9) for it in ((n, n + 1), (n + 1, n))]
        vsctl(*" ".join(f"-- add-port s{a} p{a}{b} -- set interface p{a}{b} type=patch options:peer=p{b}{a}" for a, b in ends).split())
        net.await_pings("h1", "10.0.20.9")
        web = {"address": "10.0.10.100:80", "backends": ["10.0.20.9"], "check": False}
        net.declare(rules=[{"allow": {"from": "10.0.10.1"}}], apps={"addresses": {"web": web}}, **STATEFUL)
        assert all(carries(*net.connect("h1", "h9", it), 100_000) for it in ("10.0.20.9", "10.0.10.100"))
        assert not net.pings("h9", "10.0.10.1")


def effects(_):
    """Rules mirror and limit the rate, and a declared flow continues."""
    with Campus("h1-s1 h2-s1 h3-s1", h1=10, h2=20, h3=30) as net:
        copies = []
        listen(raw(net["h3"]), lambda frame: len(frame) == 342 and copies.append(frame))
        net.file["switches"]["s1"]["flows"] = [f"priority={it},icmp,in_port={port},actions=mod_nw_tos:32,continue" for port, it in ((1, 60_001), (2, 9))]
        rules = [{"allow": {"from": "10.0.10.1"}, "mirror": "s1-eth3"}, {"allow": {"from": "fd00:10::1", "rate": "20pps"}}]
        net.declare(rules=rules, **STATEFUL)
        wait_until("the flows", lambda: net.pings("h1", "10.0.20.2", "-s 300") and copies and copies[-1][15] == 32)
        began, passed = time.monotonic(), net.pings("h1", "fd00:20::2", count=150)
        assert 10 < passed <= 6 + 20 * (time.monotonic() - began), passed
        exported = net.cluster.ask("export")
        assert json.dumps(exported).count(",continue") == 2 and "not a rate" in net.refusal(rules=[{"allow": "all", "rate": 5}])
        net.declare(rules=[])
        wait_until("the rules to come before a flow that continues", lambda: not net.pings("h1", "10.0.20.2"))
        assert ofctl("dump-meters", "s1").count("meter=") == 2
        net.apply(exported)
        net.await_pings("h1", "10.0.20.2")


def inherited(_):
    """Switches inherit a list; rules for Ethernet addresses hold across the gateway; a rule for a port spares ARP."""
    with Campus("h1-s1 h2-s2 h3-s2 s1-s2", h1=10, h2=20, h3=20) as net:
        run(net["h2"], "ip address add 10.0.20.77/24 dev h2-eth0")
        net.file["switches"]["*"] = {"rules": [{"deny": {"to": net["h2"].MAC()}}]}
        net.declare()
        assert {it["dpid"][-1] for it in net.cluster.ask("rule", "list")["rules"]} == {"1", "2"} and "*" in net.cluster.ask("export")["switches"]
        assert [net.pings("h1", it) for it in (*net.addresses("h2"), "10.0.20.77", "10.0.20.3")] == [0, 0, 0, 1]
        net.file["switches"]["s2"]["rules"] = [{"deny": {"from": net["h1"].MAC()}}, {"deny": {"in_port": 1}}]
        net.declare()
        assert not net.pings("h1", "10.0.20.3") and not net.pings("h2", "10.0.20.3")
        assert net["h3"].MAC() in net["h2"].cmd("ip neighbour show 10.0.20.3")


def expectations(_):
    with Campus("h1-s1 h2-s2 h3-s2 s1-s2", h1=10, h2=20, h3=10) as net:
        web = {"address": "10.0.10.100:80", "backends": ["10.0.20.2", "10.0.10.3"], "check": False}
        expect = [{"allow": {"from": "10.0.10.1", "to": it, "tcp": 80}} for it in ("192.0.2.0/24", "10.0.10.100")]
        net.declare(routes=[{"to": "default", "via": "10.0.20.2"}], apps={"addresses": {"web": web}}, expect=expect)
        assert "no route leads to 192.0.2." in net.refusal(routes=[])
        assert "ARP" in net.refusal(rules=[{"deny": "arp"}])
        assert "expectation 2" in net.refusal(rules=[{"deny": {"to": "10.0.10.3"}}])
        assert "no backend" in net.refusal(apps={"addresses": {"web": web | {"backends": {"10.0.20.2": 0}}}})
        why = lambda: net.cluster.ask("why", "tcp,nw_src=10.0.10.1,nw_dst=10.0.10.100,tp_dst=80")
        assert why()["verdict"] == "it arrives" and [len(it["departures"]) for it in why()["visits"]] == [1, 1], why()
        set_link(net.cables()[0], "down")
        wait_until("the alarm", lambda: "expectation-broken" in net.problems() and "no link leads" in why()["verdict"])
        set_link(net.cables()[0], "up")
        wait_until("health", net.cluster.is_healthy)


PARTS = edits, patches, effects, inherited, expectations
