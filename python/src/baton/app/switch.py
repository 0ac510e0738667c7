"""A switch, as a handler sees it."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, SupportsBytes

from baton.names import name_of

from . import app_pb2 as pb
from . import values
from .state import ClusterState, State
from .view import Host, Link, Port

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from google.protobuf.internal.containers import RepeatedCompositeFieldContainer

# The datapath id of the copy for the whole cluster.
CLUSTER = 2**64 - 1


class Shared:
    """What is the same at all switches."""

    def __init__(self) -> None:
        """Starts without anything."""
        self.update(pb.Shared())
        # What an event that a crash has interrupted sees instead of `cluster`.
        self.rewound: ClusterState | None = None

    def update(self, shared: pb.Shared) -> None:
        """Takes what the node has sent."""
        self.cluster = ClusterState(shared.cluster)
        self.links = [Link(it.from_dpid, it.from_port, it.to_dpid, it.to_port) for it in shared.links]
        self.hosts = [Host(it.mac, it.vlan, it.dpid, it.port, tuple(it.addresses)) for it in shared.hosts]


class Commands(ABC):
    """The commands that an event can have for any switch. They are carried out in their order."""

    def flow(self, flow: str) -> None:
        """Adds a flow, written as for `ovs-ofctl`. With `delete` or `modify` in front, changes this application's."""
        self._command().flow = flow

    def group(self, group: str) -> None:
        """Adds or replaces a group, written as for `ovs-ofctl`. `delete group_id=1` deletes one."""
        self._add(group=group)

    def meter(self, meter: str) -> None:
        """Adds or replaces a meter, written as for `ovs-ofctl`. `delete meter=1` deletes one."""
        self._add(meter=meter)

    def port(self, number: int, action: str) -> None:
        """Changes a port as `ovs-ofctl mod-port` does, with an action such as `down`, `up` or `no-forward`."""
        self._add(port=pb.ChangePort(number=number, action=action))

    def move_to(self, node: int) -> None:
        """Asks the cluster to migrate the switch to a node. `App.on_error` gets a refusal."""
        self._add(move_to=node)

    def send(self, actions: str, data: bytes | SupportsBytes) -> None:
        """Sends a new packet."""
        self._add(send=pb.Send(actions=actions, data=bytes(data)))

    def ask(self, question: str, name: str | None = None) -> None:
        """Asks for `flows`, `flows MATCH`, `ports`, `groups`, `meters`, `queues`, `tables`, `echo` or `barrier`.

        `switches` lists all switches with their owners.
        `App.on_result` gets the answer under `name`, which is the question by default.
        """
        self._add(ask=pb.Ask(name=name or question, question=question))

    def _add(self, **fields: Any) -> None:
        command = pb.Command(**fields)
        self._command().MergeFrom(command)

    @abstractmethod
    def _command(self) -> pb.Command:
        """Appends an empty command."""


class _Elsewhere(Commands):
    def __init__(self, switch: Switch, dpid: int) -> None:
        self._switch, self._dpid = switch, dpid

    def __repr__(self) -> str:
        return f"<Commands for {_name(self._dpid)}>"

    def _command(self) -> pb.Command:
        command = self._switch._command()
        command.at = self._dpid
        return command


class Switch(Commands):
    """The state of a switch, and the commands for it. Nothing takes effect before the handler has returned.

    Attributes:
        dpid: Its datapath id.
        state: What the application keeps for it.
        ports: Its ports, by number.
        time: The time of the event, in seconds since 1970.
    """

    def __init__(self, dpid: int, load: pb.Load, shared: Shared) -> None:
        """Takes what the node has sent."""
        self.dpid = dpid
        self.state = State(dict(load.state))
        self.ports: dict[int, Port] = {}
        self.time = 0.0
        self._version = load.version
        self._shared = shared
        self._commands: RepeatedCompositeFieldContainer[pb.Command] | None = None
        self._note_ports(load.ports)

    def __repr__(self) -> str:
        """Shows its name, its ports and the size of its state."""
        return f"<Switch {_name(self.dpid)} ports={sorted(self.ports)} state_keys={len(self.state)}>"

    @property
    def cluster(self) -> ClusterState:
        """The application's state of the cluster."""
        return self._shared.cluster if self._shared.rewound is None else self._shared.rewound

    @property
    def links(self) -> list[Link]:
        """The links between all switches, with `App(network=True)`."""
        return self._shared.links

    @property
    def hosts(self) -> list[Host]:
        """The hosts at all switches, with `App(network=True)`."""
        return self._shared.hosts

    def forward(self, actions: str) -> None:
        """Sends the packet of this event on, with actions such as `output:2` or `flood`."""
        self._command().forward = actions

    def at(self, dpid: int) -> Commands:
        """Returns the commands for any switch. Later commands of this event wait until those are carried out."""
        return self if dpid == self.dpid else _Elsewhere(self, dpid)

    def after(self, seconds: float, name: str) -> None:
        """Sets a timer for `App.on_timer`, in place of any other of this name."""
        self._add(timer=pb.Timer(name=name, after_ms=max(round(seconds * 1_000), 0)))

    def every(self, seconds: float, name: str) -> None:
        """Sets a timer that repeats. One that repeats at this interval already stays as it is."""
        self._add(timer=pb.Timer(name=name, after_ms=max(round(seconds * 1_000), 0), repeats=True))

    def cancel(self, name: str) -> None:
        """Ends a timer."""
        self._add(timer=pb.Timer(name=name))

    def background(self, worker: Callable[[Any], object], argument: object = None) -> None:
        """Runs a function of `App.worker`. `App.on_result` gets its result under its name."""
        self._add(work=pb.Named(name=worker.__name__, json=values.encode(argument).decode()))

    def declare(self, dpid: int, name: str, flow: str | None) -> None:
        """Declares a flow at any switch, or takes it back. The log keeps it, and the switch's owner installs it."""
        self._add(declare=pb.Declare(dpid=dpid, name=name, flow=flow))

    def compare_and_set(self, key: str, value: object) -> None:
        """Sets a key of the cluster's state. None deletes it.

        If somebody has changed the key since this node's copy, the event has no effect, and its handler runs again.
        """
        text = None if value is None else values.encode(value).decode()
        self._add(set=pb.Set(key=key, value=text, expects=self.cluster.revision(key)))

    def _command(self) -> pb.Command:
        if self._commands is None:
            raise RuntimeError("a switch takes commands only during its own event; next: switch.at(dpid)")
        return self._commands.add()

    def _note_ports(self, ports: Iterable[pb.Port]) -> None:
        self.ports.update({it.number: Port(it.number, it.name, it.is_up, it.speed_kbps, it.mac) for it in ports})


def _name(dpid: int) -> str:
    return "cluster" if dpid == CLUSTER else name_of(f"{dpid:016x}")
