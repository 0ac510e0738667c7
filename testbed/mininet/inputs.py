#!/usr/bin/env python3
"""A node with 256 MiB of headroom serves or refuses the largest and the deepest input of each listener, and lives.

sudo python3 testbed/mininet/inputs.py [largest|growing]

It prints the seconds of the slowest input. `growing` also sends all smaller sizes, so it finds the largest that the node parses.
"""

import re
import resource
import socket
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path

import sandbox
from baton import Cluster
from harness import LONG_LEASES, say

MIB = 1 << 20
HEADROOM = 256 * MIB
OVSDB_PORT = 6640
# Only a node that hangs takes this long.
LIMIT_S = 120
APPLY = "/v1/apply?dry_run=true"
DECLARED = "/v1/switches/s1/declared?dry_run=true"
HELLO = struct.pack("!BBHI", 4, 0, 8, 0)


class Node(Cluster):
    """One node, and a client for each of its listeners."""

    def rest(self, path: str, body: bytes) -> int:
        connection = HTTPConnection("127.0.0.1", self.ports[0]["admin"], timeout=LIMIT_S)
        connection.request("POST", path, body)
        return connection.getresponse().status

    def grpc(self, listener: str, method: str, message: bytes) -> str:
        url = f"http://127.0.0.1:{self.ports[0][listener]}/{method}"
        command = ["curl", "-si", "--noproxy", "*", "--http2-prior-knowledge", "-H", "content-type: application/grpc", "--data-binary", "@-", url]
        done = subprocess.run(command, input=struct.pack("!BI", 0, len(message)) + message, capture_output=True, timeout=LIMIT_S, check=False)
        status = re.search(rb"grpc-status: \d+", done.stdout)
        return status[0].decode() if status else "reset"

    def stream(self, listener: str, data: bytes) -> str:
        port = OVSDB_PORT if listener == "ovsdb" else self.ports[0][listener]
        with socket.create_connection(("127.0.0.1", port), LIMIT_S) as connection, suppress(ConnectionError):
            connection.sendall(data)
            with suppress(OSError):
                connection.shutdown(socket.SHUT_WR)
            while connection.recv(MIB):
                pass
        return "closed"


def fill(size: int, start: bytes, item: bytes, end: bytes = b"") -> bytes:
    return start + item * ((size - len(start + end)) // len(item)) + end


def flows(size: int) -> bytes:
    return b"switches:\n s1:\n  flows:\n" + b"".join(b"  - metadata=0x%08x,actions=drop\n" % n for n in range(size // 38))


def aliases(size: int) -> bytes:
    return fill(size, b"apps: {a: &a [" + b"{a}," * 100 + b"], b: [", b"*a,", b"]}")


def rules(size: int) -> bytes:
    """Returns a list for each switch, whose one rule takes 2,000 flows."""
    hosts = b",".join(b"10.%d.%d.1" % divmod(n, 250) for n in range(1_000))
    return b"sets: {a: [%s]}\nswitches:\n" % hosts + b"".join(b" s%d: {rules: [deny: 'from=a,to=a,tcp=%d']}\n" % (n, n) for n in range(1, size // 50))


# The size of each input, and what sends it.
INPUTS: dict[str, tuple[int, Callable[[Node, int], object]]] = {
    "file: one word": (64 * MIB, lambda node, size: node.rest(APPLY, fill(size, b"apps: {x: ", b"a", b"}"))),
    "file: maps": (3 * MIB, lambda node, size: node.rest(APPLY, fill(size, b"apps: {x: [", b"{a},", b"]}"))),
    "file: pairs": (4 * MIB, lambda node, size: node.rest(APPLY, fill(size, b"apps:\n x:\n", b" - a:\n"))),
    "file: numbers": (2 * MIB, lambda node, size: node.rest(APPLY, fill(size, b"apps: {x: [", b"0,", b"]}"))),
    "file: flows": (16 * MIB, lambda node, size: node.rest(APPLY, flows(size))),
    "file: actions": (4 * MIB, lambda node, size: node.rest(APPLY, fill(size, b"switches: {s1: {flows: ['actions=", b"1 ", b"']}}"))),
    "file: aliases": (8 << 10, lambda node, size: node.rest(APPLY, aliases(size))),
    "file: rules": (64 << 10, lambda node, size: node.rest(APPLY, rules(size))),
    "file: brackets": (MIB, lambda node, size: node.rest(APPLY, fill(size, b'a: |\n "\nb: ', b"["))),
    "file: dashes": (MIB, lambda node, size: node.rest(APPLY, fill(size, b"apps:\n x:\n ", b"- "))),
    "REST: maps": (8 * MIB, lambda node, size: node.rest(DECLARED, fill(size, b'{"expects":[', b'{"":0},', b"0]}"))),
    "REST: brackets": (8 * MIB, lambda node, size: node.rest(DECLARED, fill(size, b'{"expects":', b"["))),
    "Ryu: brackets": (64 << 10, lambda node, size: node.rest("/stats/flowentry/add", b"[" * size)),
    "gRPC: messages": (4 * MIB, lambda node, size: node.grpc("admin", "baton.admin.v1.Admin/Declare", fill(size, b"", b"\x12\0"))),
    "gRPC: groups": (MIB, lambda node, size: node.grpc("admin", "baton.admin.v1.Admin/Declare", b"\x73" * size)),
    "application: replies": (4 * MIB, lambda node, size: node.grpc("admin", "baton.app.v1.Applications/Serve", fill(size, b"", b"\x12\0"))),
    "application: groups": (64 * MIB, lambda node, size: node.grpc("admin", "baton.app.v1.Applications/Serve", b"\x73" * size)),
    "peer: groups": (5 * MIB, lambda node, size: node.grpc("peer", "baton.consensus.v1.Consensus/Append", b"\x73" * size)),
    "peer: fields": (MIB, lambda node, size: node.grpc("peer", "baton.peer.v1.Peer/RemoveFlows", fill(size, b"", b"\x12\0"))),
    "OVSDB: maps": (4 * MIB, lambda node, size: node.stream("ovsdb", fill(size, b'{"method":"echo","params":[', b'{"":0},', b"0]}"))),
    "OVSDB: brackets": (4 * MIB, lambda node, size: node.stream("ovsdb", fill(size, b'{"a":', b"[", b"}"))),
    "OpenFlow: echoes": (MIB, lambda node, size: node.stream("openflow", fill(size, HELLO, struct.pack("!BBHI65527x", 4, 2, 65535, 0)))),
    "metrics: headers": (MIB, lambda node, size: node.stream("http", fill(size, b"GET /metrics HTTP/1.1\r\n", b"a: b\r\n"))),
}


@contextmanager
def limited_node() -> Iterator[Node]:
    node = Node(1, f'{LONG_LEASES}[ovsdb]\nlisten = "127.0.0.1:{OVSDB_PORT}"\n')
    node.start()
    pid = node.processes[1].pid
    limit = (int(Path(f"/proc/{pid}/status").read_text().split("VmData:")[1].split()[0]) << 10) + HEADROOM
    resource.prlimit(pid, resource.RLIMIT_CORE, (0, 0))
    resource.prlimit(pid, resource.RLIMIT_DATA, (limit, limit))
    yield node
    assert node.rest(APPLY, flows(40_000)) == 200, "a thousand flows are still served"
    assert node.is_healthy()
    node.stop()


def send(node: Node, name: str, size: int) -> float:
    began = time.monotonic()
    answer = INPUTS[name][1](node, size)
    seconds = round(time.monotonic() - began, 2)
    say(f"{name}, {size} bytes: {answer} after {seconds} s")
    assert node.processes[1].poll() is None, node.tail(1)
    return seconds


# scenario(short, busy)
def try_largest() -> dict[str, float]:
    with limited_node() as node:
        slowest = max(send(node, name, size) for name, (size, _) in INPUTS.items())
        deep = b"[" * 30_000 + b"]" * 30_000
        assert [node.rest("/apps/absent/", body) for body in (b"[]", deep)] == [404, 400]
    # Each of the smaller ones fits alone.
    together = 4 * [("file: one word", 64 * MIB), ("REST: maps", 700_000), ("OVSDB: maps", 700_000)]
    with limited_node() as node, ThreadPoolExecutor(len(together)) as clients:
        list(clients.map(lambda sent: send(node, *sent), together))
    return {"slowest_s": slowest}


# scenario(long, alone)
def try_growing() -> dict[str, float]:
    slowest = {}
    for name, (size, _) in INPUTS.items():
        with limited_node() as node:
            slowest[name] = max(send(node, name, int(size / 1.5**step)) for step in range(10))
    return slowest


if __name__ == "__main__":
    sandbox.enter()
    sandbox.call(globals())
