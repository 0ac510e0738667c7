"""Python's values as JSON, so that they come back as they were.

What JSON cannot say becomes `{"$py": [kind, …]}`: the tuple `(1, 2)` is `{"$py": ["tuple", [1, 2]]}`.
"""

from __future__ import annotations

import datetime
import importlib
import ipaddress
import math
import reprlib
from collections import Counter, OrderedDict, defaultdict, deque, namedtuple
from dataclasses import is_dataclass
from decimal import Decimal
from enum import Enum
from functools import cache
from typing import TYPE_CHECKING, Any
from uuid import UUID

from msgspec import json

from . import classes
from .view import Port, RemovedFlow

if TYPE_CHECKING:
    from collections.abc import Callable

TAG = "$py"
PLAIN = frozenset({str, int, bool, type(None)})
IMMUTABLE = PLAIN | {float, bytes}

_TEXTS: tuple[type, ...] = (
    *(getattr(ipaddress, f"IPv{version}{it}") for version in "46" for it in ("Address", "Network", "Interface")),
    *(float, complex, Decimal, UUID),
)
_TIMES = (datetime.datetime, datetime.date, datetime.time)
_FACTORIES = {it.__name__: it for it in (int, float, bool, str, list, dict, set, tuple, deque, Counter)}
_named_tuple: Callable[..., Any] = cache(namedtuple)
_READERS: dict[str, Callable[..., Any]] = {
    **{it.__name__: it for it in (*_TEXTS, tuple, set, frozenset, dict, OrderedDict, deque, datetime.timedelta, Port)},
    **{it.__name__: it.fromisoformat for it in _TIMES},
    "bytes": bytes.fromhex,
    "bytearray": bytearray.fromhex,
    "Counter": lambda pairs: Counter(dict(pairs)),
    "defaultdict": lambda pairs, factory: defaultdict(_FACTORIES[factory], pairs),
    "namedtuple": lambda name, fields, items: _named_tuple(name, tuple(fields))(*items),
    "class.enum": classes.read_enum,
    "class.data": classes.read_dataclass,
    "ndarray": lambda items, kind, shape: importlib.import_module("numpy").array(items, kind).reshape(shape),
}


def encode(value: object) -> bytes:
    """Returns a value as JSON, or raises a `TypeError` that names the part which would come back changed."""
    try:
        return json.encode(value if type(value) in PLAIN else _tagged(value))
    except RecursionError:
        raise TypeError(f"this {type(value).__name__} cannot be stored: it contains itself, or is too deep") from None


def encode_plainly(value: object) -> bytes:
    """Returns JSON without tags, for other programs, which know none."""
    return json.encode(value, enc_hook=_simplified)


def decode(text: bytes) -> Any:
    """Returns the value that `encode` was given."""
    value = json.decode(text)
    return value if type(value) in PLAIN or b'{"$py":' not in text else _untagged(value)


def _tagged(value: Any) -> object:
    kind = type(value)
    if kind in PLAIN or (kind is float and math.isfinite(value)):
        return value
    if kind is list:
        return value if PLAIN.issuperset(map(type, value)) else [_tagged(it) for it in value]
    if kind is dict and TAG not in value and {str}.issuperset(map(type, value)):
        return value if PLAIN.issuperset(map(type, value.values())) else {key: _tagged(it) for key, it in value.items()}
    if isinstance(value, Enum):
        return {TAG: ["class.enum", *classes.enum_parts(value)]}
    if is_dataclass(kind):
        return {TAG: _tagged(["class.data", *classes.dataclass_parts(value)])}
    if kind is RemovedFlow:
        return str(value)
    if _is_numpy(value) and kind.__name__ != "ndarray" and not _is_numpy(value.item()):
        return _tagged(value.item())
    if isinstance(value, tuple) and kind is not Port and hasattr(kind, "_fields"):
        return {TAG: ["namedtuple", kind.__name__, kind._fields, _tagged(list(value))]}
    return {TAG: _tagged([kind.__name__, *_parts(value)])}


def _parts(value: Any) -> list[object]:
    """Returns the arguments for the reader of a value's kind."""
    kind = type(value)
    if kind is tuple:
        return [list(value)]
    if kind in (set, frozenset):
        return [sorted(value, key=encode)]
    if kind in (dict, OrderedDict, Counter):
        return [list(map(list, value.items()))]
    if kind is defaultdict and value.default_factory in _FACTORIES.values():
        return [list(map(list, value.items())), value.default_factory.__name__]
    if kind in (bytes, bytearray):
        return [value.hex()]
    if kind in _TEXTS or kind in _TIMES:
        return [str(value)]
    if kind is deque:
        return [list(value), value.maxlen]
    if kind is datetime.timedelta:
        return [value.days, value.seconds, value.microseconds]
    if kind is Port:
        return [*value, value.speed_kbps, value.mac]
    if _is_numpy(value) and kind.__name__ == "ndarray":
        return [value.tolist(), value.dtype.str, list(value.shape)]
    raise _refusal(value)


def _untagged(value: object) -> Any:
    if isinstance(value, list):
        return [_untagged(it) for it in value]
    if not isinstance(value, dict):
        return value
    tag = value.get(TAG)
    if isinstance(tag, list) and tag and len(value) == 1 and (read := _READERS.get(str(tag[0]))):
        return read(*_untagged(tag[1:]))
    return {key: _untagged(it) for key, it in value.items()}


def _simplified(value: Any) -> object:
    if _is_numpy(value):
        return value.tolist()
    if isinstance(value, deque):
        return list(value)
    if isinstance(value, (str, *_TEXTS)):
        return str(value)
    raise _refusal(value)


def _is_numpy(value: Any) -> bool:
    return type(value).__module__ == "numpy" and hasattr(value, "tolist") and value.dtype.kind in "biufcUS"


def _refusal(value: object) -> TypeError:
    return TypeError(
        f"{reprlib.repr(value)}, of type {type(value).__name__}, cannot be stored as it is; "
        "use numbers, text, bytes, enums, and dataclasses, lists, tuples, sets or dictionaries of them"
    )
