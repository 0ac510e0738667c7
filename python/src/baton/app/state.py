"""The state of a switch and of the cluster, during one event."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, MutableMapping
from typing import TYPE_CHECKING, Any

from msgspec import json

from .places import caller
from .values import IMMUTABLE, PLAIN, decode, encode

if TYPE_CHECKING:
    from types import TracebackType

    from . import app_pb2 as pb

MAX_KEY = 256
MAX_CHANGES = 256 << 10
MAX_STATE = 16 << 20


class LimitError(Exception):
    """An event would exceed a limit of the state."""


class State(MutableMapping[str, Any]):
    """The state of one switch: a dictionary that follows the switch from node to node.

    A handler may change a value in place. A changed value is stored whole, so small keys are faster than one table.
    """

    def __init__(self, items: dict[str, bytes]) -> None:
        """Takes the encoded values."""
        self._items = items
        self._bytes = sum(map(self._size, items))
        # The value that each key had before this event, if the event has written it.
        self._before: dict[str, bytes | None] = {}
        # The values that the handler has, and may still change, each with the line that used its key last.
        self._lent: dict[str, tuple[object, TracebackType]] = {}

    def __getitem__(self, key: str) -> Any:
        """Returns a value."""
        value = self._lent[key][0] if key in self._lent else decode(self._items[key])
        if type(value) not in IMMUTABLE:
            self._lent[key] = value, caller()
        return value

    def get(self, key: str, default: object = None) -> Any:
        """Returns a value, or else `default`."""
        stored = self._items.get(key)
        if stored is None:
            return default
        # Only an array or an object can be changed in place, or have a tag.
        return self[key] if stored[:1] in (b"[", b"{") or key in self._lent else json.decode(stored)

    def __setitem__(self, key: str, value: object) -> None:
        """Sets a value."""
        if type(value) in PLAIN and key not in self._lent and self._items.get(key) == json.encode(value):
            return
        self._store(key, value)
        if type(value) not in IMMUTABLE or key in self._lent:
            self._lent[key] = value, caller()

    def _store(self, key: str, value: object) -> None:
        try:
            encoded = encode(value)
        except TypeError as error:
            raise TypeError(f"state[{key!r}]: {error}") from None
        if self._items.get(key) != encoded:
            if not isinstance(key, str):
                raise TypeError(f"a key of the state is a str, and {key!r} is not; use str() or an inner dictionary")
            if not 0 < len(key.encode()) <= MAX_KEY:
                raise LimitError(f"a key has {len(key.encode())} bytes, and may have 1 to {MAX_KEY}")
            self._before.setdefault(key, self._items.get(key))
            self._put(key, encoded)

    def __delitem__(self, key: str) -> None:
        """Deletes a key."""
        self._before.setdefault(key, self._items[key])
        self._put(key, None)
        self._lent.pop(key, None)

    def clear(self) -> None:
        """Deletes all keys."""
        for key in self:  # The inherited method sorts the keys again for each one.
            del self[key]

    def __contains__(self, key: object) -> bool:
        """Returns whether there is such a key."""
        return key in self._items

    def __iter__(self) -> Iterator[str]:
        """Returns the keys in order, as they are now, so a loop may delete some."""
        return iter(sorted(self._items))

    def __len__(self) -> int:
        """Returns the number of keys."""
        return len(self._items)

    def __repr__(self) -> str:
        """Shows the keys and values, with the changes of this event."""
        shown = {key: repr(self._lent[key][0]) if key in self._lent else _show(self._items[key]) for key in self}
        return f"State({_braced(shown)})"

    def _size(self, key: str) -> int:
        return len(key.encode()) + len(self._items[key]) if key in self._items else 0

    def _put(self, key: str, value: bytes | None) -> None:
        self._bytes -= self._size(key)
        if value is None:
            self._items.pop(key, None)
        else:
            self._items[key] = value
            self._bytes += self._size(key)

    def _commit(self, reply: pb.Reply, converts: bool = False) -> None:
        while self._lent:
            key, (value, line) = self._lent.popitem()
            try:
                self._store(key, value)
            except (TypeError, ValueError) as error:
                raise error.with_traceback(line) from None
        if not self._before:
            return
        changed = sum(self._size(key) or len(key.encode()) for key in self._before)
        if changed > MAX_CHANGES and not converts:
            raise LimitError(f"the event changes {changed} bytes of state, and may change {MAX_CHANGES}")
        if self._bytes > MAX_STATE:
            raise LimitError(f"the state of the switch would have {self._bytes} bytes, and may have {MAX_STATE}")
        for key in self._before:
            reply.changes.add(key=key, value=self._items.get(key))
        self._before.clear()

    def _roll_back(self) -> None:
        self._lent.clear()
        for key, value in self._before.items():
            self._put(key, value)
        self._before.clear()


class ClusterState(Mapping[str, Any]):
    """The application's state of the cluster, as far as this node knows it.

    The key `config` holds the application's section of the `apply` file.
    """

    def __init__(self, items: Mapping[str, pb.Item]) -> None:
        """Takes the encoded values."""
        self._items = {key: items[key] for key in sorted(items)}

    def __getitem__(self, key: str) -> Any:
        """Returns a copy of a value."""
        return decode(self._items[key].value.encode())

    def __iter__(self) -> Iterator[str]:
        """Returns the keys."""
        return iter(self._items)

    def __len__(self) -> int:
        """Returns the number of keys."""
        return len(self._items)

    def __repr__(self) -> str:
        """Shows the keys and values."""
        shown = {key: _show(item.value.encode()) for key, item in self._items.items()}
        return f"ClusterState({_braced(shown)})"

    def revision(self, key: str) -> int:
        """Returns the revision of a key's last write, or 0 if there is no such key."""
        return self._items[key].revision if key in self._items else 0

    def _with(self, earlier: Mapping[str, pb.Item]) -> ClusterState:
        return ClusterState({key: it for key, it in {**self._items, **earlier}.items() if it.revision})


def _show(stored: bytes) -> str:
    """Shows a value, or its stored text if its class is gone or has changed too much."""
    try:
        return repr(decode(stored))
    except (TypeError, ValueError, AttributeError):
        return stored.decode(errors="replace")


def _braced(shown: dict[str, str]) -> str:
    return "{" + ", ".join(f"{key!r}: {text}" for key, text in shown.items()) + "}"
