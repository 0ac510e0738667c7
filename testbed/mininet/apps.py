#!/usr/bin/env python3
"""Users' applications on real Open vSwitch, judged at the hosts.

    sudo python3 testbed/mininet/apps.py [PART...] [--migrations 1000] [--kills 50]

Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, busy, tls): python --migrations 12 --kills 2
# scenario(long, busy, tls): mistakes
# scenario(long, busy, tls): versions
# scenario(long, busy, tls): examples
# scenario(long, busy, tls): started
# scenario(long, waits): renamed
# scenario(short, busy): absent agenda defaults
# scenario(long, busy, tls): python rust --migrations 1000 --kills 50

import json
import os
import random
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import urllib.request
from pathlib import Path

import sandbox
from baton import find_baton, wait_until
from delivery import until_down
from demos.site import listen, raw
from harness import (
    PYTHON,
    ROOT,
    Datagrams,
    Net,
    await_frames,
    kill,
    lost,
    say,
    temporary,
    use_apps,
)
from mininet.topo import LinearTopo, SingleSwitchTopo

EXAMPLES = ROOT / "apps/examples"
ETHERTYPE, RATE = 0x88B6, 300
PROTOCOLS = ("erc", "erc-checkpoint", "erc-precopy", "erc-early", "direct", "elasticon")

NUMBERING = """
from baton.app import PASS, App
app = App(version=VERSION)

@app.on_gained
def gained(switch):
    switch.flow("in_port=1,dl_type=0x88b6,actions=controller")

@app.on_packet
def number(switch, packet):
    if packet.data[12:14] != b"\\x88\\xb6":
        return PASS
    switch.state["count"] = count = switch.state.get("count", 0) + 1
    switch.send("output:2", packet.data + count.to_bytes(8, "big"))
    exec(packet.data[22:].rstrip(b"\\0"))
"""
VIEWER = """
from pathlib import Path
from baton.app import App
app = App(network=True)

@app.on_gained
def gained(switch):
    switch.flow("tcp,tp_dst=23,actions=drop")
    changed(switch)

@app.on_change
def changed(switch):
    with Path(__file__).with_suffix(".seen").open("a") as seen:
        print(len(switch.links), len(switch.hosts), file=seen)
"""
GUARD = """
import os
from baton.app import App
app = App()
app.on_gained(lambda switch: switch.flow("icmp,actions=controller"))
app.on_change(lambda switch: switch.flow(switch.cluster.get("command", "delete udp")))
print(os.getpid())
"""
AGENDA = """
from baton.app import App
app = App()

@app.cluster.on_request
def begin(copy, request):
    if request.method == "PUT":
        copy.after(2, "once")
    return copy.state.get("count", 0)

@app.cluster.on_timer
def fire(copy, name):
    copy.state["count"] = copy.state.get("count", 0) + 1
    copy.at(1).flow("udp,tp_dst=7,actions=drop")
"""
FILTER = """
import os, time
from baton.app import PASS, App
app = App()

@app.on_gained
def ask(switch):
    assert not switch.state.get("fails")
    switch.flow("priority=100,icmp,actions=controller")
    switch.flow("priority=100,udp,actions=output:2")

@app.on_packet
def look(switch, packet):
    switch.state["fails"] = switch.state.get("fails") or b"fail" in packet.data
    if b"deny" in packet.data:
        return None
    if b"slow" in packet.data:
        time.sleep(1.5)
    if b"exit" in packet.data:
        os._exit(1)
    return PASS
"""
UPGRADE = """
@app.on_upgrade
def upgrade(switch, version):
    switch.state["from"] = version
"""


def main():
    parts = python, rust, mistakes, versions, examples, started, absent, agenda, defaults, renamed
    arguments = sandbox.options(parts, migrations=30, kills=4)
    sandbox.enter()
    os.environ["PYTHONPATH"] = str(ROOT / "python/src")
    print(json.dumps({name: part(arguments) for name, part in arguments.parts.items()}), flush=True)


def python(arguments):
    with network(write(0)) as net:
        return number_frames(net, arguments, kills_programs=True)


def rust(arguments):
    net = network()
    net.cluster.baton = os.environ.get("NUMBERING", str(ROOT / "target/debug/numbering"))
    with net:
        return number_frames(net, arguments, kills_programs=False)


def number_frames(net, arguments, kills_programs):
    cluster, rng, stream = net.cluster, random.Random(1), Stream(net)
    steps = ["move"] * arguments.migrations + ["node", "program" if kills_programs else "node"] * (arguments.kills // 2)
    rng.shuffle(steps)
    for step in steps:
        owner = owner_of(cluster)
        others = [node for node in (1, 2, 3) if node != owner]
        if step == "move":
            race = ("--candidates", ",".join(map(str, others)), "--rule", "score")
            cluster.ask("migrate", "s1", *rng.choice([race, *(("--to", str(rng.choice(others)), "--protocol", it) for it in PROTOCOLS)]))
            continue
        settle(cluster)
        if step == "node":
            kill(cluster, [owner])
            until_down(cluster, owner)
            cluster.start_node(owner)
        else:
            end_program(cluster, owner, rng.choice((signal.SIGKILL, signal.SIGSTOP)))
        settle(cluster)
    return {"migrations": arguments.migrations, "kills": len(steps) - arguments.migrations, "frames": stream.finish()}


def mistakes(_):
    """Each of these events fails. It leaves no frame and no state, and the next one works."""
    cases = {
        "1 / 0": "ZeroDivisionError",
        "switch.flow('tcp,tp_dts=1,actions=drop')": "tp_dst",
        "switch.flow('priority=60001,actions=normal')": "access rules come first",
        "for _ in range(1000): switch.forward('output:2')": "1001 commands",
        "switch.state['big'] = 'x' * 300000": "LimitError",
    }
    with network(write(0)) as net:
        cluster, stream = net.cluster, Stream(net)
        for code, why in cases.items():
            inject(net, code)
            wait_until(why, lambda why=why: why in json.dumps(cluster.ask("app", "list")))
        assert "ZeroDivisionError" in log_of(cluster, owner_of(cluster)), "the traceback is not in the node's log"
        wait_until("an alarm", lambda: "events of application numbering have failed" in net.problems())
        frames = stream.finish()
        inject(net, "switch.compare_and_set('mine', 7); switch.declare(1, 'telnet', 'tcp,tp_dst=23,actions=drop')")
        wait_until("the cluster's state", lambda: cluster.ask("app", "state", "numbering")["keys"] == 1)
        wait_until("the declared flow", lambda: "tp_dst=23" in net["s1"].dpctl("dump-flows"))
        assert cluster.call("app", "set", "numbering", "mine", "8", "--expect", "0")[0] == 4
        assert cluster.call("app", "state", "numbring")[0] == 3
        why = cluster.ask("why", "in_port=1,dl_type=0x88b6", "--at", "s1")
        assert '"name": "numbering"' in json.dumps(why), why
        return {"frames": frames}


def versions(_):
    """A new version comes node by node, with 10 MB of state."""
    file = write(0)
    with network(file) as net:
        cluster = net.cluster
        state = lambda: cluster.ask("app", "state", "numbering", "s1")
        for key in range(50):
            inject(net, f"switch.state['big{key}'] = 'x' * 200000")
            wait_until("the state to grow", lambda key=key: state()["keys"] == key + 2)
        stream, first = Stream(net, after=50), owner_of(cluster)
        second, third = first % 3 + 1, (first + 1) % 3 + 1
        write(1, file)
        end_program(cluster, second, signal.SIGTERM)
        wait_until("a refusal", lambda: "the switch has version 0" in net.problems())
        code, _, answer = cluster.call("migrate", "s1", "--to", str(second))
        assert (code, owner_of(cluster)) == (4, first) and "version 0" in answer, answer
        write(1, file, UPGRADE)
        for node in (second, third, first):
            end_program(cluster, node, signal.SIGTERM)
            wait_until("the node to serve", lambda node=node: node in cluster.switches()["0000000000000001"]["connected"])
            cluster.ask("migrate", "s1", "--to", str(node), "--protocol", "erc-precopy")
        moves = [cluster.ask("migrate", "s1", "--to", str(node), "--protocol", "erc-precopy") for node in (second, first) * 3]
        windows_us = sorted(it["phases"]["window_us"] for it in moves)
        frames, shown = stream.finish(), state()
        assert shown["version"] == 1 and shown["bytes"] > 10_000_000 and any(it["key"] == "from" for it in shown["items"])
        return {"frames": frames, "windows_us": windows_us}


def examples(_):
    """The three examples in one chain, on two switches, behind an access rule."""
    with network(*(EXAMPLES / f"{name}.py" for name in ("scans", "knock", "learn")), topo=LinearTopo(2, 2)) as net:
        cluster, (one, other, far, _) = net.cluster, net.hosts
        net.assert_reachable()
        assert cluster.ask("app", "state", "learn", "s1")["keys"] >= 4
        file = temporary("site.yaml", f"apps: {{scans: {{limit: 5}}}}\nswitches: {{s1: , s2: }}\nrules:\n  - deny: icmp,nw_src={far.IP()}\n")
        cluster.ask("apply", "-f", str(file))
        assert cluster.ask("export")["apps"] == {"scans": {"limit": 5}}
        wait_until("the rule", lambda: lost(far, one.IP(), 1))
        server = other.popen([sys.executable, "-m", "http.server", "22"], stderr=subprocess.DEVNULL)
        connects = lambda host, port: host.pexec("curl", "--silent", "--connect-timeout", "1", "--head", f"{other.IP()}:{port}")[2]
        wait_until("the server", lambda: connects(other, 22) == 0)
        assert connects(one, 22) == 28, "SSH is open without a knock"
        for port in (7001, 7002, 7003):
            one.cmd(f"echo knock > /dev/udp/{other.IP()}/{port}")
            cluster.ask("migrate", "s1", "--to", str(owner_of(cluster) % 3 + 1))
        assert connects(one, 22) == 0, "SSH is closed after the knocks"
        refused = [connects(one, port) for port in range(100, 106)]
        assert refused[0] == 7 and refused[-1] == 28 and lost(one, other.IP(), 1), f"the scan goes on: {refused}"
        server.kill()
        return {"applications": len(cluster.ask("app", "list")["apps"])}


def started(_):
    """The plugin's option, an experiment and a user each start an application, which sees links and hosts, and leaves a flow."""
    file = temporary("viewer.py", VIEWER)
    seen, options = file.with_suffix(".seen"), f"baton,3,app={file},python={PYTHON}"
    subprocess.run(["mn", "--custom", ROOT / "controller/mininet/baton.py", "--switch", "baton", "--controller", options, "--test", "pingall"], check=True, stdout=2)
    seen.unlink()
    file.with_name("one.yaml").write_text(f"topology: linear,2\napps: [viewer.py]\nduration: 1s\nsettings: {{apps: {{python: {PYTHON}}}}}\n")
    subprocess.run([find_baton(), "experiment", "run", "one.yaml"], cwd=file.parent, check=True, stdout=2)
    seen.unlink()
    net = Net(LinearTopo(2, 1), wait_for_hosts=False)
    net.cluster.apps = {"chain": ["viewer"]}
    command, programs = [PYTHON, "-c", "from baton.app import main; main()", file], []
    start_nodes = net.cluster.start

    def start_all():
        start_nodes()
        environment = {**os.environ, **net.cluster.credentials()}
        programs.extend(subprocess.Popen(command, env={**environment, "BATON_ADMIN": it}) for it in net.cluster.admin.split(","))

    net.cluster.start = start_all
    with net:
        wait_until("links and hosts", lambda: not lost(net["h1"], "10.0.0.2", 1) and "2 2" in seen.read_text().splitlines())
        assert net.cluster.ask("flow", "remove", "s1", "--all")["names"] == []
        for switch in ("s1", "s2"):
            rows = net.cluster.ask("switch", "dump", switch)["rows"]
            assert [(it["whose"], it["application"]) for it in rows if "tp_dst=23" in it["what"]] == [("application", "viewer")], rows
    for program in programs:
        program.kill()
    return "ok"


def absent(_):
    """A guard is down at all nodes, and its switch loses its flows. Its packets stay out, and another application still gets answers."""
    file = temporary("guard.py", GUARD)
    with network(file, EXAMPLES / "monitor.py") as net:
        cluster, has_flow = net.cluster, lambda: "icmp" in net["s1"].dpctl("dump-flows", "table=0")
        wait_until("the guard", lambda: has_flow() and not lost(net["h1"], "10.0.0.2", 1))
        blocks = lambda: [port for port in (7, 9) if f"udp,tp_dst={port} " in net["s1"].dpctl("dump-flows", "table=0")]
        for command, ports in (("udp,tp_dst=7,actions=drop", [7]), ("udp,tp_dst=9,actions=drop", [7, 9]), ("delete udp,tp_dst=7", [9])):
            cluster.ask("app", "set", "guard", "command", json.dumps(command))
            wait_until(command, lambda ports=ports: blocks() == ports)
        file.write_text("1 / 0")
        assert "ZeroDivisionError" in cluster.call("app", "reload", "guard")[2] and not lost(net["h1"], "10.0.0.2", 1)
        for line in cluster.ask("app", "logs", "guard")["lines"]:
            if line["text"].isdigit():
                os.kill(int(line["text"]), signal.SIGKILL)
        wait_until("its absence", lambda: "waits for a node whose applications run" in net.problems())
        wait_until("a warning before restarts", lambda: "no working application" in str(cluster.call("upgrade", "check")))
        net["s1"].dpctl("del-flows")
        net["s1"].cmd("ovs-appctl bridge/reconnect s1")
        wait_until("its flows", lambda: has_flow() and blocks() == [9])
        rates = lambda: (cluster.call("app", "state", "monitor", "s1")[1] or {}).get("items")
        before = rates()
        wait_until("new statistics", lambda: rates() not in (None, before))
        assert lost(net["h1"], "10.0.0.2", 1)
        restart_all(net)
        wait_until("its flows from the log", lambda: has_flow() and blocks() == [9])
        # Not even an owner that returns without any application lets the packets pass.
        owner = owner_of(cluster)
        sessions = log_of(cluster, owner).count("session up")
        kill(cluster, [owner])
        cluster.apps = {}
        cluster.start_node(owner)
        wait_until("the warnings", lambda: all(it in net.problems() for it in ("guard-missing", "settings-differ")))
        wait_until("its session", lambda: log_of(cluster, owner).count("session up") > sessions)
        assert cluster.call("migrate", "s1", "--to", str(owner))[0] and received_none(net["h1"], "10.0.0.2")
    return "ok"


def defaults(_):
    """An event that ends instances costs only itself, a conversion that fails leaves the old version, and blocks return first."""
    file = temporary("filter.py", FILTER)
    with network(file, EXAMPLES / "firewall.py", topo=SingleSwitchTopo(3)) as net:
        h1, h3, cluster = net["h1"], net["h3"], net.cluster
        wait_until("the filter", lambda: "icmp" in net["s1"].dpctl("dump-flows", "table=0") and not lost(h1, "10.0.0.2", 1))
        for count, word in enumerate((b"slow", b"exit"), 1):
            settle(cluster)
            others = h1.popen("ping -n -c 20 -i 0.1 -w 40 10.0.0.2", text=True)
            assert " 0 received" in h1.cmd(f"ping -n -c 1 -W 0.1 -p {word.hex()} 10.0.0.2")
            said = others.communicate()[0]
            assert all(f"icmp_seq={number} " in said for number in range(1, 21)), said
            wait_until("one failed event", lambda count=count: sum(it["errors"] for it in cluster.ask("app", "list")["apps"]) == count)
        settle(cluster)
        file.write_text(FILTER.replace("App()", "App(version=1)") + UPGRADE.replace("switch.state", "switch.sate"))
        code, _, said = cluster.call("app", "reload", "filter")
        assert code and "sate" in said and not lost(h1, "10.0.0.2", 1), said
        file.write_text(FILTER.replace("App()", "App(version=1)") + UPGRADE)
        cluster.ask("app", "reload", "filter")
        assert cluster.ask("app", "state", "filter", "s1")["version"] == 1
        assert call(net, "PUT", "firewall/blocked/10.0.0.3") == "10.0.0.3"
        wait_until("the block", lambda: lost(h3, "10.0.0.2", 1))
        h3.setARP("10.0.0.2", net["h2"].MAC())
        blocked, datagrams = h3.popen("ping -n -i 0.002 10.0.0.2", text=True), Datagrams(h3, "10.0.0.2", [net["h2"]], every_s=0.0005)
        for _ in range(3):
            net["s1"].dpctl("del-flows")
            wait_until("forwarding", lambda: not lost(h1, "10.0.0.2", 1))
        blocked.send_signal(signal.SIGINT)
        assert " 0 received" in (said := blocked.communicate()[0]), said
        assert (counts := datagrams.stop())[1] == [0], counts
        assert " 1 received" in h1.cmd(f"ping -n -c 1 -W 5 -p {b'fail'.hex()} 10.0.0.2")
        net["s1"].dpctl("del-flows")
        wait_until("forwarding after a failed on_gained", lambda: not lost(h1, "10.0.0.2", 1))
        assert received_none(h1, f"-p {b'deny'.hex()} 10.0.0.2")
    return "ok"


def renamed(_):
    """A guard gets another name node by node. Some node always serves the switch, and nothing passes the guard."""
    old, new = temporary("old.py", FILTER), temporary("new.py", FILTER)
    with network(old) as net:
        h1, cluster = net["h1"], net.cluster
        wait_until("the filter", lambda: "icmp" in net["s1"].dpctl("dump-flows", "table=0") and not lost(h1, "10.0.0.2", 1))
        denied = h1.popen(f"ping -n -i 0.01 -p {b'deny'.hex()} 10.0.0.2".split(), text=True)
        cluster.apps["chain"] = [str(new)]
        for node in (1, 2, 3):
            cluster.processes[node].terminate()
            cluster.processes[node].wait()
            cluster.start_node(node)
            wait_until("its session", lambda node=node: "session up" in log_of(cluster, node).rpartition("serving node")[2])
            wait_until("an answer", lambda: not lost(h1, "10.0.0.2", 1))
            assert "switch forget" not in net.problems()
        settle(cluster)
        denied.send_signal(signal.SIGINT)
        assert " 0 received" in (said := denied.communicate()[0]), said
    return "ok"


def received_none(host, address):
    return " 0 received" in host.cmd(f"ping -n -c 5 -i 0.2 -W 1 {address}")


def agenda(_):
    """A timer of the copy for the cluster outlasts all nodes, and comes once."""
    file = temporary("agenda.py", AGENDA)
    with network(file) as net:
        assert call(net, "PUT") == 0
        restart_all(net)
        wait_until("the timer's flow", lambda: "tp_dst=7" in net["s1"].dpctl("dump-flows", "table=0"))
        restart_all(net)
        wait_until("health", net.cluster.is_healthy)
        assert call(net, "GET") == 1
    return "ok"


def call(net, method, path="agenda/timer"):
    request = urllib.request.Request(f"http://{net.cluster.admin.split(',')[0]}/apps/{path}", method=method)
    with urllib.request.urlopen(request, timeout=30) as reply:
        return json.load(reply)


def restart_all(net):
    """Restarts all nodes at once, and empties the switch meanwhile."""
    kill(net.cluster, [1, 2, 3])
    net["s1"].dpctl("del-flows")
    for node in (1, 2, 3):
        net.cluster.start_node(node)


def network(*files, topo=None):
    net = Net(topo or SingleSwitchTopo(2), wait_for_hosts=False, protocols="OpenFlow14")
    use_apps(net.cluster, *files)
    return net


def write(version, file=None, more=""):
    file = file or Path(tempfile.mkdtemp(), "numbering.py")
    file.write_text(NUMBERING.replace("VERSION", str(version)) + more)
    return file


def owner_of(cluster):
    return cluster.switches()["0000000000000001"]["owner"]


def log_of(cluster, node):
    return Path(f"/proc/{cluster.processes[node].pid}/fd/2").read_text()


def settle(cluster, delivery="exactly-once"):
    """Waits until any node may crash."""

    def is_ready(dpid):
        shown = cluster.ask("switch", "show", dpid)
        switch, in_step = shown["switch"], {it["node"] for it in shown["seats"] if (it["session"] or {}).get("is_in_step")}
        return len(switch["connected"]) == 3 and len(in_step & {*switch["standbys"]}) == 2 and shown["delivery"]["in_force"] == delivery

    wait_until("two standbys", lambda: cluster.is_healthy() and all(map(is_ready, cluster.switches())))


def end_program(cluster, node, how):
    """Sends a signal to a node's application, and waits until the node has started another."""
    children = lambda: [int(pid) for pid in subprocess.getoutput(f"ps -o pid= --ppid {cluster.processes[node].pid}").split()]
    is_up = lambda: any(it["node"] == node and it["state"] == "up" for it in cluster.ask("app", "list")["apps"])
    (old,) = children()
    os.kill(old, how)
    wait_until("another process", lambda: children() not in ([], [old]) and is_up())


def inject(net, code):
    """Sends one frame whose text the application runs."""
    with raw(net["h1"]) as link:
        link.send(frame(0) + code.encode())


class Stream:
    """Frames from h1 to h2, which the application numbers."""

    def __init__(self, net, after=0):
        net.cluster.ask("cluster", "set", "--delivery", "exactly-once")
        settle(net.cluster)
        wait_until("the application's flow", lambda: "0x88b6" in net["s1"].dpctl("dump-flows"))
        self.after, self.sent, self.heard, self.is_over = after, 0, [], threading.Event()
        listen(raw(net["h2"]), self.receive)
        self.sender = threading.Thread(target=self.send, args=[raw(net["h1"])], daemon=True)
        self.sender.start()

    def send(self, link):
        while not self.is_over.wait(1 / RATE):
            self.sent += 1
            link.send(frame(self.sent).ljust(60, b"\0"))

    def receive(self, data):
        if int.from_bytes(data[12:14], "big") == ETHERTYPE:
            self.heard.append([int.from_bytes(data[14:22], "big"), int.from_bytes(data[-8:], "big")])

    def finish(self):
        """Checks that the receiver has seen 1, 2, 3, … in the sender's and in the application's numbers."""
        self.is_over.set()
        self.sender.join()
        sent, heard = self.sent, self.heard
        await_frames(lambda: len(heard) >= sent, 10)
        expected = [[number, self.after + number] for number in range(1, sent + 1)]
        wrong = next((at for at, (one, other) in enumerate(zip(heard, expected)) if one != other), min(len(heard), sent))
        assert heard == expected, f"{len(heard)} of {sent} frames; the first wrong one: {heard[max(wrong - 2, 0) : wrong + 5]}"
        say(f"{sent} frames in order")
        return sent


def frame(number):
    return struct.pack("!6s6sHQ", bytes([0, 0, 0, 0, 0, 2]), bytes([0, 0, 0, 0, 0, 1]), ETHERTYPE, number)


if __name__ == "__main__":
    main()
