#!/usr/bin/python3
"""Live moves of real Open vSwitch under unchanged guests: no ping may be lost, and no TCP connection may break.

    sudo testbed/guests/moves.py --pox FOLDER --floodlight FOLDER
    sudo testbed/guests/moves.py faucet --moves 10

Both streams of scenarios.py run at 100 pings a second. A connection is opened before each move, and all stay open.
The permanent flows must stay too. With ofctl_rest, more moves follow while the guests read a large table. Afterwards
the guest's policy must still hold. Then all guests are killed, and the pings that need them must stop. Ends with one
JSON object; exits 0 only if all is well.
"""

# Three Faucets need more than one processor. docs/guests.md: "If guests fall behind, moves are refused, and packets can be lost."
# scenario(long, alone): ryu ryu-stp ryu-rest os-ken os-ken-stp os-ken-rest faucet

import argparse
import itertools
import random

import lab
import scenarios
from lab import Failure

PINGS_BETWEEN_MOVES = 20
MOVES_WITH_DUMPS = 10
# The exit code of `baton` when the cluster has changed nothing.
REFUSED = 4


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    scenarios.add_arguments(parser)
    parser.add_argument("--moves", type=int, default=100)
    arguments = parser.parse_args()
    lab.enter()
    results = scenarios.measure_each(arguments, lambda scenario: measure(scenario, arguments.moves))
    lab.finish(results, all(map(is_well, results.values())))


def measure(scenario, moves):
    mover = Mover(scenario.cluster)
    dumps = scenario.dumps()
    flows = scenario.permanent_flows()
    with scenario.asked() as asked, scenario.forwarded() as forwarded, scenario.connections() as connections:
        for switch in itertools.islice(itertools.cycle(scenario.net.switches), moves):
            connections.open()
            mover.move(switch.dpid)
            asked.wait_for_more(PINGS_BETWEEN_MOVES)
        result = {"moves": moves, "asked": asked.finish(), "forwarded": forwarded.finish()}
        result["connections"] = connections.finish()
    guests = scenario.cluster.ask("status")["guests"]
    result["flows_changed"] = sorted(flows - scenario.permanent_flows())
    result["disagreements"] = [guest["disagreement"] for guest in guests if guest["disagreements"]]
    if dumps:
        for _ in range(MOVES_WITH_DUMPS):
            dumps.read_during_move()
        result["dumps"] = dumps.counts
    scenario.check_policy()
    check_that_pings_need_guests(scenario)
    return {**result, "refusals": mover.refusals}


class Mover:
    """Moves switches to other nodes, in an order that is the same in every run."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.chance = random.Random(1)
        self.refusals = 0

    def move(self, dpid, target=None):
        lab.wait_until(f"a node that accepts switch {dpid}", lambda: self.try_to_move(dpid, target))

    def try_to_move(self, dpid, target):
        """Returns whether the switch has moved: a node refuses it while its guest is behind."""
        owner = self.cluster.owners()[dpid]
        target = target or self.chance.choice([node for node in self.cluster.guests if node != owner])
        code, _, talk = self.cluster.call("migrate", dpid, "--to", str(target))
        if code not in (0, REFUSED):
            raise Failure(f"switch {dpid} does not move to node {target}: {talk}")
        self.refusals += code == REFUSED
        return code == 0


def check_that_pings_need_guests(scenario):
    for guest in scenario.cluster.guests.values():
        guest.kill()
    with scenario.asked() as pings:
        pings.wait_for_more(50)
    if pings.answered_at:
        raise Failure("pings are answered without any guest, so they prove nothing")


def is_well(result):
    if "error" in result or result.get("dumps", {}).get("partial"):
        return False
    is_unchanged = not result["flows_changed"] and not result["connections"]["broken"]
    return is_unchanged and result["asked"]["lost"] == result["forwarded"]["lost"] == 0


if __name__ == "__main__":
    main()
