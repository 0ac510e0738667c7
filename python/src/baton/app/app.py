"""The handlers of an application."""

from __future__ import annotations

import enum
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from .switch import Switch
    from .view import Packet, Port


class Verdict(enum.Enum):
    """What a handler of packets may return. If it returns None, nobody else gets the packet."""

    PASS = enum.auto()


PASS = Verdict.PASS
"""The next application gets the packet, and after the last one Baton's forwarding."""

OnSwitch = TypeVar("OnSwitch", bound="Callable[[Switch], None]")
OnPacket = TypeVar("OnPacket", bound="Callable[[Switch, Packet], Verdict | None]")
OnPort = TypeVar("OnPort", bound="Callable[[Switch, Port], None]")
OnText = TypeVar("OnText", bound="Callable[[Switch, str], None]")
OnUpgrade = TypeVar("OnUpgrade", bound="Callable[[Switch, int], None]")
OnLost = TypeVar("OnLost", bound="Callable[[int], None]")
Handler = TypeVar("Handler", bound=Callable[..., Any])


class App:
    """An application. Its decorators register one handler for each kind of event."""

    def __init__(self, *, version: int = 0, oldest: int | None = None, network: bool = False) -> None:
        """Describes the application.

        Args:
            version: The version of the state that it writes.
            oldest: The oldest version that `on_upgrade` converts; by default all, if there is such a handler.
                A node takes no switch whose state is older, or newer than `version`.
            network: Whether it wants to see links and hosts.
        """
        self.version = version
        self.network = network
        self.handlers: dict[str, Callable[..., Any]] = {}
        self._oldest = oldest

    @property
    def oldest(self) -> int:
        """The oldest version of the state that it takes."""
        if self._oldest is not None:
            return self._oldest
        return 0 if "upgrade" in self.handlers else self.version

    def on_gained(self, handler: OnSwitch) -> OnSwitch:
        """This copy serves the switch from now on. The switch may have lost its flows."""
        return self._register("gained", handler)

    def on_lost(self, handler: OnLost) -> OnLost:
        """Another node serves the switch with this datapath id from now on."""
        return self._register("lost", handler)

    def on_upgrade(self, handler: OnUpgrade) -> OnUpgrade:
        """Converts state of the given older version, just before `on_gained`."""
        return self._register("upgrade", handler)

    def on_packet(self, handler: OnPacket) -> OnPacket:
        """The switch has sent a packet."""
        return self._register("packet", handler)

    def on_port(self, handler: OnPort) -> OnPort:
        """A port has come, gone or changed."""
        return self._register("port", handler)

    def on_flow_removed(self, handler: OnText) -> OnText:
        """A flow of this application with `send_flow_rem` and this match is gone."""
        return self._register("flow_removed", handler)

    def on_error(self, handler: OnText) -> OnText:
        """The switch has refused a flow of this application. The node logs that too."""
        return self._register("error", handler)

    def on_tick(self, handler: OnSwitch) -> OnSwitch:
        """About a second has passed."""
        return self._register("tick", handler)

    def on_change(self, handler: OnSwitch) -> OnSwitch:
        """The cluster's state, the links or the hosts have changed."""
        return self._register("changed", handler)

    def _register(self, event: str, handler: Handler) -> Handler:
        if event in self.handlers:
            raise ValueError(f"the event {event} has the handler {self.handlers[event].__name__} already")
        self.handlers[event] = handler
        return handler
