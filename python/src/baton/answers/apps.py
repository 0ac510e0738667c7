"""Users' applications, and their state."""

from __future__ import annotations

from .answer import Answer


class App(Answer):
    """One application at one node."""

    node: int
    name: str
    state: str
    """`up`; `away` while events wait for it; `out` once it is skipped."""
    why: str
    version: int
    events: int
    busy_ms: int
    errors: int
    last_error: str


class AppItem(Answer):
    """One key of an application's state."""

    key: str
    value: str
    """As JSON. Of a switch's state, the first 1,000 bytes."""
    bytes: int
    revision: int


class AppState(Answer):
    """An application's state of the cluster or of one switch."""

    items: list[AppItem]
    """Of a switch's state, the first 1,000."""
    keys: int
    bytes: int
    max_bytes: int
    version: int


class AppLine(Answer):
    """A line that an application has printed."""

    node: int
    at_us: int
    text: str
