#!/usr/bin/python3
"""Moves and failovers under guests that decide differently: the switch keeps its choices, and no TCP connection breaks.

    sudo testbed/guests/choices.py --pox FOLDER
    sudo testbed/guests/choices.py random --moves 10

A connection is opened before each move, and all stay open. After each move, the switch's flows, groups and meters must
be what they were. `switch show` must say that the guests disagree. Then the owner's guest is killed, and started again;
the switch must be the same after the failover, and after the move back. The random guest then brings in a new
configuration. Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, waits): random --moves 4 --timeout-ms 5000 --lease-ms 2000
# scenario(long, alone): random ryu-firewall

import argparse
import os
import subprocess
from typing import Any

import lab
import scenarios
from connections import Connections
from lab import Failure, wait_until
from mininet.topo import SingleSwitchTopo
from moves import Mover

SERVICE = "10.0.0.100"
FIRST_CONNECTIONS = 12


class OneSwitch(scenarios.Learning):
    """A client and three servers on one switch."""

    def topology(self) -> SingleSwitchTopo:
        return SingleSwitchTopo(4)

    def prepare_hosts(self) -> None:
        self.net.staticArp()

    def check_start(self) -> None:
        pass

    def connections(self) -> Connections:
        return Connections(self.net["h1"], SERVICE, self.net.get("h2", "h3", "h4"))

    def owner(self) -> int:
        return self.cluster.owners()[self.net["s1"].dpid]

    def tables(self) -> set[str]:
        dumps = ("--no-stats dump-flows", "dump-groups", "dump-meters")
        lines = (line for dump in dumps for line in output("ovs-ofctl", "-O", "OpenFlow13", *dump.split(), "s1"))
        # The description of a meter has two lines.
        return set("\n".join(line for line in lines if "xid=" not in line).replace("=\n", "=").splitlines())

    def restart(self, node: int) -> None:
        self.cluster.guests[node].kill()
        dpid = self.net["s1"].dpid
        has_left = lambda switch: node not in switch["connected"] and switch["owner"] not in (None, node)
        wait_until(f"node {node} to give up the switch", lambda: has_left(self.cluster.switches()[dpid]))
        self.cluster.start_guest(node)
        self.settle()

    def check_new_configuration(self, mover: Mover) -> None:
        pass


class Random(OneSwitch):
    """random_balancer.py."""

    def prepare_hosts(self) -> None:
        super().prepare_hosts()
        self.net["h1"].setARP(SERVICE, "02:00:00:00:00:64")

    def check_new_configuration(self, mover: Mover) -> None:
        has_it = lambda: any("tp_dst=23 " in flow for flow in self.tables())
        node = self.owner()
        os.environ["BLOCKED_PORT"] = "23"
        self.restart(node)
        if has_it():
            raise Failure("a standby's guest has changed the switch")
        mover.move(self.net["s1"].dpid, node)
        wait_until("the new configuration", has_it)


class PoxBalancer(OneSwitch):
    """POX's `misc.ip_loadbalancer`, which finds its servers by ARP."""

    def is_settled(self, guest: Any) -> bool:
        return guest.log.read_text().rpartition("Load Balancer Ready")[2].count(" up") >= 3


class Firewall(OneSwitch):
    """Ryu's `rest_firewall`. It begins with a flow that drops all, which a user deletes through the owner's guest."""

    def check_start(self) -> None:
        port, dpid = self.cluster.guests[self.owner()].api_port, self.net["s1"].dpid
        lab.http(port, f"/firewall/module/enable/{dpid}", method="PUT")
        lab.http(port, f"/firewall/rules/{dpid}", {"dl_type": "IPv4", "nw_proto": "TCP"})

    def connections(self) -> Connections:
        return Connections(self.net["h1"], self.net["h2"].IP(), [self.net["h2"]])


SCENARIOS = {
    "random": Random(f"os-ken {lab.HERE}/random_balancer.py"),
    "ryu-firewall": Firewall("ryu ryu.app.rest_firewall"),
}
POX_BALANCER = PoxBalancer(f"pox misc.ip_loadbalancer --ip={SERVICE} --servers=10.0.0.2,10.0.0.3,10.0.0.4")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    scenarios.add_arguments(parser, default=(*SCENARIOS, "pox"))
    parser.add_argument("--moves", type=int, default=100)
    arguments = parser.parse_args()
    lab.enter()
    results = scenarios.measure_each(arguments, lambda one: measure(one, arguments.moves), SCENARIOS, POX_BALANCER)
    lab.finish(results, not any("error" in one or one["connections"]["broken"] for one in results.values()))


def measure(scenario: OneSwitch, moves: int) -> dict[str, Any]:
    mover, dpid = Mover(scenario.cluster), scenario.net["s1"].dpid

    def keeps_tables(what: str, act: Any, *arguments: Any) -> None:
        before = scenario.tables()
        act(*arguments)
        connections.broken()
        if before != (after := scenario.tables()):
            raise Failure(f"{what} has removed {sorted(before - after)}, and added {sorted(after - before)}")

    with scenario.connections() as connections:
        connections.open(FIRST_CONNECTIONS)
        for number in range(1, moves + 1):
            connections.open()
            keeps_tables(f"move {number}", mover.move, dpid)
        # A failover sends a standby's writes of the last moments. A node that takes the switch by a move forgets them.
        for node in sorted(set(scenario.cluster.guests) - {scenario.owner()}):
            keeps_tables("a move without a new connection", mover.move, dpid, node)
        shown = lambda: output(scenario.cluster.baton, "switch", "show", dpid, **scenario.cluster.credentials())
        wait_until("switch show to say that guests disagree", lambda: any("disagree" in line for line in shown()))
        owner = scenario.owner()
        keeps_tables("a failover", scenario.restart, owner)
        keeps_tables("the move to a restarted guest", mover.move, dpid, owner)
        result = {"moves": moves, "connections": connections.finish(), "objects": len(scenario.tables())}
    scenario.check_new_configuration(mover)
    return result


def output(*command: str, **environment: str) -> list[str]:
    return subprocess.check_output(command, env={**os.environ, **environment}, text=True).splitlines()


if __name__ == "__main__":
    main()
