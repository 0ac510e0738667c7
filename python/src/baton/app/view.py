"""What an application sees of packets, ports, links and hosts."""

from __future__ import annotations

from functools import cached_property
from typing import Any, NamedTuple

import dpkt


class Packet:
    """A packet that a switch has sent to its controller."""

    def __init__(self, in_port: int, data: bytes) -> None:
        """Takes the port by which it came in, and its bytes from the Ethernet header on."""
        self.in_port = in_port
        self.data = data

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

    def find(self, protocol: type[dpkt.Packet]) -> Any:  # noqa: ANN401 - dpkt has no types
        """Returns the header of a protocol such as `dpkt.tcp.TCP`, or None if the packet has no whole one."""
        try:
            layer = self.ethernet
        except dpkt.UnpackError:
            return None
        while isinstance(layer, dpkt.Packet):
            if isinstance(layer, protocol):
                return layer
            layer = layer.data
        return None


class Port(NamedTuple):
    """A port of a switch. One that is deleted is not up."""

    number: int
    name: str
    is_up: bool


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
