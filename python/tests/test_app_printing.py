"""What users see of packets, switches and state: in print, and in a type checker."""

from __future__ import annotations

from typing import TYPE_CHECKING

from dpkt.tcp import TCP
from test_app import frame, script
from typing_extensions import assert_type

from baton.app import Packet
from baton.app.testing import Network

if TYPE_CHECKING:
    from pathlib import Path

    import pytest


class Segment(TCP):  # type: ignore[misc]
    """A header that mypy knows. dpkt declares no types, so its own classes count as `Any`."""


def test_find_has_the_type_of_its_argument_and_finds_only_whole_headers() -> None:
    assert assert_type(Packet(1, bytes(12) + bytes.fromhex("884700001140")).find(Segment), "Segment | None") is None
    for fragment, has_tcp in (("3c000001", True), ("3c000009", False), ("32000001", False)):
        ipv6 = f"86dd 6000000000242c40 {'00' * 32} {fragment}00000007 0600010400000000"
        assert (Packet(1, bytes(12) + bytes.fromhex(ipv6) + bytes(TCP())).find(TCP) is not None) == has_tcp


def test_a_packet_shows_its_headers() -> None:
    assert str(Packet(3, frame(1, 2, TCP(sport=5, dport=80)))) == (
        "<Packet in_port=3 dl_src=02:00:00:00:00:01 dl_dst=02:00:00:00:00:02 "
        "tcp nw_src=10.0.0.1 nw_dst=10.0.0.2 tp_src=5 tp_dst=80 bytes=54>"
    )


def test_a_malformed_packet_prints_too() -> None:
    for kind in ("0800", "0806", "86dd", "8100", "884700000100", "0004"):
        data = bytes(12) + bytes.fromhex(kind) + bytes(60)
        for length in range(len(data)):
            assert repr(Packet(1, data[:length])).endswith(f" bytes={length}>")


def test_a_switch_and_its_state_show_their_contents(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    network = Network(script(tmp_path))
    network.set("owner", [1])
    network.packet(1, b"switch.state['seen'].append(2); print(switch, switch.at(2), switch.state, switch.cluster)")
    assert capsys.readouterr().out == (
        "<Switch s1 ports=[1, 2, 3, 4] state_keys=2> <Commands for s2> "
        "State({'count': 1, 'seen': [1, 2]}) ClusterState({'owner': [1]})\n"
    )
