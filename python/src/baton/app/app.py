"""The handlers of an application."""

from __future__ import annotations

import enum
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from .endpoint import Request
    from .switch import Switch
    from .view import Packet, Port, RemovedFlow


class Verdict(enum.Enum):
    """What a handler of packets may return. If it returns None, nobody else gets the packet."""

    PASS = enum.auto()


PASS = Verdict.PASS
"""The next application gets the packet, and after the last one Baton's forwarding."""

OnSwitch = TypeVar("OnSwitch", bound="Callable[[Switch], None]")
OnPacket = TypeVar("OnPacket", bound="Callable[[Switch, Packet], Verdict | None]")
OnPort = TypeVar("OnPort", bound="Callable[[Switch, Port], None]")
OnText = TypeVar("OnText", bound="Callable[[Switch, str], None]")
OnRemoved = TypeVar("OnRemoved", bound="Callable[[Switch, RemovedFlow], None]")
OnResult = TypeVar("OnResult", bound="Callable[[Switch, str, Any], None]")
OnRequest = TypeVar("OnRequest", bound="Callable[[Switch, Request], object]")
Worker = TypeVar("Worker", bound="Callable[[Any], object]")
OnUpgrade = TypeVar("OnUpgrade", bound="Callable[[Switch, int], None]")
OnLost = TypeVar("OnLost", bound="Callable[[int], None]")
Handler = TypeVar("Handler", bound=Callable[..., Any])


class Handlers:
    """Decorators that register one handler for each kind of event. Switches and the cluster's copy have these."""

    def __init__(self) -> None:
        """Starts without handlers."""
        self.handlers: dict[str, Callable[..., Any]] = {}

    def on_gained(self, handler: OnSwitch) -> OnSwitch:
        """This copy serves from now on. A switch may have lost its flows."""
        return self._register("gained", handler)

    def on_lost(self, handler: OnLost) -> OnLost:
        """Another node serves the switch with this datapath id from now on."""
        return self._register("lost", handler)

    def on_upgrade(self, handler: OnUpgrade) -> OnUpgrade:
        """Converts state of the given older version, just before `on_gained`."""
        return self._register("upgrade", handler)

    def on_error(self, handler: OnText) -> OnText:
        """A switch has refused a command, or a question or background work has failed. The node logs that too."""
        return self._register("error", handler)

    def on_change(self, handler: OnSwitch) -> OnSwitch:
        """The cluster's state, the links or the hosts have changed."""
        return self._register("changed", handler)

    def on_timer(self, handler: OnText) -> OnText:
        """The timer with this name is due."""
        return self._register("timer", handler)

    def on_result(self, handler: OnResult) -> OnResult:
        """The question or the background work with this name has this result."""
        return self._register("result", handler)

    def _register(self, event: str, handler: Handler) -> Handler:
        if event in self.handlers:
            raise ValueError(f"the event {event} has the handler {self.handlers[event].__name__} already")
        self.handlers[event] = handler
        return handler


class ClusterHandlers(Handlers):
    """The handlers of the one copy for the whole cluster. It is a `Switch` without ports, whose state is durable."""

    def on_request(self, handler: OnRequest) -> OnRequest:
        """Answers a call of `/apps/NAME/…` at any node, with a value for JSON or a `Response`."""
        return self._register("request", handler)


class App(Handlers):
    """An application, with the handlers for each switch.

    Attributes:
        cluster: The handlers of its copy for the whole cluster.
    """

    def __init__(
        self,
        *,
        version: int = 0,
        oldest: int | None = None,
        network: bool = False,
        guards: bool = True,
        durable: bool | str | Iterable[str] = False,
    ) -> None:
        """Describes the application.

        Args:
            version: The version of the state that it writes.
            oldest: The oldest version that `on_upgrade` converts; by default all, if there is such a handler.
                A node takes no switch whose state is older, or newer than `version`.
            network: Whether it wants to see links and hosts.
            guards: Whether its packets are dropped while it is down.
                Set it to False if it only observes: they then skip it.
            durable: The beginnings of the keys of `switch.state` that survive a stop of all nodes; True for all keys.
        """
        super().__init__()
        self.version = version
        self.network = network
        self.guards = guards
        if isinstance(durable, bool):
            durable = [""] if durable else []
        self.durable = (durable,) if isinstance(durable, str) else tuple(durable)
        self.cluster = ClusterHandlers()
        self.workers: dict[str, Callable[[Any], object]] = {}
        self._oldest = oldest
        # The modules as they were when its file was loaded. They have the classes of stored values.
        self._modules: dict[str, object] = {}

    @property
    def oldest(self) -> int:
        """The oldest version of the state that it takes."""
        if self._oldest is not None:
            return self._oldest
        return 0 if "upgrade" in self.handlers or "upgrade" in self.cluster.handlers else self.version

    def on_packet(self, handler: OnPacket) -> OnPacket:
        """The switch has sent a packet."""
        return self._register("packet", handler)

    def on_port(self, handler: OnPort) -> OnPort:
        """A port has come, gone or changed."""
        return self._register("port", handler)

    def on_flow_removed(self, handler: OnRemoved) -> OnRemoved:
        """A flow of this application with `send_flow_rem` is gone."""
        return self._register("flow_removed", handler)

    def on_tick(self, handler: OnSwitch) -> OnSwitch:
        """About a second has passed."""
        return self._register("tick", handler)

    def worker(self, function: Worker) -> Worker:
        """Lets `Switch.background` run this function in a thread. After a migration or a crash it may run again."""
        self.workers[function.__name__] = function
        return function
