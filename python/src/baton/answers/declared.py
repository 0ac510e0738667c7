# Generated from controller/proto/admin.proto by python/generate.sh. Do not edit.
"""Flows, groups, meters and port settings that users declare for switches."""

from typing import Optional

import msgspec

from .answer import Answer


class Declaration(Answer):
    """A wish for a switch: an object that it should have, or should have no more."""

    kind: str = "flow"
    """flow, group, meter or port."""
    name: str = ""
    """Unique for its kind and switch. The default is the table, priority and match of a flow, or the id of a group
    or a meter.
    """
    spec: Optional[str] = None
    """The object in ovs-ofctl syntax; absent to withdraw it."""
    adopts: bool = False
    """Replace another program's flow with the same match and priority, or its group or meter with the same id."""
    permanent: bool = False
    """Install a flow again whenever its timeout ends. By default it expires, and its declaration is withdrawn."""


class DeclareReply(Answer):
    """What was declared."""

    dpid: str
    revision: int
    """The number of changes to the switch's declarations."""
    names: list[str]
    """The name of each object, in the order of the request."""
    warnings: list[str] = msgspec.field(default_factory=list)
    """What the caller may not expect of these objects, a sentence each."""
    growth_bytes: int = 0
    """Bytes of the quota for declared objects that the request takes; negative if it frees some."""
    free_bytes: Optional[int] = None
    """Bytes of the quota that were free before it."""


class Declared(Answer):
    """A declared object, and whether the switch has it."""

    kind: str
    name: str
    spec: str
    actor: str
    """Who declared it last, and when."""
    at_ms: int
    revision: int
    state: str
    """pending, installed, rewritten, refused, vanished, taken, unsupported, removed, in-use, no-port, on-link,
    expired or unknown; empty if the owner was not asked or did not answer.
    """
    error: str
    """The switch's error, if it refuses the object."""
    adopts: bool = False
    """Whether it replaces another program's object in its place."""
    permanent: bool = False
    """Whether it is a flow that is installed again whenever its timeout ends."""
    expires_at_ms: Optional[int] = None
    """When the hard timeout of a flow that expires is over."""


class DeclaredObjects(Answer):
    """Everything that is declared for a switch."""

    answered_by: int
    applied: int
    dpid: str
    revision: int
    objects: list[Declared]
    table: int
    """Where the answering node puts Baton's own flows at this switch."""


class AccessChange(Answer):
    """Packets between two known hosts that begin or cease to arrive."""

    from_: str = msgspec.field(name="from")
    to: str
    change: str
    """gains or loses."""
    packet: str
    """One of these packets, as Why takes it."""


class GroupMove(Answer):
    """A switch that moves to another node."""

    dpid: str
    to: int
    reason: str
    """Empty for the reason of the group."""
    source: Optional[int]
    """In answers: its owner at the beginning, and now."""
    owner: Optional[int]


class Difference(Answer):
    """What a file changes at one switch, or in one of its other sections."""

    section: str
    """switches, policy, connections, placement or apps."""
    dpid: Optional[str]
    added: list[str]
    changed: list[str]
    removed: list[str]
    same: int
    moves: list[GroupMove]
    """Switches that move to other nodes for it."""
    access: list[AccessChange]
    """In a dry run, the pairs of hosts that gain or lose access."""


class ApplyReply(Answer):
    """What a file changes."""

    differences: list[Difference]
    warnings: list[str]
    """What the caller may not expect, a sentence each."""


class DeclaredChange(Answer):
    """Changes to the declared objects of a switch."""

    dpid: str
    objects: list[Declared]
    gone: list[Declared]
    """Withdrawn objects: only kind and name are set."""
