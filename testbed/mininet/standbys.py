#!/usr/bin/env python3
"""More nodes carry more on real Open vSwitch, because only two standbys get the copies of a switch.

    sudo python3 testbed/mininet/standbys.py [reads] [answers] [crashes] [--behind-s 5]

Every switch is connected to every node. Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, alone): reads crashes --behind-s 1
# scenario(long, alone): answers crashes

import argparse
import json
import os
import re
import socket
import struct
import subprocess
import tempfile
import threading
import time
from contextlib import contextmanager
from pathlib import Path

import sandbox
from baton import Cluster, start_open_vswitch, wait_until
from harness import LONG_LEASES, REACTIVE, add_bridge, kill, say, sh, vsctl

from apps import ETHERTYPE, PYTHON, ROOT

# Packets a second that one copy of the application answers at most.
CAPACITY = 200
SO_RCVBUFFORCE = 33
WAITING = f"""
import time
from baton.app import App
app = App()

@app.on_packet
def number(switch, packet):
    time.sleep({1 / CAPACITY})
    switch.state["count"] = count = switch.state.get("count", 0) + 1
    switch.send("output:2", packet.data + count.to_bytes(4, "big"))
"""


def main():
    parts = {part.__name__: part for part in (reads, answers, crashes)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=list(parts))
    parser.add_argument("--behind-s", type=int, default=5, help="the backlog of an owner that crashes")
    arguments = parser.parse_args()
    sandbox.enter()
    os.environ["PYTHONPATH"] = str(ROOT / "python/src")
    Path("/proc/sys/net/ipv6/conf/default/disable_ipv6").write_text("1")
    start_open_vswitch()
    bridges = [Bridge(number) for number in range(1, 10)]
    print(json.dumps({name: parts[name](bridges, arguments) for name in arguments.parts}), flush=True)


def reads(bridges, _):
    """The busiest of seven nodes reads at most half of what a node of three reads."""
    most = {}
    for size in (3, 7):
        with pool(size, bridges[:7]) as cluster:
            before = bytes_read(cluster)
            send(bridges[:7], 100, 100, size=1_000)
            until_answered(bridges[:7])
            most[size] = max(after - first for first, after in zip(before, bytes_read(cluster)))
    assert 0 < most[7] <= 0.5 * most[3], most
    return {"bytes": most, "ratio": round(most[7] / most[3], 2)}


def answers(bridges, _):
    """Nine nodes answer at least 2.7 times what three do. Both get a quarter more than they can answer."""
    rates = {}
    for size in (3, 9):
        with pool(size, bridges, WAITING):
            rate = round(1.25 * CAPACITY * size / len(bridges))
            send(bridges, rate, rate)
            first, began = sum(len(bridge.heard) for bridge in bridges), time.monotonic()
            send(bridges, 6 * rate, rate)
            rates[size] = round((sum(len(bridge.heard) for bridge in bridges) - first) / (time.monotonic() - began))
            until_answered(bridges)
    assert rates[9] >= 2.7 * rates[3], rates
    return {"per_second": rates, "ratio": round(rates[9] / rates[3], 2)}


def crashes(bridges, arguments):
    """After a move to a node that was no standby, two owners in a row die with a backlog. No frame and no count is lost or repeated."""
    bridge = bridges[0]
    with pool(5, [bridge], WAITING) as cluster:
        show = lambda: cluster.call("switch", "show", "s1")[1] or {}
        cluster.ask("cluster", "set", "--delivery", "exactly-once")
        wait_until("bundles", lambda: show()["delivery"]["in_force"] == "exactly-once")
        send([bridge], 20, 1_000)
        switch = show()["switch"]
        owner = min(set(switch["connected"]) - {switch["owner"], *switch["standbys"]})
        cluster.ask("migrate", "s1", "--to", str(owner))
        for _ in range(2):
            while bridge.sent - len(bridge.heard) < arguments.behind_s * CAPACITY:
                send([bridge], 50, 1_000)
            kill(cluster, [owner])
            wait_until("another owner", lambda dead=owner: show().get("switch", {}).get("owner", dead) != dead)
            owner = show()["switch"]["owner"]
        until_answered([bridge])
        delivery = show()["delivery"]
    assert bridge.heard == [(number, number) for number in range(1, bridge.sent + 1)], bridge.heard
    assert delivery["gaps"] == 0, delivery
    return {"frames": bridge.sent, "replayed": delivery["replayed"]}


class Bridge:
    """A sender for port 1 of a bridge, and a receiver for port 2. It records the number of each frame and its last four bytes."""

    def __init__(self, number):
        self.number, self.name, self.sent, self.heard = number, f"s{number}", 0, []
        self.sender, self.receiver = (self.cable(port) for port in (1, 2))
        self.receiver.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
        threading.Thread(target=self.listen, daemon=True).start()

    def cable(self, port):
        inner, outer = f"{self.name}-{port}", f"h{self.number}-{port}"
        sh(f"ip link add {inner} type veth peer name {outer}", f"ip link set {inner} up", f"ip link set {outer} up")
        end = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        end.bind((outer, ETHERTYPE))
        return end

    def start(self, cluster):
        self.sent, self.heard = 0, []
        add_bridge(self.name, f"{self.number:016x}", "OpenFlow14", cluster)
        for port in (1, 2):
            vsctl("add-port", self.name, f"{self.name}-{port}", "--", "set", "interface", f"{self.name}-{port}", f"ofport_request={port}")

    def send(self, size):
        self.sent += 1
        self.sender.send(struct.pack("!6sHIHI", b"\xff" * 6, 0x200, self.number, ETHERTYPE, self.sent).ljust(size, b"\0"))

    def listen(self):
        while frame := self.receiver.recv(2_000):
            self.heard.append(struct.unpack("!II", frame[14:18] + frame[-4:]))


@contextmanager
def pool(size, bridges, program=None):
    """Runs a cluster in which each bridge has two standbys, and forwards."""
    cluster = Cluster(size, REACTIVE + LONG_LEASES)
    if program:
        file = Path(tempfile.mkdtemp(), "waiting.py")
        file.write_text(program)
        cluster.apps = {"chain": [str(file)], "python": str(PYTHON)}
    is_settled = lambda switch: len(switch["connected"]) == size and len(switch["standbys"]) == 2 and not switch["next_standbys"]
    try:
        cluster.start()
        if program:
            wait_until("the applications", lambda: sum(app["state"] == "up" for app in cluster.ask("app", "list")["apps"]) == size)
        for bridge in bridges:
            bridge.start(cluster)
        wait_until("the standbys", lambda: sum(map(is_settled, cluster.switches().values())) == len(bridges))
        if not program:
            wait_until("flooding at the new ports", lambda: send(bridges, 1, 100) or all(bridge.heard for bridge in bridges))
        yield cluster
    except Exception:
        say(f"sent and last heard: {[(bridge.sent, bridge.heard[-1:]) for bridge in bridges]}")
        for node in cluster.processes:
            say(f"the end of node {node}'s log:\n{cluster.tail(node)}")
        raise
    finally:
        cluster.stop()
        for bridge in bridges:
            vsctl("--if-exists", "del-br", bridge.name)


def send(bridges, count, rate, size=60):
    """Sends `count` broadcasts at each bridge, `rate` in a second. Each is one packet-in."""
    began = time.monotonic()
    for number in range(count):
        time.sleep(max(0, began + number / rate - time.monotonic()))
        for bridge in bridges:
            bridge.send(size)


def until_answered(bridges):
    wait_until("the last frames", lambda: all(bridge.heard and bridge.heard[-1][0] == bridge.sent for bridge in bridges))


def bytes_read(cluster):
    """Returns what each node has received from its switches."""
    sockets = lambda port: subprocess.check_output(["ss", "-Htin", "state", "established", "sport", f":{port}"], text=True)
    return [sum(map(int, re.findall(r"bytes_received:(\d+)", sockets(port)))) for _, port in cluster.openflow_ports()]


if __name__ == "__main__":
    main()
