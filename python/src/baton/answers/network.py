"""Hosts, links, paths, and what happens to a packet."""

from typing import Optional

from msgspec import field

from .answer import Answer


class Host(Answer):
    """A host, and the port that it is behind."""

    mac: str
    vlan: int
    """0 for untagged frames."""
    addresses: list[str]
    """IPv4 and IPv6 addresses that it uses."""
    dpid: str
    port: int
    since_s: int
    """When it appeared at this port, in seconds since 1970."""
    heard_s: int
    """When it last sent something, in seconds since 1970, to within a minute or so."""
    moves: int
    """How often it has moved."""


class Link(Answer):
    """One direction of a link between two switches."""

    from_: str = field(name="from")
    from_port: int
    to: str
    to_port: int
    bridged: bool
    """Whether bridges that Baton does not control are in between."""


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
    """The flow as `ovs-ofctl` writes it; empty if none matches."""
    whose: str
    """declared, baton, or foreign (of another program)."""
    name: str
    """Name of a declared flow."""
    actor: str
    """Who declared it."""
    stage: str = ""
    """Stage of a flow of Baton's pipeline."""
    rule: str = ""
    """Number and text of the access rule that the flow belongs to."""


class Departure(Answer):
    """A copy of a packet that leaves a switch."""

    port: int
    tag: Optional[int]
    """VLAN id in its tag, if it has one."""


class Visit(Answer):
    """What one switch does with a packet."""

    dpid: str
    in_port: int
    decisions: list[Decision]
    outcome: list[str]
    """What happens to the packet, in words."""
    notes: list[str]
    """What only the switch knows, such as the bucket that a group chooses."""
    departures: list[Departure] = field(default_factory=list)


class Explanation(Answer):
    """What happens to a packet, and which flows decide."""

    answered_by: int
    packet: str
    """The packet with the headers that were filled in."""
    visits: list[Visit]
    """Each switch that the packet comes to, in order."""
    verdict: str = ""
    """Whether the packet and its reply arrive; empty unless its hosts are known."""


class HostChange(Answer):
    """Hosts that have come, moved or gone."""

    is_present: bool
    """Whether these are all hosts."""
    hosts: list[Host]
    gone: list[Host]
