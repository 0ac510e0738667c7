"""Tests an application without a cluster, a switch or root.

```python
network = Network("learn.py")
network.packet(1, frame)
network.kill_owner()
assert network.packet(2, reply).sent == [("output:1", reply)]
```

Flows stay text here. A node reads them, and reports a mistyped one in `baton app list`.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any, NamedTuple, NoReturn, SupportsBytes

from msgspec import json

from . import app_pb2 as pb
from .main import load
from .runner import Runner


class Answer(NamedTuple):
    """What an application has done in one event."""

    flows: list[str]
    sent: list[tuple[str, bytes]]
    passes: bool


class Network:
    """Switch 1, with the ports `eth1` to `eth4`, and the copy of an application that serves it.

    After a move or a kill the file is run anew, so a test fails if the application keeps something outside of its
    state. An exception of a handler is raised again.

    Attributes:
        flows: The flow commands so far.
    """

    def __init__(self, file: str | Path) -> None:
        """Starts a copy, and gives it the switch."""
        self.flows: list[str] = []
        self._file = Path(file)
        self._load = pb.Load(ports=[pb.Port(number=it, name=f"eth{it}", is_up=True) for it in range(1, 5)])
        self._shared = pb.Shared()
        self._revision = self._unix_ms = 0
        self.kill_owner()

    @property
    def state(self) -> dict[str, Any]:
        """The state of the switch, as the nodes have it."""
        return {key: json.decode(value) for key, value in self._load.state.items()}

    def packet(self, in_port: int, data: bytes | SupportsBytes) -> Answer:
        """Feeds a packet."""
        return self._event(pb.Input(packet=pb.Packet(in_port=in_port, data=bytes(data))))

    def flow_removed(self, fields: str) -> Answer:
        """Says that the flow with this match is gone."""
        return self._event(pb.Input(flow_removed=fields))

    def wait(self, seconds: float) -> Answer:
        """Lets time pass, and then ticks once."""
        self._unix_ms += round(seconds * 1_000)
        return self._event(pb.Input(tick=pb.Empty()))

    def set(self, key: str, value: object) -> Answer:
        """Sets a key of the cluster's state, as `baton app set` does. None deletes it."""
        self._revision += 1
        self._shared.cluster.pop(key, None)
        if value is not None:
            self._shared.cluster[key].CopyFrom(pb.Item(value=json.encode(value).decode(), revision=self._revision))
        self._tell(pb.Input(shared=self._shared))
        return self._event(pb.Input(changed=pb.Empty()))

    def move_switch(self, file: str | Path | None = None) -> None:
        """Moves the switch to a new copy, or to the new version in another file."""
        self._tell(pb.Input(dpid=1, lost=pb.Empty()))
        self._file = Path(file or self._file)
        self.kill_owner()

    def kill_owner(self) -> None:
        """Gives the switch to a new copy, without a word to the last one."""
        app = load(self._file)
        if self._load.state and not app.oldest <= self._load.version <= app.version:
            raise RuntimeError(f"{self._file} does not read state of version {self._load.version}")
        self._runner = Runner(app, _raise)
        self._tell(pb.Input(shared=self._shared))
        self._tell(pb.Input(dpid=1, load=self._load))
        self._event(pb.Input(gained=pb.Empty()))
        self._load.version = app.version

    def _tell(self, what: pb.Input) -> pb.FromApp:
        return self._runner.answer(pb.ToApp(inputs=[what]))

    def _event(self, event: pb.Input) -> Answer:
        event.dpid, event.number, event.unix_ms = 1, 1, self._unix_ms
        (reply,) = self._tell(event).replies
        for change in reply.changes:
            self._load.state.pop(change.key, None)
            if change.HasField("value"):
                self._load.state[change.key] = change.value
        answer = Answer([], [], reply.passes)
        for it in reply.commands:
            kind, known = it.WhichOneof("kind"), self._shared.cluster.get(it.set.key, pb.Item())
            if kind == "forward":
                answer.sent.append((it.forward, event.packet.data))
            elif kind == "send":
                answer.sent.append((it.send.actions, it.send.data))
            elif kind == "set" and known.revision == it.set.expects:
                self.set(it.set.key, json.decode(it.set.value) if it.set.HasField("value") else None)
            elif flow := it.flow or it.declare.flow:
                answer.flows.append(flow)
        self.flows += answer.flows
        return answer


def _raise(error: Exception) -> NoReturn:
    raise error
