"""What an application sees of packets, ports, links and hosts."""

from __future__ import annotations

from functools import cached_property
from typing import NamedTuple, TypeVar

import dpkt

from . import app_pb2 as pb
from .summary import headers_of

Header = TypeVar("Header", bound=dpkt.Packet)

_NO_ORIGIN = pb.Packet()
# dpkt 1.9.8 reads a fragment's offset from the last extension header, and raises if that is of another kind.
dpkt.ip6.IP6ExtensionHeader.frag_off = 0


class Packet:
    """A packet that a switch has sent to its controller."""

    def __init__(self, in_port: int, data: bytes, origin: pb.Packet = _NO_ORIGIN) -> None:
        """Takes the port by which it came in, and its bytes from the Ethernet header on."""
        self.in_port = in_port
        self.data = data
        self._origin = origin

    def __repr__(self) -> str:
        """Shows its port, its main fields and its length."""
        words = [f"vlan={self.vlan}"] if self.vlan else []
        words += [f"dl_src={self.src}", f"dl_dst={self.dst}", *headers_of(self.data)]
        return f"<Packet in_port={self.in_port} {' '.join(words)} bytes={len(self.data)}>"

    @property
    def vlan(self) -> int:
        """Its VLAN, by its tag or by the settings of its port; 0 for none."""
        return self._origin.vlan

    @property
    def table(self) -> int:
        """The table of the flow that has sent it."""
        return self._origin.table

    @property
    def cookie(self) -> int:
        """The cookie of that flow."""
        return self._origin.cookie

    @property
    def metadata(self) -> int:
        """What flows have written into its field `metadata`."""
        return self._origin.metadata

    @property
    def dst(self) -> str:
        """Its receiver, like `02:00:00:00:00:01`."""
        return self.data[:6].hex(":")

    @property
    def src(self) -> str:
        """Its sender."""
        return self.data[6:12].hex(":")

    @cached_property
    def ethernet(self) -> dpkt.ethernet.Ethernet:
        """The packet as dpkt reads it."""
        return dpkt.ethernet.Ethernet(self.data)

    def find(self, protocol: type[Header]) -> Header | None:
        """Returns the header of a protocol such as `dpkt.tcp.TCP`, or None if the packet has no whole one."""
        try:
            layer = self.ethernet
        except Exception:  # dpkt also raises errors such as IndexError for a malformed frame.
            return None
        while isinstance(layer, dpkt.Packet):
            if isinstance(layer, protocol):
                return layer
            is_later_fragment = any(it.frag_off for it in getattr(layer, "all_extension_headers", ()))
            layer = None if is_later_fragment else layer.data
        return None


class _Port(NamedTuple):
    number: int
    name: str
    is_up: bool


class Port(_Port):
    """A port of a switch. One that is deleted is not up. It unpacks into `number`, `name` and `is_up`."""

    speed_kbps = 0
    mac = ""

    def __new__(cls, number: int, name: str, is_up: bool, speed_kbps: int = 0, mac: str = "") -> Port:
        """Takes what the node has sent."""
        port = super().__new__(cls, number, name, is_up)
        port.speed_kbps, port.mac = speed_kbps, mac
        return port


class RemovedFlow(str):
    """The match of a flow that is gone, with its counters and its age.

    Attributes:
        reason: `idle`, `hard`, `delete`, `group_delete`, `meter_delete` or `eviction`.
    """

    reason: str
    table: int
    priority: int
    packets: int
    bytes: int
    seconds: float

    def __new__(cls, match: str, removal: pb.Removal | None = None) -> RemovedFlow:
        """Takes what the node has sent."""
        flow, it = super().__new__(cls, match), removal or pb.Removal()
        flow.reason, flow.table, flow.priority = it.reason, it.table, it.priority
        flow.packets, flow.bytes, flow.seconds = it.packets, it.bytes, it.seconds
        return flow

    @property
    def fields(self) -> dict[str, str]:
        """The match by its parts, like `{"tcp": "", "tp_dst": "80"}`."""
        return {name: value for name, _, value in (it.partition("=") for it in self.split(",") if it)}


class Link(NamedTuple):
    """One direction of a cable between two switches."""

    from_dpid: int
    from_port: int
    to_dpid: int
    to_port: int


class Host(NamedTuple):
    """A host that Baton's forwarding has seen."""

    mac: str
    vlan: int
    dpid: int
    port: int
    addresses: tuple[str, ...]
