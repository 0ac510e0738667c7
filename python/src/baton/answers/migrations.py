"""Migrations: hand-overs of a switch from one node to another."""

from typing import Optional

from .answer import Answer


class Candidate(Answer):
    """A node that a switch may move to."""

    node: int
    probe_us: Optional[int]
    """Time from this candidate's invitation to its answer, if it came before the hand-over."""


class Phases(Answer):
    """How long each part of a migration took."""

    invite_us: int
    """Until the source had chosen the target."""
    drain_us: int
    """From there until the source told the target to take over."""
    take_over_us: int
    """From there until the target was master and had answered what it held back."""
    commit_us: int
    """Part of `drain_us` that the commit took."""
    window_us: int
    """How long the target held packet-ins back."""
    total_us: int
    """From the request to the target's finish."""
    open_us: int
    """From the request until a party read of it in the log."""
    prepare_us: int
    """From there until the source invited the winner, which had to get in step first."""
    transit_us: int
    """The source's last message on its way to the target."""


class Mark(Answer):
    """One step of a party of a migration."""

    at_us: int
    """Microseconds since 1970, by the clock of the party."""
    node: int
    what: str
    """sent, got, opened, proposed, committed or released."""
    message: Optional[str]
    """What was sent or received."""
    peer: Optional[int]
    """The other party."""


class Migration(Answer):
    """The hand-over of a switch from one node to another."""

    id: int
    """Number of the migration; 0 if none was necessary, and in a dry run."""
    dpid: str
    protocol: str
    rule: str
    source: int
    winner: Optional[int]
    """Node that receives the switch."""
    candidates: list[Candidate]
    state: str
    """open, committed, done or aborted; planned in a dry run; unchanged if the node already has the switch."""
    outcome: Optional[str]
    """done or aborted, once it has ended."""
    aborted_because: Optional[str]
    token: int
    """Fencing token of the new owner."""
    actor: str
    reason: str
    deadline_ms: int
    started_at_ms: int
    phases: Optional[Phases]
    window_us: Optional[int]
    """How long the winner held packet-ins back."""
    buffered: int
    """Packet-ins that the winner held back."""
    shadowed: int
    """Packet-ins that the source held back."""
    state_bytes: int
    """Bytes of application state that were handed over."""
    messages: dict[str, int]
    """Number of messages, by kind."""
    marks: list[Mark]
    """What each party did; only `Client.migration` and `Client.migrate` have it."""
    switch_name: Optional[str]
    """Name of the switch, like s16."""
    backlog_moved: int = 0
    """Packet-ins that had waited for the source's answer, and that the winner has taken over."""
