"""Events of the cluster, in order, from whichever node is there.

```text
node 1: 7 8 9 ── lost
node 2:          Last-Event-ID: 9 ──> 10 11 12 …
```
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

import httpx
import msgspec
from httpx_sse import EventSource, ServerSentEvent

from .answers import Event
from .errors import BatonError, GoneError, OutcomeUnknownError, UnavailableError
from .nodes import failure_of
from .problems import problem_of

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator

    from .nodes import Nodes

RETRY_S = 0.2


class Watch:
    """Iterates over everything that happens, without end.

    The first event has the whole state (`is_present`), as has one after a gap that no node can fill.
    """

    def __init__(self, nodes: Nodes, since: int | None, patience_s: float, *, loads: bool = False) -> None:
        """Prepares to follow `nodes` from the event after `since`."""
        self.revision = since
        """Revision of the last event; a new watch can go on from there."""
        self.node: str | None = None
        """Address of the node that is followed now."""
        self._nodes = nodes
        self._patience_s = patience_s
        self._path = "/v1/watch?loads=true" if loads else "/v1/watch"
        self._events = self._follow()

    def __iter__(self) -> Iterator[Event]:
        """Returns itself."""
        return self

    def __next__(self) -> Event:
        """Waits for the next event."""
        return next(self._events)

    def close(self) -> None:
        """Stops following."""
        self._events.close()

    def _follow(self) -> Generator[Event]:
        heard_at: float | None = None
        while True:
            gone, tried = False, []
            for address in self._nodes.in_order():
                before, self.node = self.revision, None
                try:
                    yield from self._events_of(address)
                except GoneError:
                    # Another node may keep older events.
                    gone, self.node = True, None
                except (UnavailableError, OutcomeUnknownError) as error:
                    tried.append(f"{address}: {error.detail}")
                if self.node:
                    heard_at = time.monotonic()
                gone = gone and self.revision == before
            self.node = None
            if gone:
                self.revision = None
                continue
            if heard_at is None or time.monotonic() - heard_at > self._patience_s:
                raise UnavailableError("; ".join(tried))
            time.sleep(RETRY_S)

    def _events_of(self, address: str) -> Generator[Event]:
        """Yields what one node tells, until it is lost."""
        headers = {} if self.revision is None else {"Last-Event-ID": str(self.revision)}
        try:
            with self._nodes.listen(address, self._path, headers) as response:
                if not response.is_success:
                    response.read()
                    raise problem_of(response)
                self.node = address
                for message in EventSource(response).iter_sse():
                    # The library makes a message of each comment, too.
                    if not message.data:
                        continue
                    event = _event_of(message)
                    if event.is_present or self.revision is None or event.revision > self.revision:
                        self.revision = event.revision
                        # What is read from now on is at least as new as this event.
                        self._nodes.prefer(address)
                        yield event
                    elif event.loads:
                        yield event
                raise UnavailableError("the node has gone away")
        except httpx.TransportError as error:
            raise failure_of(error) from error


def _event_of(message: ServerSentEvent) -> Event:
    # An answer that has begun can no longer have the status 410.
    if message.event == "error":
        raise GoneError(message.data)
    try:
        return msgspec.json.decode(message.data, type=Event)
    except msgspec.MsgspecError as error:
        raise BatonError(f"an event cannot be read: {error}") from error
