#!/usr/bin/env python3
"""Measures lines of switches: how soon they forward, and what they cost Open vSwitch while nothing happens.

    sudo testbed/mininet/lines.py start [--switches 100 200] [--rounds 7]
    sudo testbed/mininet/lines.py idle [--switches 60] [--rounds 7]

`start` counts the seconds from the end of `net.start()` until 20 random pairs of hosts have pinged each other.
`idle` takes the processor time of Open vSwitch while no host sends. Both also measure the same line as plain bridges.
Ends with one JSON object, which has the medians of the shuffled rounds.
"""

# scenario(long, alone): idle --rounds 1
# scenario(long, alone): start --switches 20 --rounds 1

import argparse
import json
import random
import statistics
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

import sandbox
from baton import wait_until
from harness import Line, Net, say, switch_seconds
from mininet.net import Mininet
from mininet.node import Host, OVSBridge

PAIRS = 20
LIMIT_S = 300
# Open vSwitch keeps the datapath flows of the pings for 10 s.
REST_S = 12
WATCH_S = 6


def answers(one: Host, other: Host) -> bool:
    return "bytes from" in one.cmd(f"ping -n -c 1 -W 20 {other.IP()}")


def await_pairs(net: Mininet) -> None:
    pairs = random.Random(1)
    for _ in range(PAIRS):
        wait_until("a ping", partial(answers, *pairs.sample(net.hosts, 2)), LIMIT_S)


@contextmanager
def line(switches: int, is_plain: bool) -> Iterator[Mininet]:
    net = Mininet(Line(switches), partial(OVSBridge, datapath="user"), controller=None) if is_plain else Net(Line(switches))
    try:
        net.start()
        yield net
    finally:
        net.stop()


def start_s(switches: int, is_plain: bool) -> float:
    with line(switches, is_plain) as net:
        began = time.monotonic()
        await_pairs(net)
        return time.monotonic() - began


def idle_cores(switches: int, is_plain: bool) -> float:
    with line(switches, is_plain) as net:
        # Linux solicits routers at growing intervals. A round of those floods would cost more than all the rest.
        for node in (*net.hosts, net.switches[0]):
            node.cmd("sysctl -w net.ipv6.conf.all.disable_ipv6=1")
        await_pairs(net)
        time.sleep(REST_S)
        before = switch_seconds()
        time.sleep(WATCH_S)
        return (switch_seconds() - before) / WATCH_S


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=["start", "idle"])
    parser.add_argument("--switches", type=int, nargs="+")
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    sandbox.enter()
    measure, sizes, unit = (start_s, [100, 200], "s") if options.what == "start" else (idle_cores, [60], "cores")
    cases = {
        f"{kind}_{size}_{unit}": partial(measure, size, kind == "plain") for size in options.switches or sizes for kind in ("baton", "plain")
    }
    figures: dict[str, list[float]] = {name: [] for name in cases}
    for _ in range(options.rounds):
        for name in random.sample(list(cases), len(cases)):
            figures[name].append(cases[name]())
            say(f"{name}: {figures[name][-1]:.2f}")
    print(json.dumps({name: round(statistics.median(it), 3) for name, it in figures.items()}), flush=True)


if __name__ == "__main__":
    main()
