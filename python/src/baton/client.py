"""The commands of `baton` as methods."""

from __future__ import annotations

import getpass
import json
import os
import re
import socket
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar
from urllib.parse import quote

from . import local
from .answers import (
    App,
    AppLine,
    ApplyReply,
    AppState,
    AuditTrail,
    Change,
    Counted,
    Declaration,
    DeclaredObjects,
    DeclareReply,
    DrainPlan,
    Explanation,
    Host,
    Link,
    Load,
    Migration,
    Node,
    NodeDetails,
    Settings,
    Status,
    Switch,
    SwitchDetails,
)
from .answers import Path as NetworkPath
from .errors import InvalidRequestError, MigrationAbortedError
from .names import addresses_of, dpid_of
from .nodes import Nodes
from .tls import context_of
from .watch import Watch

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from types import TracebackType

T = TypeVar("T")

# The slowest rate at which a cluster takes declarations: about one log entry a second.
CHANGES_PER_S = 200
# The time that a node has for a file.
APPLY_S = 600.0


class Client:
    """Asks a cluster.

    Switches go by their name (`"s1"`) or datapath id, nodes by their number. Changes take a `reason` for the
    audit trail, and with `dry_run=True` they are only checked.

    A node answers with what it knows, which may be a moment old. With `linearizable=True` it first catches up with
    everything that any node has confirmed.
    """

    def __init__(
        self,
        admin: str | None = None,
        tls: str | os.PathLike[str] | None = None,
        *,
        timeout: float = 10.0,
        actor: str | None = None,
    ) -> None:
        """Prepares requests to a cluster; nothing is sent yet.

        Args:
            admin: Admin addresses of nodes, tried in order until one answers, like `10.0.0.1:6655,10.0.0.2:6655`.
                By default those of the environment variable `BATON_ADMIN`, or of the lab or Mininet cluster that runs
                on this machine, or else `127.0.0.1:6655`.
            tls: Your certificate folder, made by `baton pki issue person`. By default that of `BATON_TLS`; without
                one, connections are in plain text.
            timeout: Seconds that one node has to answer.
            actor: Who you are, for the audit trail, if no certificate says so. By default `user@host`.

        """
        folder = tls or os.environ.get("BATON_TLS")
        admin = admin or os.environ.get("BATON_ADMIN")
        if not admin:
            found = local.find()
            admin, folder = ",".join(found.admin), folder or found.tls
        addresses = addresses_of(admin)
        self._nodes = Nodes(addresses, context_of(Path(folder)) if folder else None, timeout)
        self._actor = actor or f"{getpass.getuser()}@{socket.gethostname()}"

    def __enter__(self) -> Client:
        """Returns itself."""
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Closes all connections."""
        self.close()

    def close(self) -> None:
        """Closes all connections."""
        self._nodes.close()

    # What happens.

    def status(self, *, digest: bool = False, ask_down: bool = False, bridges: bool = False) -> Status:
        """Returns the health of the cluster.

        Args:
            digest: Also compute the digest of the state.
            ask_down: Also ask nodes that are down for the reason.
            bridges: Also list the bridges that the answering node sees as an OVSDB manager.

        """
        query = {"digest": digest, "ask_down": ask_down, "bridges": bridges}
        return self._nodes.read("/v1/status", Status, query=query)

    def watch(self, since: int | None = None, *, loads: bool = False, patience: float = 30.0) -> Watch:
        """Follows everything that happens, at whichever node is there.

        Args:
            since: Revision of the last event that you know. Without it, the first event has the whole state.
            loads: Also get an event with the load of every switch, once a second.
            patience: Seconds without any node after which `UnavailableError` is raised.

        """
        return Watch(self._nodes, since, patience, loads=loads)

    def audit(self, since: int = 0, *, linearizable: bool = False) -> AuditTrail:
        """Returns the audit trail after the entry number `since`."""
        return self._nodes.read("/v1/audit", AuditTrail, query={"since": since, "linearizable": linearizable})

    # Nodes.

    def nodes(self, *, linearizable: bool = False) -> list[Node]:
        """Returns all nodes that have ever registered and were not removed."""
        return self._nodes.read("/v1/nodes", list[Node], "nodes", {"linearizable": linearizable})

    def node(self, node: int | str) -> NodeDetails:
        """Returns a node with its cordon, and its running or last drain."""
        return self._nodes.read(f"/v1/nodes/{self._number(node):d}", NodeDetails)

    def cordon(self, node: int | str, *, reason: str = "", dry_run: bool = False) -> NodeDetails:
        """Stops assigning switches to a node. It keeps those that it owns."""
        return self._change("POST", f"/v1/nodes/{self._number(node):d}/cordon", NodeDetails, reason, dry_run)

    def uncordon(self, node: int | str, *, reason: str = "", dry_run: bool = False) -> NodeDetails:
        """Allows a node to receive switches again, and cancels its drain."""
        return self._change("POST", f"/v1/nodes/{self._number(node):d}/uncordon", NodeDetails, reason, dry_run)

    def lead(self, node: int | str, *, reason: str = "", dry_run: bool = False) -> NodeDetails:
        """Makes a node the leader; it gets a vote if it has none."""
        return self._change("POST", f"/v1/nodes/{self._number(node):d}/lead", NodeDetails, reason, dry_run)

    def drain(
        self, node: int | str, *, parallel: int = 4, deadline: float = 60.0, reason: str = "", dry_run: bool = False
    ) -> DrainPlan:
        """Begins to move all switches of a node to other nodes; `node(…).node.drain` shows the progress.

        Args:
            node: Number or name of the node, which stays cordoned.
            parallel: Switches that move at the same time.
            deadline: Seconds that the drain has.
            reason: Reason for the audit trail.
            dry_run: Only plan the drain.

        """
        limits = {"parallel": parallel, "deadline_ms": _ms(deadline)}
        return self._change("POST", f"/v1/nodes/{self._number(node):d}/drain", DrainPlan, reason, dry_run, limits)

    # Switches.

    def switches(self, *, owner: int | str | None = None, linearizable: bool = False) -> list[Switch]:
        """Returns all switches that have ever connected, or those that a node owns."""
        query = {"owner": None if owner is None else self._number(owner), "linearizable": linearizable}
        return self._nodes.read("/v1/switches", list[Switch], "switches", query)

    def switch(self, switch: str | int, *, linearizable: bool = False) -> SwitchDetails:
        """Returns a switch with its sessions."""
        return self._nodes.read(self._path(switch), SwitchDetails, query={"linearizable": linearizable})

    def history(self, switch: str | int, *, linearizable: bool = False) -> list[Change]:
        """Returns the changes of a switch's owner, oldest first."""
        query = {"linearizable": linearizable}
        return self._nodes.read(self._path(switch, "history"), list[Change], "changes", query)

    def dump(self, switch: str | int, what: str = "flows") -> list[Counted]:
        """Asks a switch for its flows, ports, tables, groups, meters or queues, with their counters."""
        return self._nodes.read(self._path(switch, "counters", what), list[Counted], "rows")

    def loads(self) -> list[Load]:
        """Returns how many packet-ins each switch has sent to its owner."""
        return self._nodes.read("/v1/loads", list[Load], "loads")

    def settings(self) -> Settings:
        """Returns the settings of the cluster, and the switches that have their own."""
        return self._nodes.read("/v1/settings", Settings, query={"linearizable": True})

    def change_settings(
        self,
        switch: str | int | None = None,
        *,
        delivery: str | None = None,
        protocol: str | None = None,
        standbys: int | str | None = None,
        reason: str = "",
        dry_run: bool = False,
    ) -> Settings:
        """Changes settings of the cluster, or the delivery of one switch, which may be `default`."""
        body = {"dpid": None if switch is None else self._dpid(switch), "delivery": delivery, "protocol": protocol}
        if standbys is not None:
            body["standbys"] = str(standbys)
        return self._change("POST", "/v1/settings", Settings, reason, dry_run, body)

    def apps(self) -> list[App]:
        """Returns the users' applications at every node that answers."""
        return self._nodes.read("/v1/apps", list[App], "apps")

    def app_logs(self, app: str) -> list[AppLine]:
        """Returns the last lines that an application has printed at each node."""
        return self._nodes.read(f"/v1/apps/{quote(app, safe='')}/logs", list[AppLine], "lines")

    def reload_app(self, app: str, node: int | str, *, reason: str = "", dry_run: bool = False) -> App:
        """Starts an application's file anew at one node. The running copy stays if the new one is refused."""
        return self._change(
            "POST", f"/v1/apps/{quote(app, safe='')}/reload", App, reason, dry_run, {"node": self._number(node)}
        )

    def app_state(self, app: str, switch: str | int | None = None) -> AppState:
        """Returns an application's state of the cluster, or of one switch."""
        query = {"dpid": None if switch is None else self._dpid(switch)}
        return self._nodes.read(f"/v1/apps/{quote(app, safe='')}/state", AppState, query=query)

    def set_app_state(
        self, app: str, key: str, value: object, *, expects: int | None = None, reason: str = "", dry_run: bool = False
    ) -> AppState:
        """Sets a key of an application's state of the cluster, if it has the revision `expects`. None deletes it."""
        body = {"key": key, "value": None if value is None else json.dumps(value), "expects": expects}
        return self._change("POST", f"/v1/apps/{quote(app, safe='')}/state", AppState, reason, dry_run, body)

    def label(self, switch: str | int, tenant: str, *, reason: str = "", dry_run: bool = False) -> Switch:
        """Assigns a switch to a tenant, or to none if `tenant` is empty."""
        return self._change("PUT", self._path(switch, "tenant"), Switch, reason, dry_run, {"tenant": tenant})

    def pin(self, switch: str | int, certificate: str | None, *, reason: str = "", dry_run: bool = False) -> None:
        """Binds a switch to the certificate with this name, or with `None` to no certificate any more."""
        self._change("PUT", self._path(switch, "pin"), dict, reason, dry_run, {"certificate": certificate})

    def forget(self, switch: str | int, *, reason: str = "", dry_run: bool = False) -> None:
        """Deletes a switch that will not return."""
        self._change("DELETE", self._path(switch), dict, reason, dry_run)

    # Migrations.

    def migrate(
        self,
        switch: str | int,
        to: int | str | None = None,
        *,
        candidates: Iterable[int | str] = (),
        protocol: str = "erc",
        deadline: float = 10.0,
        finish_backlog: bool = False,
        reason: str = "",
        dry_run: bool = False,
    ) -> Migration:
        """Moves a switch to another node, and returns once it has moved.

        Args:
            switch: The switch.
            to: Node that receives the switch. Without it and `candidates`, the best node does.
            candidates: Nodes of which one receives the switch.
            protocol: Protocol of the hand-over.
            deadline: Seconds until the commit; later, the migration is aborted.
            finish_backlog: The owner answers the packet-ins that wait there. `deadline` then limits only this call.
            reason: Reason for the audit trail.
            dry_run: Only check whether the switch could move.

        Raises:
            MigrationAbortedError: The switch has not moved.

        """
        nodes = [self._number(node) for node in (candidates if to is None else [to])]
        wish = {
            "dpid": self._dpid(switch),
            "candidates": nodes,
            "auto": 0 if nodes else 1,
            "protocol": protocol,
            "deadline_ms": _ms(deadline),
        }
        if finish_backlog:
            wish["finish_backlog"] = True
        record = self._change("POST", "/v1/migrations", Migration, reason, dry_run, wish, patience=deadline)
        if record.outcome == "aborted":
            raise MigrationAbortedError(record)
        return record

    def migrations(
        self, switch: str | int | None = None, *, running: bool = False, linearizable: bool = False
    ) -> list[Migration]:
        """Returns running migrations and the last finished ones, oldest first."""
        dpid = None if switch is None else self._dpid(switch)
        query = {"dpid": dpid, "running": running, "linearizable": linearizable}
        return self._nodes.read("/v1/migrations", list[Migration], "migrations", query)

    def migration(self, migration: int, *, linearizable: bool = False) -> Migration:
        """Returns one migration, with what each party did."""
        query = {"linearizable": linearizable}
        return self._nodes.read(f"/v1/migrations/{migration:d}", Migration, query=query)

    def cancel(self, migration: int, *, reason: str = "", dry_run: bool = False) -> Migration:
        """Cancels a migration that is not committed yet."""
        return self._change("DELETE", f"/v1/migrations/{migration:d}", Migration, reason, dry_run)

    # The network.

    def hosts(self) -> list[Host]:
        """Returns all hosts that switches have heard."""
        return self._nodes.read("/v1/hosts", list[Host], "hosts")

    def links(self) -> list[Link]:
        """Returns the links between switches; most appear twice, once in each direction."""
        return self._nodes.read("/v1/links", list[Link], "links")

    def path(self, source: str, target: str, *, vlan: int | None = None) -> list[NetworkPath]:
        """Returns the shortest paths between two hosts, which go by an IP or Ethernet address."""
        query = {"from": source, "to": target, "vlan": vlan}
        return self._nodes.read("/v1/paths", list[NetworkPath], "paths", query)

    def why(self, packet: str, *, at: str | int | None = None) -> Explanation:
        """Explains what happens to a packet, and which flows decide.

        Args:
            packet: Headers as `ovs-ofctl` writes a match, like `tcp,nw_src=10.0.0.1,nw_dst=10.0.0.2,tp_dst=80`.
            at: Switch that the packet enters first, if not that of the sender.

        """
        dpid = None if at is None else self._dpid(at)
        return self._nodes.read("/v1/why", Explanation, query={"packet": packet, "dpid": dpid})

    # What is declared.

    def declared(
        self,
        switch: str | int | None = None,
        *,
        kind: str | None = None,
        states: bool = True,
        linearizable: bool = False,
    ) -> list[DeclaredObjects]:
        """Returns what is declared, by switch.

        Args:
            switch: Only this switch.
            kind: Only flow, group, meter or port.
            states: Also ask the switches' owners whether the switches have it.
            linearizable: Catch up first.

        """
        dpid = None if switch is None else self._dpid(switch)
        query = {"dpid": dpid, "kind": kind, "states": states, "linearizable": linearizable}
        return self._nodes.read("/v1/declared", list[DeclaredObjects], "switches", query)

    def declare(
        self,
        switch: str | int,
        *wishes: str | Declaration,
        expects: int | None = None,
        reason: str = "",
        dry_run: bool = False,
    ) -> DeclareReply:
        """Declares what a switch should have. Baton keeps it there, through migrations and restarts.

        Args:
            switch: The switch, which need not have connected yet.
            wishes: Flows as `ovs-ofctl` writes them, or a `Declaration` for anything else.
            expects: Refuse unless the declarations of the switch have this revision.
            reason: Reason for the audit trail.
            dry_run: Only check.

        """
        changes = [Declaration(spec=wish) if isinstance(wish, str) else wish for wish in wishes]
        body = {"changes": changes, "expects": expects}
        patience = len(changes) / CHANGES_PER_S
        return self._change("POST", self._path(switch, "declared"), DeclareReply, reason, dry_run, body, patience)

    def withdraw(
        self, switch: str | int, *names: str, kind: str = "flow", reason: str = "", dry_run: bool = False
    ) -> DeclareReply:
        """Takes declarations back, by the names that `declare` has returned."""
        wishes = [Declaration(kind=kind, name=name) for name in names]
        return self.declare(switch, *wishes, reason=reason, dry_run=dry_run)

    def apply(
        self,
        file: str | bytes | Path | Mapping[str, object],
        *,
        prune: bool = False,
        wait: float = 60.0,
        reason: str = "",
        dry_run: bool = False,
    ) -> ApplyReply:
        """Changes what differs between a file and the cluster. A mistake anywhere in it changes nothing.

        Args:
            file: The text of a file for `baton apply`, in YAML or JSON, or the same as a dictionary, or its `Path`.
            prune: Also remove what the file omits from its switches and sections.
            wait: Seconds that the file's services have to come into force; 0 does not wait.
            reason: Reason for the audit trail.
            dry_run: Only check, and tell what would change.

        """
        query = {"prune": prune, "wait_ms": _ms(wait), "actor": self._actor, "reason": reason, "dry_run": dry_run}
        text = file.read_bytes() if isinstance(file, Path) else file
        body = text.encode() if isinstance(text, str) else text
        return self._nodes.change("POST", "/v1/apply", ApplyReply, body, APPLY_S, query)

    def _change(
        self,
        verb: str,
        path: str,
        answer: type[T],
        reason: str,
        dry_run: bool,
        body: Mapping[str, object] | None = None,
        patience: float = 0.0,
    ) -> T:
        asked = {"actor": self._actor, "reason": reason, "dry_run": dry_run, **(body or {})}
        return self._nodes.change(verb, path, answer, asked, patience)

    def _path(self, switch: str | int, *rest: str) -> str:
        """Returns the path of a switch, or of something below it."""
        return "/".join(["/v1/switches", self._dpid(switch), *(quote(part, safe="") for part in rest)])

    def _dpid(self, switch: str | int) -> str:
        """Returns a switch as the API takes it. Text that is no id may be the name of one connected bridge."""
        # Only the node knows whether a name like s16 or e1 is that of a bridge with another id.
        if isinstance(switch, str) and re.fullmatch(r"s[0-9]+|[a-f][0-9a-f]{0,14}", switch, re.IGNORECASE):
            return switch
        try:
            return dpid_of(switch)
        except InvalidRequestError:
            named = [known.dpid for known in self.switches() if known.bridge == switch]
            if len(named) != 1:
                raise
            return named[0]

    def _number(self, node: int | str) -> int:
        """Returns the number of a node, which may be given by its name."""
        if not isinstance(node, str):
            return node
        for known in self.nodes():
            if node and node in (known.name, str(known.id)):
                return known.id
        raise InvalidRequestError(f"no node has the name {node!r}")


def _ms(seconds: float) -> int:
    return round(seconds * 1_000)
