"""Calls the handlers of an application, each as a transaction."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from . import app_pb2 as pb
from .app import PASS
from .switch import Shared, Switch
from .view import Packet

if TYPE_CHECKING:
    from collections.abc import Callable

    from .app import App


class Runner:
    """An application, with its copies of what the node has told it."""

    def __init__(self, app: App, report: Callable[[Exception], str]) -> None:
        """`report` shows the exception of a handler, and returns one line for the node."""
        self._app = app
        self._report = report
        self._switches: dict[int, Switch] = {}
        self._shared = Shared()

    def hello(self, name: str) -> pb.FromApp:
        """Returns the first message to the node."""
        app, ticks = self._app, "tick" in self._app.handlers
        hello = pb.Hello(
            name=name, version=app.version, oldest=app.oldest, wants_ticks=ticks, wants_network=app.network
        )
        return pb.FromApp(hello=hello)

    def answer(self, batch: pb.ToApp) -> pb.FromApp:
        """Handles the inputs of one message."""
        answer, began = pb.FromApp(), time.perf_counter_ns()
        for it in batch.inputs:
            kind = it.WhichOneof("kind")
            if it.number:
                self._transact(it, kind, answer.replies.add(dpid=it.dpid, number=it.number))
            elif kind == "load":
                self._switches[it.dpid] = Switch(it.dpid, it.load, self._shared)
            elif kind == "shared":
                self._shared.update(it.shared)
            elif kind == "lost" and self._switches.pop(it.dpid, None):
                self._lose(it.dpid)
        answer.busy_us = (time.perf_counter_ns() - began) // 1_000
        return answer

    def _lose(self, dpid: int) -> None:
        try:
            self._call("lost", dpid)
        except Exception as error:
            self._report(error)

    def _transact(self, event: pb.Input, kind: str | None, reply: pb.Reply) -> None:
        switch = self._switches[event.dpid]
        switch._reply, switch.time = reply, event.unix_ms / 1_000
        try:
            reply.passes = self._handle(switch, event, kind)
            switch.state._commit(reply)
        except Exception as error:
            switch.state._roll_back()
            reply.ClearField("commands")
            reply.error = self._report(error)
        else:
            if kind == "gained":
                switch._version = self._app.version
        finally:
            switch._reply = None

    def _handle(self, switch: Switch, event: pb.Input, kind: str | None) -> bool:
        """Returns whether the next application gets the event."""
        if kind == "packet":
            handler, packet = self._app.handlers.get(kind), event.packet
            return handler is None or handler(switch, Packet(packet.in_port, packet.data)) is PASS
        if kind == "gained" and switch._version != self._app.version and switch.state:
            self._call("upgrade", switch, switch._version)
        if kind == "port":
            switch._note_ports([event.port])
            self._call(kind, switch, switch.ports[event.port.number])
        elif kind in ("flow_removed", "error"):
            self._call(kind, switch, getattr(event, kind))
        elif kind:
            self._call(kind, switch)
        return True

    def _call(self, kind: str, *arguments: object) -> None:
        if handler := self._app.handlers.get(kind):
            handler(*arguments)
