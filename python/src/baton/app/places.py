"""Finds the line of the application that an error belongs to."""

from __future__ import annotations

import sys
from pathlib import Path
from types import FrameType, TracebackType

# The state inherits methods such as `setdefault` from `collections.abc`.
_LIBRARY = ("baton.app.", "collections.abc")


def is_library(frame: FrameType) -> bool:
    """Returns whether a frame runs this library's code."""
    return str(frame.f_globals.get("__name__")).startswith(_LIBRARY)


def caller() -> TracebackType:
    """Returns the line that has called the library, as a traceback for an error that is found later."""
    frame = sys._getframe(2)
    while is_library(frame) and frame.f_back:
        frame = frame.f_back
    return TracebackType(None, frame, frame.f_lasti, frame.f_lineno)


def place_of(frame: FrameType, line: int) -> str:
    """Returns a text like `learn.py:12`."""
    return f"{Path(frame.f_code.co_filename).name}:{line}"


def definition_of(function: object) -> str:
    """Returns a text like `score at learn.py:12`."""
    code = getattr(function, "__code__", None)
    return f"{code.co_name} at {Path(code.co_filename).name}:{code.co_firstlineno}" if code else repr(function)
