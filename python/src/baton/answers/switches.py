"""Switches, their sessions and their counters."""

from typing import Optional

from msgspec import field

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
    """Migration that moves it now."""
    equals: list[int]
    """Nodes that have the role EQUAL."""
    tenant: str
    """Tenant that it belongs to, or empty."""
    pinned: Optional[str]
    """Name that its certificate must have."""
    name: Optional[str]
    """Name like s16, unless the datapath id is made from a MAC address."""
    next_standbys: list[int] = field(default_factory=list)
    """Nodes that become standbys once they are in step."""
    forwarding: str = ""
    """switched if it forwards by itself, otherwise reactive; empty from older releases."""
    bridge: Optional[str] = None
    """Name of its bridge in Open vSwitch, as Mininet calls it."""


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


class Session(Answer):
    """The connection of a node with a switch."""

    peer: str
    """Address of the switch, as the node sees it."""
    version: str
    """OpenFlow version, like 1.3."""
    role: str
    """Role that the switch last reported: master, slave, equal, or nochange before the first report."""
    generation_id: Optional[int]
    """Generation id that the switch last reported."""
    gate: str
    """What happens to packet-ins: process, buffer, shadow or discard."""
    connected_for_ms: int
    packet_ins: int
    fenced: int
    """Messages that the fence held back."""
    ports: int
    shed: int
    """Packet-ins beyond the limit of the switch, which nobody answers."""
    ceiling: Optional[int]
    """Packet-ins a second that are answered at most; absent without a limit."""
    lacks: list[str]
    """Guarantees that the switch has not given: roles, generation-ids or role-status."""
    guest: Optional[Guest] = None
    """How the node's guest serves this switch."""
    delivery: str = ""
    """The delivery that this session can give."""
    limitation: str = ""
    """Why that is less than the settings ask for."""
    is_in_step: bool = False
    """Whether the node knows which packet-ins are answered."""
    replayed: int = 0
    gaps: int = 0


class Seat(Answer):
    """A node's place at a switch."""

    node: int
    session: Optional[Session]
    error: Optional[str]
    """Why the node did not report its session."""


class Lack(Answer):
    """A guarantee that a switch does not give."""

    guarantee: str
    """roles, generation-ids or role-status."""
    consequence: str


class Delivery(Answer):
    """What a crash of a switch's owner would cost now."""

    wanted: str
    """What the settings ask for: best-effort, at-least-once or exactly-once."""
    in_force: str
    why: str
    """Why less is in force."""
    replayed: int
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
    switches: list[SwitchSettings]
    standbys: str = "all"
    """Most standbys of a switch: 1, 2 or all."""


class SwitchDetails(Answer):
    """A switch, and the session of every connected node with it."""

    answered_by: int
    applied: int
    switch: Switch
    seats: list[Seat]
    lacks: list[Lack]
    delivery: Optional[Delivery] = None


class Change(Answer):
    """A change of a switch's owner."""

    token: int
    """First token of the new owner."""
    from_: Optional[int] = field(name="from")
    to: int
    cause: str
    """assigned, migrated, rolled-back, owner-died, owner-left or channel-lost."""
    migration: Optional[int]
    actor: str
    reason: str
    at_ms: int


class Counted(Answer):
    """A flow, port, table, group, meter or queue of a switch, with its counters."""

    what: str
    """A flow as `ovs-ofctl` writes it, or a number."""
    whose: str
    """Of a flow: declared, baton, application, or foreign (of another program)."""
    counters: dict[str, int]
    """By name, like packets or rx_dropped; what the switch does not count is absent."""
    name: str
    """Of a flow: its table, priority and match."""
    cookie: str
    """Of a flow, in hexadecimal."""
    application: str
    """Of an application's flow: the name of the application."""
    entry: str = ""
    """Of a service's flow: the name of its entry, like services/addresses/web."""


class RoundTrip(Answer):
    """The shortest round trip between a switch and a node."""

    node: int
    ms: int


class Load(Answer):
    """Packet-ins that a switch has sent to its owner in the present session."""

    node: int
    dpid: str
    packet_ins: int
    shed: int
    """Packet-ins beyond the limit of the switch, which nobody answers."""
    packet_ins_per_s: float
    """Smoothed over about 5 seconds, as are the following."""
    shed_per_s: float
    messages_per_s: float
    processor: float
    """Share of one processor that its packet-ins take, at the node and at its guest."""
    guest_ms: int = 0
    """Time that the guest has spent on its packet-ins."""
    backlog: int = 0
    """Packet-ins that wait for an answer now."""
    wait_ms: int = 0
    """How long the oldest of them has waited."""
    offered_per_s: float = 0.0
    """Packet-ins that have arrived in about the last second, and were not shed."""
    service_us: float = 0.0
    """Time that each takes the node."""
    demand: float = 0.0
    """Their product: the share of the node that the switch asks for."""
    round_trips: list[RoundTrip] = field(default_factory=list)
    """Those that take a millisecond or more."""
