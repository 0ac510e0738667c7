"""A switch, as a handler sees it."""

from __future__ import annotations

from typing import TYPE_CHECKING, SupportsBytes

from msgspec import json

from . import app_pb2 as pb
from .state import ClusterState, State
from .view import Host, Link, Port

if TYPE_CHECKING:
    from collections.abc import Iterable


class Shared:
    """What is the same at all switches."""

    def __init__(self) -> None:
        """Starts without anything."""
        self.update(pb.Shared())

    def update(self, shared: pb.Shared) -> None:
        """Takes what the node has sent."""
        self.cluster = ClusterState(shared.cluster)
        self.links = [Link(it.from_dpid, it.from_port, it.to_dpid, it.to_port) for it in shared.links]
        self.hosts = [Host(it.mac, it.vlan, it.dpid, it.port, tuple(it.addresses)) for it in shared.hosts]


class Switch:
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
        self._reply: pb.Reply | None = None
        self._note_ports(load.ports)

    @property
    def cluster(self) -> ClusterState:
        """The application's state of the cluster."""
        return self._shared.cluster

    @property
    def links(self) -> list[Link]:
        """The links between all switches, with `App(network=True)`."""
        return self._shared.links

    @property
    def hosts(self) -> list[Host]:
        """The hosts at all switches, with `App(network=True)`."""
        return self._shared.hosts

    def flow(self, flow: str) -> None:
        """Adds a flow, written as for `ovs-ofctl`. With `delete` or `modify` in front, changes this application's."""
        self._open().commands.add(flow=flow)

    def forward(self, actions: str) -> None:
        """Sends the packet of this event on, with actions such as `output:2` or `flood`."""
        self._open().commands.add(forward=actions)

    def send(self, actions: str, data: bytes | SupportsBytes) -> None:
        """Sends a new packet."""
        self._open().commands.add(send=pb.Send(actions=actions, data=bytes(data)))

    def declare(self, dpid: int, name: str, flow: str | None) -> None:
        """Declares a flow at any switch, or takes it back. The log keeps it, and the switch's owner installs it."""
        self._open().commands.add(declare=pb.Declare(dpid=dpid, name=name, flow=flow))

    def compare_and_set(self, key: str, value: object) -> None:
        """Sets a key of the cluster's state, unless somebody has changed it since this node's copy. None deletes it.

        The handler of `App.on_change` sees who has won.
        """
        text = None if value is None else json.encode(value).decode()
        self._open().commands.add(set=pb.Set(key=key, value=text, expects=self.cluster.revision(key)))

    def _open(self) -> pb.Reply:
        if self._reply is None:
            raise RuntimeError("a switch takes commands only during its own event; next: switch.declare()")
        return self._reply

    def _note_ports(self, ports: Iterable[pb.Port]) -> None:
        self.ports.update({it.number: Port(it.number, it.name, it.is_up) for it in ports})
