"""The state of the cluster, and what changes in it."""

from typing import Optional

import msgspec

from .answer import Answer
from .declared import DeclaredChange
from .migrations import Migration
from .network import HostChange, Link
from .nodes import Node
from .switches import Guest, Load, Switch


class Alarm(Answer):
    """Something that is wrong."""

    node: int
    """Node that reports it."""
    kind: str
    """loop, port-blocked, no-log, certificate-ends, …"""
    subject: str
    """What it is about, like: port 2 of switch 0000000000000003."""
    text: str
    at_ms: int
    """Since when; 0 if only the answering node knows of it."""


class QuietHours(Answer):
    """A time of the day at which the balancer moves nothing, in minutes from midnight UTC."""

    from_minute: int
    to_minute: int


class Balancer(Answer):
    """The balancer, while it is on."""

    moves: int
    """Moves in one round, at most."""
    actor: str
    reason: str
    at_ms: int
    threshold_percent: int
    cooldown_ms: int
    quiet: list[QuietHours]


class NodeDelays(Answer):
    """What one node has measured."""

    node: int
    round_trip_us: int
    """To the leader; 0 at the leader."""
    sync_us: int
    leases_lapsed: int
    pending_sync_us: int = 0
    lag: int | None = None


class Timing(Answer):
    """The timing in force. Unless it is fixed, it follows the round trips."""

    lease_ms: int
    detect_ms: int
    election_min_ms: int
    election_max_ms: int
    leases_fixed: bool
    elections_fixed: bool
    commit_ms: int
    """How long a write may take with the longest round trip and the slowest disk."""
    nodes: list[NodeDelays]


class Remedy(Answer):
    """Something that needs attention, and the next step."""

    what: str
    next: str


class Condition(Answer):
    """A problem, an alarm or a warning."""

    kind: str
    severity: str
    """unhealthy, degraded, or warning for one that leaves the cluster healthy."""
    what: str
    next: str


class Tolerance(Answer):
    """How many voters can fail at the same time: now, and while all members work."""

    failures: int
    intended: int


class Bridge(Answer):
    """A switch of the cluster, as its OVSDB manager sees it."""

    dpid: str
    name: str
    host: str
    """The address that its OVSDB connection comes from."""
    findings: list[Remedy]
    """Its settings that void a guarantee."""


class NodeDemand(Answer):
    """What the switches of a node ask of it now."""

    node: int
    demand: float
    """Share of the node; above 1, the backlog grows."""
    backlog: int
    """Packet-ins that wait for an answer."""
    wait_ms: int
    """How long the oldest of them has waited."""
    dpid: str
    """Its switch; empty if nothing waits."""
    nodes_needed: float


class Status(Answer):
    """The cluster on one screen."""

    answered_by: int
    applied: int
    """Last entry of the log that the answering node has applied."""
    verdict: str
    """healthy, degraded (works, but something has failed) or unhealthy."""
    problems: list[str]
    quorum: bool
    """Whether the answering node has contact with a majority."""
    leader: Optional[int]
    term: int
    committed: int
    nodes: list[Node]
    switches: int
    """Number of switches that have ever connected."""
    orphans: list[str]
    """Connected switches without an owner."""
    unreachable: list[str]
    """Switches that no live node is connected to."""
    migrations: list[Migration]
    """Running migrations."""
    digest: str
    """Digest of the state, if asked for: equal at all nodes that have applied the same entry."""
    level: int
    """Cluster level that all members support."""
    alarms: list[Alarm]
    at_ms: int
    disk_free_bytes: Optional[int]
    notes: list[str]
    """Settings that somebody may have forgotten; nothing is wrong."""
    balancer: Optional[Balancer] = None
    """Nothing while the cluster does not balance itself."""
    guests: list[Guest] = msgspec.field(default_factory=list)
    """The guests of the nodes that answer."""
    timing: Optional[Timing] = None
    """Nothing from releases before 0.3."""
    remedies: list[Remedy] = msgspec.field(default_factory=list)
    """What to do about some of the problems, and about each lack of redundancy."""
    serves_apply: bool = False
    """Whether the answering node can apply files; false from releases before 0.4."""
    bridges: list[Bridge] = msgspec.field(default_factory=list)
    """The bridges that the answering node manages, if asked for."""
    demands: list[NodeDemand] = msgspec.field(default_factory=list)
    """The nodes that are busy."""
    nodes_needed: int = 0
    """How many nodes the load needs; 0 from releases before 0.4."""
    commit_failures: list[str] = msgspec.field(default_factory=list)
    """What went wrong with a trial commit, if one was asked for."""
    tolerance: Optional[Tolerance] = None
    """Nothing from releases before 0.5."""
    conditions: list[Condition] = msgspec.field(default_factory=list)
    """All that needs attention, the worst first."""


class LinkCount(Answer):
    """Number of links between switches, each direction counted."""

    cables: int
    paths: int
    """Links with bridges in between that Baton does not control."""


class Event(Answer):
    """What one entry of the log has changed: each object as it is now."""

    revision: int
    """Number of the entry."""
    at_ms: int
    is_present: bool
    """Whether this is the whole state, and not a change."""
    nodes: list[Node]
    """Without fields that differ between answering nodes, such as `raft` and `version`."""
    switches: list[Switch]
    migrations: list[Migration]
    gone_nodes: list[int]
    gone_switches: list[str]
    raised: list[Alarm]
    cleared: list[Alarm]
    links: Optional[LinkCount]
    """New number of links, if it has changed."""
    new_links: list[Link] = msgspec.field(default_factory=list)
    gone_links: list[Link] = msgspec.field(default_factory=list)
    declared: list[DeclaredChange] = msgspec.field(default_factory=list)
    """Changes of declared objects, if they were asked for."""
    hosts: Optional[HostChange] = None
    """Changes of hosts, if they were asked for."""
    loads: list[Load] = msgspec.field(default_factory=list)
    """The load of every switch, once a second, if it was asked for."""
