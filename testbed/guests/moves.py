#!/usr/bin/python3
"""Live moves of real Open vSwitch under unchanged guests: no ping may be lost.

    sudo testbed/guests/moves.py --pox FOLDER --floodlight FOLDER
    sudo testbed/guests/moves.py faucet --moves 10

Both streams of scenarios.py run at 100 pings a second. Afterwards the guest's policy must still hold. Then all guests
are killed, and the pings that need them must stop. Ends with one JSON object; exits 0 only if all is well.
"""

import argparse
import itertools
import random

import lab
import scenarios
from lab import Failure

PINGS_BETWEEN_MOVES = 20


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    scenarios.add_arguments(parser)
    parser.add_argument("--moves", type=int, default=100)
    arguments = parser.parse_args()
    lab.enter()
    results = scenarios.measure_each(arguments, lambda scenario: measure(scenario, arguments.moves))
    lab.finish(results, all(map(is_well, results.values())))


def measure(scenario, moves):
    chance = random.Random(1)
    with scenario.running():
        with scenario.dumps() as dumps, scenario.asked() as asked, scenario.forwarded() as forwarded:
            for switch in itertools.islice(itertools.cycle(scenario.net.switches), moves):
                move(scenario.cluster, switch.dpid, chance)
                asked.wait_for_more(PINGS_BETWEEN_MOVES)
            result = {"moves": moves, "asked": asked.finish(), "forwarded": forwarded.finish(), "dumps": dumps}
        scenario.check_policy()
        check_that_pings_need_guests(scenario)
    return result


def move(cluster, dpid, chance):
    owner = cluster.owners()[dpid]
    target = chance.choice([node for node in cluster.guests if node != owner])
    cluster.ask("migrate", dpid, "--to", str(target))
    lab.wait_until(f"node {target} to own switch {dpid}", lambda: cluster.owners()[dpid] == target)


def check_that_pings_need_guests(scenario):
    for guest in scenario.cluster.guests.values():
        guest.kill()
    with scenario.asked() as pings:
        pings.wait_for_more(50)
    if pings.answered_at:
        raise Failure("pings are answered without any guest, so they prove nothing")


def is_well(result):
    if "error" in result or (result["dumps"] and result["dumps"]["partial"]):
        return False
    return result["asked"]["lost"] == result["forwarded"]["lost"] == 0


if __name__ == "__main__":
    main()
