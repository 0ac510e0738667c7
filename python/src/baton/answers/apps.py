# Generated from controller/proto/admin.proto by python/generate.sh. Do not edit.
"""Users' applications, and their state."""

from .answer import Answer


class App(Answer):
    """One application at one node."""

    node: int
    name: str
    state: str
    """up; away while events wait for it; out once it is skipped."""
    why: str
    """Why it is not up."""
    version: int
    """The version of the state that it writes."""
    events: int
    """Events that it has answered since the node started, the time that they took, and those that had no effect."""
    busy_ms: int
    errors: int
    last_error: str


class AppItem(Answer):
    """One key of an application's state."""

    key: str
    value: str
    """Of a switch's state, the first 1,000 bytes, as text."""
    bytes: int
    revision: int
    """Of the cluster's state, the revision of the key's last write."""


class AppState(Answer):
    """An application's state of the cluster or of one switch."""

    items: list[AppItem]
    """The first keys, in order."""
    keys: int
    """All keys, their bytes with the values, and the limit of those."""
    bytes: int
    max_bytes: int
    version: int
    """Of a switch's state, its version."""


class AppLine(Answer):
    """A line that an application has printed."""

    node: int
    at_us: int
    """Microseconds since 1970. It grows with each line of a node."""
    text: str
