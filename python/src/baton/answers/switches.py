# Generated from controller/proto/admin.proto by python/generate.sh. Do not edit.
"""Switches, their sessions and their counters."""

from typing import Optional

import msgspec

from .answer import Answer


class Switch(Answer):
    """A switch and its owner."""

    dpid: str
    """Datapath id: 16 hexadecimal digits."""
    owner: Optional[int]
    token: int
    """Fencing token: the generation id of role requests."""
    standbys: list[int]
    """Nodes that keep copies of its packet-ins and state, and would take over."""
    connected: list[int]
    """Nodes that have a session with it."""
    migration: Optional[int]
    """Migration that is moving it."""
    equals: list[int]
    """Nodes that are to be EQUAL there: hot peers, and an owner in a group without a master."""
    tenant: str
    """Its tenant; empty for none."""
    pinned: Optional[str]
    """Name that its certificate must have."""
    name: Optional[str]
    """Name of its bridge in Mininet, like s16, if its datapath id was counted."""
    next_standbys: list[int] = msgspec.field(default_factory=list)
    """Nodes that become standbys once they are in step."""
    forwarding: str = ""
    """switched if it forwards and floods by itself, otherwise reactive."""
    bridge: Optional[str] = None
    """The name that the switch gives its bridge; only in lists, and if the answering node has a session with it."""


class Guest(Answer):
    """Another controller that answers packet-ins for a node."""

    node: int
    address: str
    """Where it listens, IP:PORT."""
    state: str
    """The worst of connected, starting, behind and down; idle while the node has no switch."""
    why: str
    """Why it is behind or down."""
    switches: int
    """Switches that the node has a session with."""
    connected: int
    """Those that the guest keeps up with. The node is given only these."""
    behind_ms: int
    """Longest time for which it has left an echo request unanswered."""
    suppressed: int
    """Writes that were kept from the switch, since the sessions began."""
    replayed: int
    """Writes that take-overs have sent: new configurations, and what a failed guest had missed."""
    forwarded: int
    """Late writes that went through the new owner."""
    dropped: int
    """Packet-ins that it was too far behind to get."""
    disagreements: int = 0
    """Flows, groups and meters in which it differs from the switch, and so from other guests."""
    disagreement: str = ""
    """One of them, in words."""
    decides: Optional[bool] = None
    """Whether it decides for all switches. Absent if each guest decides for those of its own node."""
    backlog: int = 0
    """Packet-ins that wait for it while it decides for all switches, and an estimate of their time."""
    backlog_ms: int = 0


class Session(Answer):
    """The connection of a node with a switch."""

    peer: str
    """Address of the switch, as the node sees it."""
    version: str
    """OpenFlow version, like 1.3."""
    role: str
    """Role that the switch last reported: master, slave, equal, or nochange before any report."""
    generation_id: Optional[int]
    """Generation id that the switch last reported, if any."""
    gate: str
    """How packet-ins are handled: process, buffer, shadow or discard."""
    connected_for_ms: int
    packet_ins: int
    fenced: int
    """Messages that the fence held back."""
    ports: int
    shed: int
    """Packet-ins that were shed above the switch's limit."""
    ceiling: Optional[int]
    """The current limit in packet-ins a second, if any."""
    lacks: list[str]
    """Guarantees that the switch has not given on this session: roles, generation-ids, role-status."""
    guest: Optional[Guest] = None
    """How the node's guest serves this switch; absent without a guest."""
    delivery: str = ""
    """The delivery that this session can give, and why that is less than the settings ask for."""
    limitation: str = ""
    """Why that is less than the settings ask for."""
    is_in_step: bool = False
    """Whether the node knows which packet-ins are answered."""
    replayed: int = 0
    """Packet-ins that the node replayed when it took the switch over."""
    gaps: int = 0
    """Times that a crash could lose or repeat packet-ins in spite of the settings."""
    waits_for: str = ""
    """What the switch's packet-ins wait for at this node; empty if they do not wait."""


class Seat(Answer):
    """A node's session with a switch."""

    node: int
    session: Optional[Session]
    error: Optional[str]
    """Why the session could not be read."""


class Lack(Answer):
    """A guarantee that a switch does not give."""

    guarantee: str
    """roles, generation-ids or role-status."""
    consequence: str
    """What follows from its absence, in words."""


class Delivery(Answer):
    """What a crash of a switch's owner would cost now."""

    wanted: str
    """What the settings ask for: best-effort, at-least-once or exactly-once."""
    in_force: str
    why: str
    """Why less is in force, in words."""
    replayed: int
    """Sums over the present sessions."""
    gaps: int


class SwitchSettings(Answer):
    """A switch with a delivery of its own."""

    dpid: str
    delivery: str


class Settings(Answer):
    """The settings of the whole cluster."""

    protocol: str
    """The protocol of drains, groups of moves and the balancer."""
    delivery: str
    """How often a packet-in is answered if its owner crashes: best-effort, at-least-once or exactly-once."""
    switches: list[SwitchSettings]
    """Switches with a delivery of their own."""
    standbys: str = "all"
    """Most standbys of a switch: 1, 2 or all."""


class SwitchDetails(Answer):
    """A switch, and the session of every connected node with it."""

    answered_by: int
    applied: int
    switch: Switch
    seats: list[Seat]
    """One of each connected node."""
    lacks: list[Lack]
    """Guarantees that the switch does not give, as far as any of these nodes has seen."""
    delivery: Optional[Delivery] = None


class Change(Answer):
    """A change of a switch's owner."""

    token: int
    """Token from which it holds."""
    from_: Optional[int] = msgspec.field(name="from")
    to: int
    cause: str
    """assigned, migrated, rolled-back, owner-died, owner-left or channel-lost."""
    migration: Optional[int]
    """The migration that caused it."""
    actor: str
    reason: str
    at_ms: int


class Counted(Answer):
    """A flow, port, table, group, meter or queue of a switch, with its counters."""

    what: str
    """A flow as ovs-ofctl writes it, without its cookie, or a number."""
    whose: str
    """Of a flow: declared, baton, application, or foreign for those of other programs, of other clusters and of
    applications that have left the chain.
    """
    counters: dict[str, int]
    """By name, like packets, bytes or rx_dropped; what a switch does not count is absent."""
    name: str
    """For a flow: its default name, made of table, priority and match."""
    cookie: str
    """Of a flow, in hexadecimal."""
    application: str
    """Of an application's flow: the application's name."""
    entry: str = ""
    """Of a flow that carries out an entry of a service: the entry's name, like services/addresses/web."""


class RoundTrip(Answer):
    """The shortest round trip between a switch and a node in their session."""

    node: int
    ms: int


class Load(Answer):
    """The load of a switch on the node that serves it, since their session began."""

    node: int
    dpid: str
    packet_ins: int
    shed: int
    """Packet-ins that were shed above the switch's limit."""
    packet_ins_per_s: float
    """The rest is smoothed over the last 5 seconds or so."""
    shed_per_s: float
    messages_per_s: float
    """OpenFlow messages in both directions."""
    processor: float
    """Share of one processor that its packet-ins take, at the node and at its guest."""
    guest_ms: int = 0
    """The time that the guest has spent on its packet-ins."""
    backlog: int = 0
    """Packet-ins that wait for an answer now."""
    wait_ms: int = 0
    """How long the oldest of them has waited."""
    offered_per_s: float = 0.0
    """Packet-ins that have arrived in the last second or so, and were not shed."""
    service_us: float = 0.0
    """The time that each takes the node."""
    demand: float = 0.0
    """Their product: the share of the node that the switch asks for."""
    round_trips: list[RoundTrip] = msgspec.field(default_factory=list)
    """The switch's round trips to nodes, if they take a millisecond or more."""
