"""Flows, groups, meters and port settings that users declare for switches."""

from typing import Optional

import msgspec

from .answer import Answer


class Declaration(Answer):
    """A wish for a switch: an object that it should have, or should have no more."""

    kind: str = "flow"
    """flow, group, meter or port."""
    name: str = ""
    """Name of the object. Without one, a flow goes by its table, priority and match, others by their number."""
    spec: Optional[str] = None
    """The object as `ovs-ofctl` writes it, or none to take the declaration back."""
    adopts: bool = False
    """Whether to replace what another program has put in the same place."""
    permanent: bool = False
    """Whether to install a flow again whenever its timeout ends. By default it expires, declaration and all."""


class DeclareReply(Answer):
    """What was declared."""

    dpid: str
    revision: int
    """How often the declarations of the switch have changed."""
    names: list[str]
    """The name of each object, in the order of the request."""
    warnings: list[str] = msgspec.field(default_factory=list)
    """What the caller may not expect of these objects, a sentence each."""
    growth_bytes: int = 0
    """Bytes of the quota for declared objects that the request takes; negative if it frees some."""
    free_bytes: Optional[int] = None
    """Bytes of the quota that were free before it; `None` from releases without a quota."""


class Declared(Answer):
    """A declared object, and whether the switch has it."""

    kind: str
    name: str
    spec: str
    actor: str
    """Who declared it last."""
    at_ms: int
    revision: int
    state: str
    """installed, pending, refused, …; empty if nobody was asked. See docs/flows.md for all."""
    error: str
    """What the switch said, if it refuses the object."""
    adopts: bool = False
    """Whether it replaces what another program has put in the same place."""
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
    """Table of Baton's own flows at this switch."""


class AccessChange(Answer):
    """Packets between two known hosts that begin or cease to arrive."""

    from_: str = msgspec.field(name="from")
    to: str
    change: str
    """gains or loses."""
    packet: str


class GroupMove(Answer):
    """A switch that moves to another node."""

    dpid: str
    to: int
    reason: str
    source: Optional[int]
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
    access: list[AccessChange]
    """Only in a dry run."""


class ApplyReply(Answer):
    """What a file changes."""

    differences: list[Difference]
    warnings: list[str]


class DeclaredChange(Answer):
    """What has become of the declared objects of a switch."""

    dpid: str
    objects: list[Declared]
    gone: list[Declared]
    """Those that were taken back: only `kind` and `name` are set."""
