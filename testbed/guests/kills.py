#!/usr/bin/python3
"""How long nobody answers after SIGKILL of the owner's node, or of its guest only.

    sudo testbed/guests/kills.py --pox FOLDER --floodlight FOLDER
    sudo testbed/guests/kills.py ryu --times 100

The time runs from the kill to the first of 20 answers in a row, to pings that left after the kill and need the guest.
Pings leave every 10 ms. The victim is started again before the next kill. Ends with one JSON object; exits 0 if answers
came back each time, the installed flows lost no ping, and the guest's policy still holds.
"""

# Three Faucets need more than one processor, and a guest that falls behind answers more packets twice.
# scenario(long, alone): ryu ryu-stp ryu-rest os-ken os-ken-stp os-ken-rest faucet

import argparse
import sys
import time
from contextlib import contextmanager

import lab
import scenarios

# For each switch of the victim.
MOST_TWICE = 32


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    scenarios.add_arguments(parser)
    parser.add_argument("--times", type=int, default=10, help="kills of each kind")
    arguments = parser.parse_args()
    lab.enter()
    results = scenarios.measure_each(arguments, lambda scenario: measure(scenario, arguments.times))
    lab.finish(results, not any("error" in one or one["forwarded"]["lost"] for one in results.values()))


def measure(scenario, times):
    with scenario.forwarded() as forwarded:
        result = {
            "kills": times,
            "node_ms": lab.percentiles([outage_ms(scenario, kill_node) for _ in range(times)]),
            "guest_ms": lab.percentiles([outage_ms(scenario, kill_guest) for _ in range(times)]),
            "forwarded": forwarded.finish(),
        }
    scenario.check_policy()
    return result


def outage_ms(scenario, kill):
    with scenario.asked() as pings:
        pings.wait_for_streak(20)
        owners = scenario.cluster.owners()
        path = [owners[scenario.net[name].dpid] for name in scenario.asked_switches]
        owner = path[0]
        killed_at = time.monotonic()
        with kill(scenario.cluster, owner):
            answered_at = pings.wait_for_streak(20)
    switches = path.count(owner)
    print(f"{pings.duplicates} answers twice; the victim owned {switches} of the switches on their way", file=sys.stderr)
    assert pings.duplicates <= switches * MOST_TWICE, pings.duplicates
    scenario.settle()
    return round(1000 * (answered_at - killed_at))


@contextmanager
def kill_node(cluster, node):
    cluster.processes[node].kill()
    cluster.processes[node].wait()
    yield
    cluster.start_node(node)


@contextmanager
def kill_guest(cluster, node):
    cluster.guests[node].kill()
    yield
    cluster.start_guest(node)
    cluster.guests[node].wait_until_listening()


if __name__ == "__main__":
    main()
