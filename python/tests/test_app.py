"""Applications under the test kit: the examples, and handlers as transactions."""

from __future__ import annotations

from pathlib import Path
from socket import inet_aton

import pytest
from dpkt.ethernet import Ethernet
from dpkt.ip import IP
from dpkt.tcp import TCP
from dpkt.udp import UDP

from baton.app import LimitError
from baton.app import app_pb2 as pb
from baton.app.main import load
from baton.app.runner import Runner
from baton.app.testing import CommandError, Network

EXAMPLES = Path(__file__).parents[2] / "apps" / "examples"
SCRIPT = """
from baton.app import App
app = App(version=VERSION, oldest=OLDEST)

@app.on_upgrade
def upgrade(switch, version):
    switch.state["from"] = version

@app.on_change
def change(switch):
    switch.state["seen"] = switch.cluster.get("owner")

@app.on_packet
def run(switch, packet):
    switch.state["count"] = switch.state.get("count", 0) + 1
    switch.flow("actions=drop")
    exec(packet.data)
"""


def frame(src: int, dst: int, segment: TCP | UDP | None = None) -> bytes:
    protocol = 17 if isinstance(segment, UDP) else 6
    ip = IP(src=inet_aton(f"10.0.0.{src}"), dst=inet_aton(f"10.0.0.{dst}"), p=protocol, data=segment or b"")
    return bytes(Ethernet(src=bytes([2, 0, 0, 0, 0, src]), dst=bytes([2, 0, 0, 0, 0, dst]), data=ip))


def script(folder: Path, version: int = 0, oldest: int = 0) -> Path:
    file = folder / f"script{version}.py"
    file.write_text(SCRIPT.replace("VERSION", str(version)).replace("OLDEST", str(oldest)))
    return file


def test_the_learning_switch_knows_its_hosts_after_a_kill() -> None:
    network = Network(EXAMPLES / "learn.py")
    assert network.packet(1, frame(1, 2)).sent == [("flood", frame(1, 2))]
    network.kill_owner()
    assert network.packet(2, frame(2, 1)).sent == [("output:1", frame(2, 1))]
    assert network.packet(3, frame(1, 2)).flows[0] == "delete dl_dst=02:00:00:00:00:01"


def test_knocks_count_in_order_and_across_a_move() -> None:
    network = Network(EXAMPLES / "knock.py")

    def opens(*ports: int) -> bool:
        for port in ports:
            network.packet(1, frame(1, 2, UDP(dport=port)))
            network.move_switch()
        return network.packet(1, frame(1, 2, TCP(dport=22))).passes

    assert [opens(), opens(7001, 7003, 7002), opens(7001, 7001, 7002, 7003)] == [False, False, True]
    assert not network.packet(1, frame(3, 2, TCP(dport=22))).passes
    network.wait(3_600)
    assert not opens()
    assert network.packet(1, b"short").passes


def test_a_scan_is_blocked_at_the_limit_of_the_file() -> None:
    network = Network(EXAMPLES / "scans.py")
    network.set("config", {"limit": 3})

    def tries(*ports: int) -> list[bool]:
        return [network.packet(1, frame(1, 2, TCP(dport=port))).passes for port in ports]

    assert tries(1, 1, 1, 2) == [True] * 4
    network.wait(10)
    assert tries(3, 4, 5) == [True, True, False]
    assert network.flows[-1] == "priority=200,hard_timeout=60,ip,nw_src=10.0.0.1,actions=drop"


@pytest.mark.parametrize(
    ("code", "error"),
    [
        (b"del switch.state['count']; 1 / 0", ZeroDivisionError),
        (b"switch.state.popitem = None; switch.state.clear(); 1 / len(switch.state)", ZeroDivisionError),
        (b"switch.state['big'] = 'x' * 300_000", LimitError),
        (b"switch.state[''] = 1", LimitError),
        (b"switch.state[7] = 1", TypeError),
        (b"switch.state['odd'] = object()", TypeError),
    ],
)
def test_an_exception_leaves_neither_commands_nor_state(tmp_path: Path, code: bytes, error: type[Exception]) -> None:
    network = Network(script(tmp_path))
    network.packet(1, b"")
    with pytest.raises(error):
        network.packet(1, code)
    network.packet(1, b"")
    assert (network.state, len(network.flows)) == ({"count": 2}, 2)


def test_a_new_version_converts_what_it_reads_and_refuses_the_rest(tmp_path: Path) -> None:
    network = Network(script(tmp_path))
    network.packet(1, b"switch.compare_and_set('owner', 'me')")
    with pytest.raises(RuntimeError, match="version 0"):
        network.move_switch(script(tmp_path, version=2, oldest=1))
    network.move_switch(script(tmp_path, version=1))
    network.move_switch()
    assert network.state == {"count": 1, "seen": "me", "from": 0}


@pytest.mark.parametrize("code", [b"switch.flow('actions=fly')", b"switch.every(0.001, 'x')", b"switch.ask('weather')"])
def test_the_kit_refuses_what_a_node_refuses(tmp_path: Path, code: bytes) -> None:
    network = Network(script(tmp_path))
    with pytest.raises(CommandError):
        network.packet(1, code)
    network.packet(1, b"switch.state.setdefault('t', {})[3] = (1, 2)")
    network.packet(1, b"switch.state['t'][4] = {5}")
    assert network.state == {"count": 2, "t": {3: (1, 2), 4: {5}}}


def test_a_kill_also_ends_what_a_second_file_keeps(tmp_path: Path) -> None:
    (tmp_path / "second.py").write_text("seen = []")
    network = Network(script(tmp_path))
    for _ in range(2):
        network.packet(1, b"import second; second.seen.append(1); switch.state['seen'] = second.seen")
        network.kill_owner()
    assert network.state["seen"] == [1]


def test_a_state_in_pieces_is_whole_at_the_first_event(tmp_path: Path) -> None:
    runner = Runner(load(script(tmp_path, version=2)), str, print)
    first = pb.Update(changes=[pb.Change(key="a", value=b"1"), pb.Change(key="b", value=b"2")])
    last = pb.Update(changes=[pb.Change(key="a")], version=1, ports=[pb.Port(number=7)])
    check = b"assert dict(switch.state) == {'b': 2, 'from': 1} and list(switch.ports) == [7]"
    inputs = [
        pb.Input(load=pb.Load()),
        pb.Input(number=1, update=first),
        pb.Input(update=last),
        pb.Input(number=2, gained=pb.Empty()),
        pb.Input(number=3, packet=pb.Packet(data=check)),
    ]
    replies = [reply for answer in runner.answer(pb.ToApp(inputs=inputs)) for reply in answer.replies]
    assert [(it.number, it.error) for it in replies] == [(1, ""), (2, ""), (3, "")]
