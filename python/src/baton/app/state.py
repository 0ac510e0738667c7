"""The state of a switch and of the cluster, during one event."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, MutableMapping
from typing import TYPE_CHECKING, Any

from msgspec import json

if TYPE_CHECKING:
    from . import app_pb2 as pb

MAX_KEY = 256
MAX_CHANGES = 256 << 10
MAX_STATE = 16 << 20


class LimitError(Exception):
    """An event would exceed a limit of the state."""


class State(MutableMapping[str, Any]):
    """The state of one switch: a dictionary of JSON values that follows the switch from node to node.

    Each read returns a new copy of the value. After you change a list or a dictionary, assign it again.
    """

    def __init__(self, items: dict[str, bytes]) -> None:
        """Takes the encoded values."""
        self._items = items
        self._bytes = sum(map(self._size, items))
        # The value that each key had before this event, if the event has written it.
        self._before: dict[str, bytes | None] = {}

    def __getitem__(self, key: str) -> Any:  # noqa: ANN401 - any JSON value
        """Returns a copy of a value."""
        return json.decode(self._items[key])

    def __setitem__(self, key: str, value: object) -> None:
        """Sets a value."""
        encoded = json.encode(value)
        if self._items.get(key) != encoded:
            if not isinstance(key, str):
                raise TypeError(f"a key of the state is a str, not {type(key).__name__}")
            if not 0 < len(key.encode()) <= MAX_KEY:
                raise LimitError(f"a key has {len(key.encode())} bytes, and may have 1 to {MAX_KEY}")
            self._before.setdefault(key, self._items.get(key))
            self._put(key, encoded)

    def __delitem__(self, key: str) -> None:
        """Deletes a key."""
        self._before.setdefault(key, self._items[key])
        self._put(key, None)

    def __contains__(self, key: object) -> bool:
        """Returns whether there is such a key."""
        return key in self._items

    def __iter__(self) -> Iterator[str]:
        """Returns the keys as they are now, so a loop may delete some."""
        return iter(list(self._items))

    def __len__(self) -> int:
        """Returns the number of keys."""
        return len(self._items)

    def _size(self, key: str) -> int:
        return len(key.encode()) + len(self._items[key]) if key in self._items else 0

    def _put(self, key: str, value: bytes | None) -> None:
        self._bytes -= self._size(key)
        if value is None:
            self._items.pop(key, None)
        else:
            self._items[key] = value
            self._bytes += self._size(key)

    def _commit(self, reply: pb.Reply) -> None:
        if not self._before:
            return
        changed = sum(self._size(key) or len(key.encode()) for key in self._before)
        if changed > MAX_CHANGES:
            raise LimitError(f"the event changes {changed} bytes of state, and may change {MAX_CHANGES}")
        if self._bytes > MAX_STATE:
            raise LimitError(f"the state of the switch would have {self._bytes} bytes, and may have {MAX_STATE}")
        for key in self._before:
            reply.changes.add(key=key, value=self._items.get(key))
        self._before.clear()

    def _roll_back(self) -> None:
        for key, value in self._before.items():
            self._put(key, value)
        self._before.clear()


class ClusterState(Mapping[str, Any]):
    """The application's state of the cluster, as far as this node knows it.

    The key `config` holds the application's section of the `apply` file.
    """

    def __init__(self, items: Mapping[str, pb.Item]) -> None:
        """Takes the encoded values."""
        self._items = dict(items)

    def __getitem__(self, key: str) -> Any:  # noqa: ANN401 - any JSON value
        """Returns a copy of a value."""
        return json.decode(self._items[key].value)

    def __iter__(self) -> Iterator[str]:
        """Returns the keys."""
        return iter(self._items)

    def __len__(self) -> int:
        """Returns the number of keys."""
        return len(self._items)

    def revision(self, key: str) -> int:
        """Returns the revision of a key's last write, or 0 if there is no such key."""
        return self._items[key].revision if key in self._items else 0
