"""Policies for `baton experiment`: what they are told, and three baselines.

```python
def policy(cluster):
    busy = max(cluster.nodes, key=lambda node: node.load)
    idle = min(cluster.nodes, key=lambda node: node.load)
    return {switch: idle for switch in busy.switches[:1] if switch.load < busy.load - idle.load}
```

`baton` carries a copy of this file and runs it, so it imports only the standard library.
"""

from __future__ import annotations

import atexit
import contextlib
import gc
import importlib
import inspect
import io
import json
import math
import numbers
import os
import random
import sys
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from statistics import fmean
from types import ModuleType
from typing import Any

__all__ = ["Cluster", "Node", "Switch", "elasticon", "nearest", "threshold"]


@dataclass(eq=False)
class Switch:
    """A switch. It is the same object in every call."""

    name: str
    label: str
    delays_ms: dict[int, float]
    """The one-way delay to each node, by its id."""
    owner: int = 0
    load: float = 0.0
    """Its packet-ins in the last second or so."""
    queue: int = 0
    """Those that wait for an answer."""
    response_ms: float | None = None
    """The mean time of its answers since the last call; `None` if it got none."""
    hops: dict[int, int] = field(default_factory=dict)
    """The fewest links to each node that it has a path to, by the node's id."""

    def __hash__(self) -> int:
        """A set then has the same order in every run."""
        return hash(self.name)


@dataclass(eq=False)
class Node:
    """A node. Its load and its queue are those of its switches together."""

    id: int
    capacity: float
    """The packet-ins a second that it can answer; infinite if the experiment gives it no capacity."""
    delays_ms: dict[int, float]
    switches: list[Switch] = field(default_factory=list)
    load: float = 0.0
    queue: int = 0
    response_ms: float | None = None
    """The mean time of the answers to its switches since the last call."""
    hops: dict[int, int] = field(default_factory=dict)

    def __hash__(self) -> int:
        """A set then has the same order in every run."""
        return self.id


@dataclass
class Cluster:
    """The nodes that can take switches now, and all switches."""

    time_s: float
    nodes: list[Node]
    switches: list[Switch]
    min_nodes: int
    max_nodes: int
    links: list[tuple[Switch, Switch]] = field(default_factory=list)


def nearest(cluster: Cluster) -> dict[Switch, Node]:
    """Gives each switch to its nearest node, whatever the load."""

    def best(switch: Switch) -> Node:
        return min(cluster.nodes, key=lambda node: (switch.delays_ms[node.id], node.id != switch.owner))

    return {switch: best(switch) for switch in cluster.switches}


def threshold(cluster: Cluster, limit: float = 0.8) -> dict[Switch, Node]:
    """A node above the limit gives its busiest switches to the least used nodes, as long as those stay below it."""
    used, moves = _utilisations(cluster), {}
    for node in sorted(used, key=used.__getitem__, reverse=True):
        for switch in sorted(node.switches, key=lambda it: it.load, reverse=True):
            target = min(used, key=used.__getitem__)
            if switch.load and used[node] > limit >= used[target] + switch.load / target.capacity:
                used[node] -= switch.load / node.capacity
                used[target] += switch.load / target.capacity
                moves[switch] = target
    return moves


def elasticon(
    cluster: Cluster, low: float = 0.4, high: float = 0.75, gain: float = 0.01
) -> tuple[dict[Switch, Node], int]:
    """After Dixit et al., ANCS 2014. The values of the three parameters are ours.

    It makes the move that lowers the standard deviation of the utilisations most, while that is by `gain` or more.
    The pool then grows if a node is above `high`, and shrinks if two are below `low`.
    """
    used = _utilisations(cluster)
    moves: dict[Switch, Node] = {}
    while best := _best_move(used, moves, gain):
        switch, source, target = best
        used[source] -= switch.load / source.capacity
        used[target] += switch.load / target.capacity
        moves[switch] = target
    grows, shrinks = max(used.values()) > high, sum(it < low for it in used.values()) > 1
    return moves, len(used) + (1 if grows else -1 if shrinks else 0)


def _best_move(used: dict[Node, float], moved: dict[Switch, Node], gain: float) -> tuple[Switch, Node, Node] | None:
    mean, squares = fmean(used.values()), fmean(it * it for it in used.values())

    def deviation(move: tuple[Switch, Node, Node]) -> float:
        switch, source, target = move
        less, more = switch.load / source.capacity, switch.load / target.capacity
        change = less * (less - 2 * used[source]) + more * (more + 2 * used[target])
        return math.sqrt(max(0.0, squares + change / len(used) - (mean + (more - less) / len(used)) ** 2))

    # Among nodes of one capacity, the least used is the best target.
    targets = {node.capacity: node for node in sorted(used, key=used.__getitem__, reverse=True)}.values()
    pairs = [(source, target) for source in used for target in targets if used[source] > used[target]]
    options = ((it, source, target) for source, target in pairs for it in source.switches if it not in moved)
    best = min(options, key=deviation, default=None)
    return best if best and deviation(best) <= math.sqrt(max(0.0, squares - mean**2)) - gain else None


def _utilisations(cluster: Cluster) -> dict[Node, float]:
    if all(math.isinf(node.capacity) for node in cluster.nodes):
        raise ValueError("this policy compares loads with capacities; give the experiment a capacity")
    return {node: node.load / node.capacity for node in cluster.nodes}


def _answer(result: object, cluster: Cluster) -> dict[str, Any]:
    """Checks what a policy has returned."""
    moves, wanted = result if isinstance(result, tuple) else (result, None)
    moves = moves or {}
    if not isinstance(moves, Mapping) or not (wanted is None or isinstance(wanted, numbers.Real)):
        raise TypeError(f"a policy returns a dict from switches to nodes, or that and a number; not {result!r:.200}")
    switches = {key: at for at, it in enumerate(cluster.switches) for key in (it, it.name)}
    ids = {key: node.id for node in cluster.nodes for key in (node, node.id)}
    checked = {}
    for switch, to in moves.items():
        targets = list(to) if isinstance(to, Iterable) else [to]
        if switch not in switches or any(it not in ids for it in targets):
            raise ValueError(f"{switch!r} cannot move to {to!r}: take them from cluster.switches and cluster.nodes")
        checked[switches[switch]] = list(dict.fromkeys(ids[it] for it in targets))
    return {"moves": list(checked.items()), "nodes": None if wanted is None else max(0, math.ceil(float(wanted)))}


def _load(name: str) -> Callable[..., Any]:
    path, _, name = name.rpartition(":")
    sys.path.insert(0, str(Path(path).parent))
    module = ModuleType(Path(path).stem) if path else sys.modules[__name__]
    if path:
        # pickle finds the classes of a registered module.
        if module.__name__ in sys.modules:
            module.__name__ += "_policy"
        sys.modules[module.__name__], module.__file__, sys.argv = module, path, [path]
        exec(compile(Path(path).read_bytes(), path, "exec", dont_inherit=True), vars(module))
    found: Callable[..., Any] | None = vars(module).get(name)
    return found or sys.exit(f"{path} has no function {name}(cluster)")


def _hops(start: Switch, links: list[tuple[Switch, Switch]]) -> dict[Switch, int]:
    neighbours: dict[Switch, list[Switch]] = {}
    for one, other in links:
        neighbours.setdefault(one, []).append(other)
        neighbours.setdefault(other, []).append(one)
    hops, queue = {start: 0}, [start]
    for switch in queue:
        new = {it: hops[switch] + 1 for it in neighbours.get(switch, []) if it not in hops}
        hops.update(new)
        queue.extend(new)
    return hops


def _arguments(policy: Callable[..., Any], given: dict[str, Any]) -> dict[str, Any]:
    """Returns the parameters that a policy takes."""
    known = inspect.signature(policy).parameters
    takes_all = any(it.kind == it.VAR_KEYWORD for it in known.values())
    return {key: value for key, value in given.items() if takes_all or key in known}


def _flush_files() -> None:
    """At its end, Python may close a file of a module before it has written its buffer."""
    for file in [it for it in gc.get_objects() if type(it) in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom)]:
        with contextlib.suppress(OSError, ValueError):
            file.flush()


def _serve(name: str) -> None:
    """Answers each line of JSON with one. What the policy prints goes to standard error."""
    answers = os.fdopen(os.dup(1), "w", buffering=1)
    os.dup2(2, 1)
    atexit.register(_flush_files)
    first = json.loads(sys.stdin.readline())
    random.seed(first["seed"])
    if ":" in name:
        with contextlib.suppress(ImportError):
            importlib.import_module("numpy.random").seed(first["seed"] % 2**32)

    def delays(it: dict[str, Any]) -> dict[int, float]:
        return {node: us / 1000 for node, us in enumerate(it["delays_us"], 1)}

    nodes = {it["id"]: Node(it["id"], it["capacity_per_s"] or math.inf, delays(it)) for it in first["nodes"]}
    switches = [Switch(it["name"], it["label"], delays(it)) for it in first["switches"]]
    named, sites = {it.name: it for it in switches}, {it: switches[at] for it, at in zip(nodes, first["sites"])}
    links = [(named[one], named[other]) for one, other in first["links"]]
    for number, site in sites.items():
        for switch, count in _hops(site, links).items():
            switch.hops[number] = count
        nodes[number].hops = site.hops
    policy = _load(name)
    arguments, before = _arguments(policy, first["parameters"]), [(0, 0)] * len(switches)
    print(json.dumps([key for key in first["parameters"] if key not in arguments]), file=answers)
    for view in map(json.loads, sys.stdin):
        if view.get("is_busy") and not getattr(policy, "every_step", False):
            print("{}", file=answers)
            continue
        counts, sums_ms = dict.fromkeys(nodes, 0), dict.fromkeys(nodes, 0.0)
        for node in nodes.values():
            node.switches = []
        for switch, state, now, then in zip(switches, view["switches"], view["responses"], before):
            switch.owner, switch.load, switch.queue = state
            count, sum_ms = now[0] - then[0], (now[1] - then[1]) / 1000
            switch.response_ms = sum_ms / count if count else None
            nodes[switch.owner].switches.append(switch)
            counts[switch.owner] += count
            sums_ms[switch.owner] += sum_ms
        for node in nodes.values():
            node.load, node.queue = sum(it.load for it in node.switches), sum(it.queue for it in node.switches)
            node.response_ms = sums_ms[node.id] / counts[node.id] if counts[node.id] else None
        before, ready = view["responses"], [nodes[it] for it in view["nodes"]]
        # The policy may sort its lists.
        given, kept = (
            Cluster(view["time_s"], [*ready], [*switches], first["min_nodes"], len(nodes), links) for _ in range(2)
        )
        print(json.dumps(_answer(policy(given, **arguments), kept)), file=answers)


if __name__ == "__main__":
    sys.modules["baton.policy"] = sys.modules[__name__]
    _serve(sys.argv[1])
