# Generated from controller/proto/admin.proto by python/generate.sh. Do not edit.
"""Hosts, links, paths, and what happens to a packet."""

from typing import Optional

import msgspec

from .answer import Answer


class Host(Answer):
    """A host, and the port that it is behind."""

    mac: str
    """Ethernet address."""
    vlan: int
    """0 for untagged frames."""
    addresses: list[str]
    """IPv4 and IPv6 addresses that it claims."""
    dpid: str
    """The switch and port that it is behind."""
    port: int
    since_s: int
    """When it appeared there and when it was last seen, in seconds since 1970; the latter to within about a minute."""
    heard_s: int
    """When it last sent something, in seconds since 1970, to within a minute or so."""
    moves: int
    """How often it has moved."""


class Link(Answer):
    """A link between two ports, as a discovery frame has crossed it; most are crossed both ways, and listed twice."""

    from_: str = msgspec.field(name="from")
    from_port: int
    to: str
    to_port: int
    bridged: bool
    """Whether it crosses unmanaged bridges."""


class Transit(Answer):
    """One switch on a path."""

    dpid: str
    in_port: int
    out_port: int


class Path(Answer):
    """A path that frames between two hosts may take."""

    transits: list[Transit]


class Decision(Answer):
    """The flow that decides about a packet in one table."""

    table: int
    flow: str
    """The matching flow; empty if there is none."""
    whose: str
    """As in Counted, or application."""
    name: str
    """Of a declared flow, its name and who declared it. Of an application's flow, the application's name."""
    actor: str
    """Who declared it."""
    stage: str = ""
    """Of a flow of Baton's pipeline, its stage, like rules or flood."""
    rule: str = ""
    """Of a flow of an access rule, the rule's number and text."""


class Departure(Answer):
    """A copy of a packet that leaves a switch."""

    port: int
    tag: Optional[int]
    """The VLAN id in its tag, if it has one."""


class Visit(Answer):
    """What one switch does with a packet."""

    dpid: str
    in_port: int
    decisions: list[Decision]
    outcome: list[str]
    """The result in words: dropped, sent by a port, delivered, or passed to Baton."""
    notes: list[str]
    """What the switch alone knows, such as the bucket that a group takes."""
    departures: list[Departure] = msgspec.field(default_factory=list)
    """Each copy that leaves the switch."""


class Explanation(Answer):
    """What happens to a packet, and which flows decide."""

    answered_by: int
    packet: str
    """The packet as it was followed."""
    visits: list[Visit]
    """Each switch that it comes to, in order."""
    verdict: str = ""
    """What the check of expectations says of the packet and its reply; empty unless its hosts are known."""


class HostChange(Answer):
    """Hosts that have come, moved or gone."""

    is_present: bool
    """Whether these are all hosts."""
    hosts: list[Host]
    gone: list[Host]
