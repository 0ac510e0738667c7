"""Tests an application without a cluster, a switch or root.

```python
network = Network("learn.py")
network.packet(1, frame)
network.kill_owner()
assert network.packet(2, reply).sent == [("output:1", reply)]
```

The program `baton` reads each command with a node's code. The kit looks for it in `BATON` and `PATH`.
"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn, SupportsBytes

from . import app_pb2 as pb
from . import checker, classes, values
from .endpoint import Response
from .main import load
from .runner import Runner
from .switch import CLUSTER

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from .view import Host, Link

SWITCH = 1


class CommandError(Exception):
    """A node would refuse a command of the event."""


class Answer(NamedTuple):
    """What an application has done in one event, or during one wait."""

    flows: list[str]
    sent: list[tuple[str, bytes]]
    passes: bool


class Network:
    """Switch 1, with the ports `eth1` to `eth4`, and the copy of an application that serves it and the cluster.

    After a migration or a kill the file and those beside it are run anew, so a test fails if the application keeps
    something outside of its state. An exception of a handler is raised again.

    Attributes:
        flows: The flow commands so far.
        commands: The commands for switches so far, like `(2, "meter", "meter=1,…")` or `(1, "ask", "ports")`.
    """

    def __init__(self, file: str | Path) -> None:
        """Starts a copy, and gives it the switch."""
        self.flows: list[str] = []
        self.commands: list[tuple[int, str, str]] = []
        self._file = Path(file)
        ports = [pb.Port(number=it, name=f"eth{it}", is_up=True, mac=f"02:00:00:00:01:0{it}") for it in range(1, 5)]
        self._loads = {SWITCH: pb.Load(ports=ports), CLUSTER: pb.Load()}
        self._shared = pb.Shared()
        self._revision = self._unix_ms = 0
        # When each timer is due, by its switch and name.
        self._timers: dict[tuple[int, str], tuple[int, pb.Timer]] = {}
        self._waiting: list[tuple[int, pb.Command]] = []
        self._begun: list[Callable[[], pb.FromApp]] = []
        self._response = pb.Respond()
        self.kill_owner()

    @property
    def state(self) -> dict[str, Any]:
        """The state of the switch, as the nodes have it."""
        classes.use(self._app._modules)
        return {key: values.decode(value) for key, value in self._loads[SWITCH].state.items()}

    @property
    def cluster(self) -> dict[str, Any]:
        """The state of the cluster."""
        classes.use(self._app._modules)
        return {key: values.decode(it.value.encode()) for key, it in self._shared.cluster.items()}

    def packet(self, in_port: int, data: bytes | SupportsBytes, *, table: int = 0, vlan: int | None = None) -> Answer:
        """Feeds a packet. Its VLAN is that of its tag by default."""
        frame = bytes(data)
        if vlan is None:
            vlan = int.from_bytes(frame[14:16], "big") & 0xFFF if frame[12:14] == b"\x81\x00" else 0
        return self._event(SWITCH, packet=pb.Packet(in_port=in_port, data=frame, table=table, vlan=vlan))

    def flow_removed(self, fields: str, reason: str = "idle", **more: Any) -> Answer:
        """Says that the flow with this match is gone. `more` has further attributes of `RemovedFlow`."""
        return self._event(SWITCH, flow_removed=fields, removal=pb.Removal(reason=reason, **more))

    def port(self, number: int, *, is_up: bool, speed_kbps: int = 0) -> Answer:
        """Adds or changes a port."""
        ports = self._loads[SWITCH].ports
        port = next((it for it in ports if it.number == number), None) or ports.add(number=number, name=f"eth{number}")
        port.is_up, port.speed_kbps = is_up, speed_kbps
        return self._event(SWITCH, port=port)

    def answer(self, name: str, value: object) -> Answer:
        """Answers the oldest open question of this name."""
        for dpid, command in self._waiting:
            if command.ask.name == name:
                self._waiting.remove((dpid, command))
                return self._event(dpid, result=pb.Named(name=name, json=values.encode(value).decode()))
        raise LookupError(f"the application has not asked for {name}")

    def request(self, method: str, path: str, json: object = None) -> Response:
        """Calls the endpoint."""
        self._event(CLUSTER, request=pb.Request(method=method, path=path, body=values.encode_plainly(json).decode()))
        return Response(self._response.status, values.decode(self._response.json.encode()))

    def wait(self, seconds: float) -> Answer:
        """Finishes the background work, lets time pass for the timers, and then ticks once."""
        end, answers = self._unix_ms + round(seconds * 1_000), self._finish_work()
        while due := min(((at, key) for key, (at, _) in self._timers.items() if at <= end), default=None):
            self._unix_ms, (dpid, name) = due
            if (timer := self._timers.pop((dpid, name))[1]).repeats:
                self._set_timer(dpid, timer)
            answers += [self._event(dpid, timer=name), *self._finish_work()]
        self._unix_ms = end
        return _joined([*answers, self._event(SWITCH, tick=pb.Empty())])

    def set(self, key: str, value: object) -> Answer:
        """Sets a key of the cluster's state, as `baton app set` does. None deletes it."""
        self._store(pb.Set(key=key, value=None if value is None else values.encode_plainly(value).decode()))
        return self._changed()

    def discover(self, links: Iterable[Link] = (), hosts: Iterable[Host] = ()) -> Answer:
        """Replaces the links and the hosts. A cable is two links."""
        self._shared = pb.Shared(
            cluster=self._shared.cluster,
            links=[it._asdict() for it in links if self._app.network],
            hosts=[it._asdict() for it in hosts if self._app.network],
        )
        return self._changed()

    def move_switch(self, file: str | Path | None = None) -> None:
        """Migrates the switch to a new copy, or to the new version in another file."""
        self._tell(pb.Input(dpid=SWITCH, lost=pb.Empty()))
        self._file = Path(file or self._file)
        self.kill_owner()

    def kill_owner(self) -> None:
        """Gives the switch and the cluster to a new copy, without a word to the last one."""
        _forget_modules(self._file.resolve().parent)
        app = load(self._file)
        for kept in self._loads.values():
            if kept.state and not app.oldest <= kept.version <= app.version:
                raise RuntimeError(f"{self._file} does not read state of version {kept.version}")
        self._app, self._runner = app, Runner(app, _raise, self._begun.append)
        self._forget_agenda(CLUSTER)
        self._tell(pb.Input(shared=self._shared), *(pb.Input(dpid=it, load=self._loads[it]) for it in self._loads))
        self._serving: list[int] = []
        for dpid, kept in self._loads.items():
            self._serving.append(dpid)
            self._event(dpid, gained=pb.Empty())
            kept.version = app.version

    def restart_all(self) -> None:
        """Stops and starts all nodes, so that only durable state remains."""
        state = self._loads[SWITCH].state
        for key in [it for it in state if not it.startswith(self._app.durable)]:
            del state[key]
        self._forget_agenda(SWITCH)
        self.kill_owner()

    def _tell(self, *inputs: pb.Input) -> list[pb.Reply]:
        classes.use(self._app._modules)
        answers = self._runner.answer(pb.ToApp(inputs=inputs))
        return [reply for it in answers for reply in it.replies]

    def _event(self, dpid: int, **fields: Any) -> Answer:
        event, kept = pb.Input(dpid=dpid, number=1, unix_ms=self._unix_ms, **fields), self._loads[dpid]
        (reply,) = self._tell(event)
        if reply.commands and (why := checker.refusal(event, reply)):
            self._tell(pb.Input(dpid=dpid, load=kept))
            raise CommandError(why)
        for change in reply.changes:
            kept.state.pop(change.key, None)
            if change.HasField("value"):
                kept.state[change.key] = change.value
        answer, revision = Answer([], [], reply.passes), self._revision
        for command in reply.commands:
            self._carry_out(event, command, answer)
        self.flows += answer.flows
        if revision != self._revision:
            self._changed()
        return answer

    def _carry_out(self, event: pb.Input, it: pb.Command, answer: Answer) -> None:
        kind = it.WhichOneof("kind") or ""
        if kind in ("forward", "send"):
            answer.sent.append(
                (it.forward, event.packet.data) if kind == "forward" else (it.send.actions, it.send.data)
            )
        elif kind == "set":
            self._store(it.set)
        elif kind == "timer":
            self._set_timer(event.dpid, it.timer)
        elif kind in ("ask", "work"):
            self._waiting.append((event.dpid, it))
        elif kind == "respond":
            self._response = it.respond
        elif flow := it.flow or it.declare.flow:
            answer.flows.append(flow)
        if (
            text := it.flow
            or it.forward
            or it.send.actions
            or it.group
            or it.meter
            or it.ask.question
            or it.declare.flow
            or (it.port.action and f"{it.port.number} {it.port.action}")
            or str(it.move_to or "")
        ):
            self.commands.append((it.at or it.declare.dpid or event.dpid, kind, text))

    def _store(self, write: pb.Set) -> None:
        self._revision += 1
        self._shared.cluster.pop(write.key, None)
        if write.HasField("value"):
            self._shared.cluster[write.key].CopyFrom(pb.Item(value=write.value, revision=self._revision))

    def _changed(self) -> Answer:
        self._tell(pb.Input(shared=self._shared))
        return _joined([self._event(dpid, changed=pb.Empty()) for dpid in self._serving])

    def _set_timer(self, dpid: int, timer: pb.Timer) -> None:
        old = self._timers.pop((dpid, timer.name), None)
        if old and timer.repeats and old[1] == timer:
            self._timers[dpid, timer.name] = old
        elif timer.HasField("after_ms"):
            self._timers[dpid, timer.name] = (self._unix_ms + max(timer.after_ms, 1), timer)

    def _finish_work(self) -> list[Answer]:
        answers = []
        for dpid, command in [it for it in self._waiting if it[1].HasField("work")]:
            self._waiting.remove((dpid, command))
            self._tell(pb.Input(dpid=dpid, work=command.work))
            result = self._begun.pop()().replies[0].commands[0].respond.json
            answers.append(self._event(dpid, result=pb.Named(name=command.work.name, json=result)))
        return answers

    def _forget_agenda(self, dpid: int) -> None:
        self._timers = {key: it for key, it in self._timers.items() if key[0] != dpid}
        self._waiting = [it for it in self._waiting if it[0] != dpid]


def _joined(answers: list[Answer]) -> Answer:
    return Answer([flow for it in answers for flow in it.flows], [sent for it in answers for sent in it.sent], True)


def _forget_modules(folder: Path) -> None:
    """Has the modules beside an application run again at their next import."""
    for name, module in list(sys.modules.items()):
        top, file = name.partition(".")[0], getattr(module, "__dict__", {}).get("__file__") or ""
        is_beside = file.startswith((f"{folder / top}.py", f"{folder / top}/"))
        if is_beside and top not in ("baton", "conftest", "tests") and not top.startswith("test_"):
            del sys.modules[name]


def _raise(error: Exception) -> NoReturn:
    raise error
