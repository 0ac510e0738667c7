"""Nodes and their drains."""

from typing import Optional

from .answer import Answer


class FailedMove(Answer):
    """A switch that a drain could not move."""

    dpid: str
    why: str


class Drain(Answer):
    """The move of all switches of a node to other nodes."""

    id: int
    state: str
    """running, done, partly (the node still has some switches) or cancelled."""
    occasion: str
    """maintenance (an operator asked), or leaving (the process was asked to end)."""
    planned: int
    """Switches that the node served at the beginning."""
    moved: int
    """Switches that have another owner since."""
    left: int
    """Switches that the node still serves."""
    failed: int
    """Aborted moves, repetitions included."""
    failures: list[FailedMove]
    """The last aborted moves, oldest first."""
    parallel: int
    """Switches that move at the same time."""
    deadline_ms: int
    actor: str
    reason: str
    started_at_ms: int


class Node(Answer):
    """A controller node."""

    id: int
    state: str
    """up, cordoned, draining, left (stopped in order), down, unknown (never registered), or unreachable."""
    raft: str
    """leader, follower, learner (still catching up), or none for a node that is no member."""
    owned: int
    """Switches that it owns."""
    connected: int
    """Switches that it has a session with."""
    boot: int
    """Number of this run of its process."""
    openflow: str
    """Address for switches."""
    peer: str
    """Address for other nodes."""
    admin: str
    """Address for people and programs."""
    http: str
    """Address for metrics and health checks."""
    cordoned: bool
    """Whether it receives no more switches."""
    drain: Optional[Drain]
    version: str
    """Release that it runs, or empty if the answering node does not know."""
    supports: int
    """Highest cluster level that this release supports, or 0 if the answering node does not know."""
    awaited: int = 0
    """Switches that it had before its restart, and that are expected to connect to it again."""
    name: str = ""
    """Its lasting name, or empty if it has only a number."""
    voter: Optional[bool] = None
    """Whether it votes; None from releases before 0.4, where every follower does."""


class Cordon(Answer):
    """Who has cordoned a node, and why."""

    actor: str
    reason: str
    at_ms: int


class NodeDetails(Answer):
    """A node, its running or last drain, and its cordon."""

    answered_by: int
    applied: int
    node: Node
    cordon: Optional[Cordon]


class PlannedMove(Answer):
    """Where a drain moves a switch."""

    dpid: str
    to: int
    name: Optional[str]
    """Name of the switch, like s16."""


class DrainPlan(Answer):
    """What a drain does."""

    answered_by: int
    applied: int
    drain: Optional[int]
    """Number of the drain; none in a dry run."""
    moves: list[PlannedMove]
    moving: list[str]
    """Datapath ids of switches that a migration already moves."""
