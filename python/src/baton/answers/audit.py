# Generated from controller/proto/admin.proto by python/generate.sh. Do not edit.
"""The audit trail."""

from .answer import Answer


class AuditPlace(Answer):
    """A position in the audit trail."""

    sequence: int
    """Number of the entry; 0 before the first."""
    hash: str
    """Its hash, 64 hexadecimal digits."""


class AuditEntry(Answer):
    """A change, or a refused request."""

    sequence: int
    at_ms: int
    actor: str
    """The caller's name; empty if none was given."""
    certified: bool
    """Whether the name comes from a certificate, or is only claimed."""
    address: str
    """Where the connection came from, HOST:PORT."""
    node: int
    """The node that was asked."""
    action: str
    """The request, as the command line names it."""
    object: str
    """Its target."""
    reason: str
    """The caller's reason."""
    refused: bool
    outcome: str
    """The result, or why it was refused."""
    times: int
    """How often it happened; a node aggregates similar refusals."""
    hash: str
    """SHA-256 of this entry and the hash before it, 64 hexadecimal digits."""


class AuditTrail(Answer):
    """Entries of the audit trail, oldest first."""

    answered_by: int
    applied: int
    anchor: AuditPlace
    """The position before the first of these entries."""
    head: AuditPlace
    """The position of the newest entry."""
    entries: list[AuditEntry]
