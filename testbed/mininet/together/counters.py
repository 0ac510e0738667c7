"""What rules count and log, and what passes while they or their tables change."""

import time

from baton import wait_until
from demos.moves import replug
from harness import metric, ofctl, sh

from together.campus import Campus, carries, receive
from together.streams import Stream


def counted(net):
    """Returns the packets of each rule, at all switches together."""
    sh("ovs-appctl revalidator/purge")
    rules = net.cluster.ask("rule", "list")["rules"]
    return [sum(it["packets"] for it in rules if it["number"] == number) for number in sorted({it["number"] for it in rules})]


def tallies(_):
    """Counters outlast edits, a delivered reply is not counted as denied, and a rule logs at a limited rate."""
    with Campus("h1-s1 h2-s2 s1-s2 s2-s3", h1=10, h2=20) as net:
        sets = {"admins": ["10.0.10.1", "10.0.10.7"], "staff": ["Admins", "10.0.10.64/26"]}
        rules = [{"deny": {"udp": 7}, "name": "no echo", "log": True}, {"allow": {"from": "staff", "port": 80}}]
        net.declare(sets=sets, rules=rules, stateful=True, default="deny")
        client, server = net.connect("h1", "h2", "10.0.20.2")
        with net.socket("h1", "") as near, net.socket("h2", "") as far:
            far.bind(("", 80))
            began = time.monotonic()
            for _ in range(60):
                near.sendto(b"", ("10.0.20.2", 7))
            near.sendto(b"x", ("10.0.20.2", 80))
            peer = far.recvfrom(9)[1]
            logged = lambda: [line for node in (1, 2, 3) for line in net.cluster.log(node).read_text().splitlines() if "no-echo" in line]
            wait_until("the log", logged)
            assert "nw_src=10.0.10.1,nw_dst=10.0.20.2" in logged()[0] and len(logged()) <= 11 + 10 * (time.monotonic() - began), logged()
            # Its new switch does not know the connection.
            net.file["switches"]["s3"]["ports"].append("port=7,tag=20")
            net.file["switches"]["s2"]["ports"].clear()
            replug({net["h2"]: ("s3", 7)})
            net.declare()
            wait_until("a reply from the new switch", lambda: far.sendto(b"x", peer) and receive(near, 0.2))
            before = counted(net)
            far.sendto(b"no reply", ("10.0.10.1", 9))
            for _ in range(20):
                assert far.sendto(b"x", peer) and receive(near)
            assert before[0] == 60 and counted(net) == [*before[:2], before[2] + 1], (before, counted(net))
        sets["admins"].append("10.0.10.9")
        net.declare(rules=[{"deny": {"vlan": "30-40"}}, *rules])
        assert counted(net)[:3] == [0, *before[:2]]
        assert carries(client, server) and carries(server, client)
        series = f'baton_rule_packets_total{{dpid="{1:016x}",rule="no-echo",verdict="deny"}}'
        wait_until("the metric", lambda: sum(metric(net.cluster, node, series) for node in (1, 2, 3)) == 60)


def logs(_):
    """A noisy rule hides no line of a quiet one, and equal lines all appear."""
    with Campus("h1-s1 h2-s1", h1=10, h2=20) as net:
        net.declare(rules=[{"deny": {"udp": port}, "name": f"to-{port}", "log": True} for port in (7, 9)])
        logged = lambda name: sum(net.cluster.log(node).read_text().count(name) for node in (1, 2, 3))
        with Stream(net["h1"], net["h2"], "10.0.20.2", 7), net.socket("h1", "") as near:
            wait_until("more lines than one burst has", lambda: logged("to-7") > 20)
            for _ in range(8):
                near.sendto(b"", ("10.0.20.2", 9))
            wait_until("the quiet rule's lines", lambda: logged("to-9") == 8)


def tables(is_short):
    """No denied packet passes while a declared flow takes a table of the pipeline, or while two sets of one rule change."""
    with Campus("h1-s1 h2-s1", h1=10, h2=20) as net:
        others, rules = ["10.0.9.1", "10.0.9.3"], [{"allow": {"udp": 6000}}, {"allow": {"from": "a", "to": "b"}}]
        versions = [{"a": [*others, "10.0.10.1"], "b": others}, {"a": others, "b": [*others, "10.0.20.2"]}]
        net.declare(sets=versions[1], rules=rules, stateful=True, default="deny")
        with Stream(net["h1"], net["h2"], "10.0.20.2", 7000, 0.001) as denied, Stream(net["h1"], net["h2"], "10.0.20.2", 6000) as allowed:
            # A gap would be brief, and one round can miss it.
            for number, table in enumerate(4 * (220, 242, 243, 250) if is_short else range(214, 254)):
                is_there = lambda table=table: "cookie=0xba01" in ofctl("dump-flows", "s1", f"table={table}")
                net.cluster.ask("flow", "add", "s1", f"table={table},priority=5,ip,nw_dst=192.0.2.1,actions=drop", "--name", "mine")
                wait_until("the flow", is_there)
                allowed.until_flowing()
                net.cluster.ask("flow", "delete", "s1", "mine")
                wait_until("the end of the flow", lambda is_there=is_there: not is_there())
                net.declare(sets=versions[number % 2])
                allowed.until_flowing()
        assert not denied.heard, f"{len(denied.heard)} of {len(denied.sent_at)} have passed"
        return {"denied": len(denied.sent_at), "longest_pause_s": round(allowed.gap(0)[0], 3)}


PARTS = tallies, logs, tables
