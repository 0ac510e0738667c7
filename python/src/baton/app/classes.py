"""Stores dataclasses and enums under the names of their classes.

Reading finds a class among the modules that are loaded already. It imports nothing, and runs no `__init__`.
"""

from __future__ import annotations

import dataclasses
import sys
from enum import Enum, Flag
from functools import cached_property
from types import BuiltinFunctionType, MemberDescriptorType
from typing import Any

# The stored name of the application's own file, so that the file may be renamed.
MAIN = "__main__"

_modules: dict[str, object] = {}


def use(modules: dict[str, object]) -> None:
    """Prefers an application's modules to `sys.modules`, which lacks its file. The test kit loads several."""
    global _modules
    _modules = modules


def enum_parts(member: Enum) -> list[object]:
    """Returns the arguments for `read_enum`. A combination of flags has no name, so a flag is stored as its number."""
    kind = type(member)
    if isinstance(member, Flag):
        return [_name_of(kind), member.value]
    if member._name_ not in kind.__members__:
        raise TypeError(f"{member!r} cannot be stored, because {kind.__name__} does not list it; store its value")
    return [_name_of(kind), member._name_]


def read_enum(name: str, member: str | int) -> Enum:
    """Returns a stored member."""
    kind = _find(name)
    if kind is None or not issubclass(kind, Enum):
        raise _unknown("enum", name)
    if issubclass(kind, Flag) and isinstance(member, int):
        return kind(member)
    if member not in kind.__members__:
        raise _unknown("member", f"{name}.{member}")
    return kind.__members__[str(member)]


def dataclass_parts(value: object) -> list[object]:
    """Returns the arguments for `read_dataclass`: the fields, and attributes such as those of `__post_init__`."""
    kind = type(value)
    if any(isinstance(vars(base).get("__new__"), BuiltinFunctionType) for base in kind.__mro__[:-1]):
        raise TypeError(f"{kind.__name__} cannot be stored, because it extends a built-in type; use a field for that")
    attributes = {key: getattr(value, key) for key in _slots(kind) if hasattr(value, key)}
    for key, attribute in getattr(value, "__dict__", {}).items():
        # A call like `Box[int]()` sets `__orig_class__`.
        if key != "__orig_class__" and not isinstance(getattr(kind, key, None), cached_property):
            attributes[key] = attribute
    return [_name_of(kind), attributes]


def read_dataclass(name: str, attributes: dict[str, object]) -> object:
    """Returns a stored instance. A field that the class has gained since then gets its default."""
    kind = _find(name)
    if kind is None or not dataclasses.is_dataclass(kind):
        raise _unknown("dataclass", name)
    value, slots = object.__new__(kind), _slots(kind)
    for field in dataclasses.fields(kind):
        if field.name not in attributes and field.default_factory is not dataclasses.MISSING:
            attributes[field.name] = field.default_factory()
        # Without a slot, the class itself supplies a plain default.
        elif field.name in slots and field.default is not dataclasses.MISSING:
            attributes.setdefault(field.name, field.default)
    for key, attribute in attributes.items():
        if key in slots:
            slots[key].__set__(value, attribute)
        elif hasattr(value, "__dict__"):
            vars(value)[key] = attribute
    return value


def _slots(kind: type) -> dict[str, MemberDescriptorType]:
    members = (member for base in reversed(kind.__mro__[:-1]) for member in vars(base).items())
    return {key: slot for key, slot in members if isinstance(slot, MemberDescriptorType)}


def _name_of(kind: type) -> str:
    for module in (kind.__module__, MAIN):
        if _find(name := f"{module}:{kind.__qualname__}") is kind:
            return name
    raise TypeError(
        f"{kind.__qualname__} cannot be stored, because another node would not find this class; "
        "define it under its own name at the top level of a file"
    )


def _find(name: str) -> type[Any] | None:
    module, _, path = name.partition(":")
    found = _modules.get(module, sys.modules.get(module))
    for part in path.split("."):
        # `getattr` would let a lazy module import something.
        try:
            found = object.__getattribute__(found, "__dict__")[part]
        except (AttributeError, KeyError):
            return None
        if not issubclass(type(found), type):
            return None
    return found if isinstance(found, type) else None


def _unknown(what: str, name: str) -> TypeError:
    return TypeError(
        f"a stored value needs the {what} {name.removeprefix(MAIN + ':')}, which the application does not have; "
        "define or import it at the top level of the file, or delete the key"
    )
