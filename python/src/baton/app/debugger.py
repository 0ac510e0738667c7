"""Handles `breakpoint()` in a program that a node has started, and that therefore has no terminal."""

from __future__ import annotations

import io
import os
import pdb
import sys
import threading
from contextlib import suppress
from typing import TYPE_CHECKING, Any, TextIO, cast

from . import terminal
from .places import place_of

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable
    from types import FrameType

# The shortest `apps.timeout_ms` is 300.
KEEP_ALIVE_EVERY_S = 0.1
# The modules that call the application's code.
_CALLERS = ("baton.app.runner", "baton.app.main")


class Breakpoints:
    """A hook that stops only while `baton-app --debug` runs.

    Attributes:
        keep_alive: Tells the node that the program does not hang.
    """

    def __init__(self, name: str) -> None:
        """Takes the name of the application."""
        self.keep_alive: Callable[[], object] = lambda: None
        self._name = name
        self._has_advised = False
        self._thread = threading.local()

    def __call__(self, *_arguments: object, **_options: object) -> None:
        """Stops the caller, or says once how to stop it."""
        frame, session = sys._getframe(1), getattr(self._thread, "session", None)
        if session and not session.ended.is_set():
            sys.settrace(None)
            session.set_trace(frame)
        elif stream := terminal.connect(self._name):
            session = self._thread.session = _Session(stream, self.keep_alive)
            session.message(f"{self._name} has stopped beside the node at {os.environ.get('BATON_ADMIN')}")
            session.set_trace(frame)
        elif not self._has_advised:
            self._has_advised = True
            print(
                f"breakpoint() at {place_of(frame, frame.f_lineno)} is skipped; "
                f"to stop there, run this as the node's user on its machine: baton-app --debug {self._name}",
                file=sys.stderr,
            )


class _Session(pdb.Pdb):
    """A debugger that lasts until the user continues or the handler returns."""

    def __init__(self, stream: socket.socket, keep_alive: Callable[[], object]) -> None:
        lines = stream.makefile(encoding="utf-8", errors="replace")
        super().__init__(stdin=lines, stdout=cast("TextIO", _Output(stream)), nosigint=True, readrc=False)
        self.ended = threading.Event()
        self._stream = stream
        threading.Thread(target=self._repeat, args=[keep_alive], daemon=True).start()

    def trace_dispatch(self, frame: FrameType, event: str, arg: Any) -> Any:
        if frame.f_globals.get("__name__") in _CALLERS:
            return self.set_quit()
        return super().trace_dispatch(frame, event, arg)

    def cmdloop(self, intro: object = None) -> None:
        try:
            super().cmdloop(intro)
        except ConnectionError:
            self.set_quit()

    def set_quit(self) -> None:
        """Lets the handler finish. The usual exception would discard its event."""
        self.clear_all_breaks()
        self.set_continue()

    def set_continue(self) -> None:
        super().set_continue()
        if not self.breaks:
            self.ended.set()
            self.stdin.close()
            self._stream.close()

    def _repeat(self, keep_alive: Callable[[], object]) -> None:
        while not self.ended.is_set():
            keep_alive()
            self.ended.wait(KEEP_ALIVE_EVERY_S)


class _Output(io.TextIOBase):
    """Writes to a terminal that may have gone. The next read then ends the session."""

    def __init__(self, stream: socket.socket) -> None:
        self._stream = stream

    def write(self, text: str) -> int:
        with suppress(OSError):
            self._stream.sendall(text.encode(errors="replace"))
        return len(text)
