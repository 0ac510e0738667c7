# Generated from controller/proto/admin.proto by python/generate.sh. Do not edit.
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
    """running, done, partly (some switches are still the node's) or cancelled."""
    occasion: str
    """maintenance (an operator asked), or leaving (its process was asked to end)."""
    planned: int
    """Switches that it served at the beginning."""
    moved: int
    """Switches that have moved."""
    left: int
    """Switches that it still serves."""
    failed: int
    """Moves that were aborted, repetitions included."""
    failures: list[FailedMove]
    """The last of them, oldest first."""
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
    """up, cordoned, draining, left (stopped cleanly), down, unknown for a member that never registered. A node
    without a majority says what it sees: unreachable, empty (runs without its data), or waiting (runs, and cannot
    register).
    """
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
    """Whether it is given no switch until an operator says otherwise, in whatever state."""
    drain: Optional[Drain]
    """The drain that runs."""
    version: str
    """Its release, like 0.6.0; empty if the answering node does not know it."""
    supports: int
    """The highest cluster level that this release supports; 0 if that is not known."""
    awaited: int = 0
    """Switches that it had before its restart, and that are expected to connect to it again."""
    name: str = ""
    """Its lasting name; empty if it has only a number."""
    voter: Optional[bool] = None
    """Whether it votes."""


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
    """Its drain is the running one, or the last."""
    cordon: Optional[Cordon]
    """Who cordoned it."""


class PlannedMove(Answer):
    """Where a drain moves a switch."""

    dpid: str
    to: int
    name: Optional[str]
    """Name of the switch's bridge in Mininet, like s16, if its datapath id was counted."""


class DrainPlan(Answer):
    """What a drain does."""

    answered_by: int
    applied: int
    drain: Optional[int]
    """Number of the drain; none in a dry run."""
    moves: list[PlannedMove]
    """Where each switch goes, as it was planned at the beginning."""
    moving: list[str]
    """Switches that a migration moves already."""
