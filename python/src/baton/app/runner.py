"""Calls the handlers of an application, each as a transaction."""

from __future__ import annotations

import time
from functools import partial
from typing import TYPE_CHECKING

from . import app_pb2 as pb
from . import values
from .app import PASS
from .endpoint import respond
from .places import definition_of
from .switch import CLUSTER, Shared, Switch
from .view import Packet, RemovedFlow

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from .app import App

# The node takes silence for a hang, so replies do not wait longer for the rest of their message.
ANSWER_WITHIN_NS = 50_000_000


class Runner:
    """An application, with its copies of what the node has told it."""

    def __init__(
        self, app: App, report: Callable[[Exception], str], begin: Callable[[Callable[[], pb.FromApp]], object]
    ) -> None:
        """`report` shows an exception, and returns one line for the node. `begin` starts background work."""
        self._app = app
        self._report = report
        self._begin = begin
        self._switches: dict[int, Switch] = {}
        self._shared = Shared()

    def hello(self, name: str) -> pb.FromApp:
        """Returns the first message to the node."""
        app = self._app
        hello = pb.Hello(
            name=name,
            version=app.version,
            oldest=app.oldest,
            wants_ticks="tick" in app.handlers,
            wants_network=app.network,
            guards=app.guards,
            durable=app.durable,
            has_cluster_copy=bool(app.cluster.handlers),
            takes_updates=True,
        )
        return pb.FromApp(hello=hello)

    def answer(self, batch: pb.ToApp) -> Iterator[pb.FromApp]:
        """Handles the inputs of one message, and yields at least one answer."""
        inputs, is_last = iter(batch.inputs), False
        while not is_last:
            answer = pb.FromApp()
            is_last = self._fill(answer, inputs)
            yield answer

    def _fill(self, answer: pb.FromApp, inputs: Iterator[pb.Input]) -> bool:
        """Handles inputs until the answer is due. Returns whether none is left."""
        began, add_reply = time.perf_counter_ns(), answer.replies.add
        is_last = False
        for it in inputs:
            kind = it.WhichOneof("kind")
            if kind == "work":
                self._begin(partial(self._work, it))
            elif kind == "update":
                # Loading is no work of a handler, so it does not count as the switch's load.
                answer.busy_us = (time.perf_counter_ns() - began) // 1_000 if answer.replies else 0
                self._update(it, answer)
                return False
            elif number := it.number:
                reply = add_reply()
                reply.number = number
                self._transact(it, kind, reply)
            elif kind == "load":
                self._switches[it.dpid] = Switch(it.dpid, it.load, self._shared)
            elif kind == "shared":
                self._shared.update(it.shared)
            elif kind == "rewind":
                self._shared.rewound = self._shared.cluster._with(it.rewind.cluster)
            elif kind == "lost" and self._switches.pop(it.dpid, None):
                self._lose(it.dpid)
            if time.perf_counter_ns() - began > ANSWER_WITHIN_NS:
                break
        else:
            is_last = True
        answer.busy_us = (time.perf_counter_ns() - began) // 1_000
        return is_last

    def _update(self, it: pb.Input, answer: pb.FromApp) -> None:
        switch = self._switches[it.dpid]
        for change in it.update.changes:
            switch.state._put(change.key, change.value if change.HasField("value") else None)
        switch._version = it.update.version
        switch._note_ports(it.update.ports)
        if it.number:
            answer.replies.add(dpid=it.dpid, number=it.number)

    def _lose(self, dpid: int) -> None:
        try:
            self._handler(dpid, "lost")(dpid)
        except Exception as error:
            self._report(error)

    def _work(self, event: pb.Input) -> pb.FromApp:
        reply = pb.Reply(dpid=event.dpid, number=event.number)
        try:
            if (worker := self._app.workers.get(event.work.name)) is None:
                raise LookupError(f"the function {event.work.name} needs the decorator @app.worker")
            result = worker(values.decode(event.work.json.encode()))
            try:
                reply.commands.add(respond=pb.Respond(json=values.encode(result).decode()))
            except TypeError as error:
                raise TypeError(f"the result of {definition_of(worker)}: {error}") from None
        except Exception as error:
            reply.error = self._report(error)
        except SystemExit:
            reply.error = "it has called sys.exit()"
        return pb.FromApp(replies=[reply])

    def _transact(self, event: pb.Input, kind: str | None, reply: pb.Reply) -> None:
        switch = self._switches[event.dpid]
        reply.dpid = switch.dpid
        switch._commands, switch.time = reply.commands, event.unix_ms / 1_000
        try:
            if kind == "packet":
                handler, packet = self._app.handlers.get(kind), event.packet
                if handler is None or handler(switch, Packet(packet.in_port, packet.data, packet)) is PASS:
                    reply.passes = True
            elif kind:
                self._handle(switch, event, kind)
                reply.passes = True
            switch.state._commit(reply, converts=kind == "gained" and switch._version != self._app.version)
        except Exception as error:
            switch.state._roll_back()
            reply.ClearField("commands")
            reply.error = self._report(error)
        else:
            if kind == "gained":
                switch._version = self._app.version
        finally:
            switch._commands = self._shared.rewound = None

    def _handle(self, switch: Switch, event: pb.Input, kind: str) -> None:
        handler = self._handler(switch.dpid, kind)
        if kind == "gained" and switch._version != self._app.version and switch.state:
            self._handler(switch.dpid, "upgrade")(switch, switch._version)
        if kind == "port":
            switch._note_ports([event.port])
            handler(switch, switch.ports[event.port.number])
        elif kind == "flow_removed":
            handler(switch, RemovedFlow(event.flow_removed, event.removal))
        elif kind in ("error", "timer"):
            handler(switch, getattr(event, kind))
        elif kind == "result":
            handler(switch, event.result.name, values.decode(event.result.json.encode()))
        elif kind == "request":
            endpoint = partial(handler, switch) if kind in self._app.cluster.handlers else None
            switch._add(respond=respond(event.request, endpoint))
        else:
            handler(switch)

    def _handler(self, dpid: int, kind: str) -> Callable[..., object]:
        return (self._app.cluster if dpid == CLUSTER else self._app).handlers.get(kind, lambda *_: None)
