"""The examples, as users run them."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from lab import until
from program import running

from baton import name_of

if TYPE_CHECKING:
    from lab import Lab

    from baton import Client

EXAMPLES = Path(__file__).parent.parent / "examples"
MAX_LINES = 60


def test_switches_move_by_time_of_day(lab: Lab, client: Client) -> None:
    target = next(node.id for node in client.nodes() if node.id != client.switch("s1").switch.owner)
    with running(lab, EXAMPLES / "by_time_of_day.py", f"00:00={target}", "s1") as until_said:
        until_said(f"s1 has moved to node {target}")
    assert client.switch("s1", linearizable=True).switch.owner == target


def test_a_policy_relieves_the_busiest_node(lab: Lab, client: Client) -> None:
    for switch in client.switches():
        client.migrate(switch.dpid, to=1)
    with running(lab, EXAMPLES / "policy.py") as until_said:
        until_said("has moved from node 1")
    assert {switch.owner for switch in client.switches(linearizable=True)} != {1}
    until(lambda: not client.status().migrations, "its last move is over")


@pytest.mark.parametrize(("avoided", "way"), [("s2", "s1, s4, s3"), ("s4", "s1, s2, s3")])
def test_traffic_takes_a_detour(lab: Lab, client: Client, avoided: str, way: str) -> None:
    until(lambda: len(client.hosts()) == 8, "each host is heard")
    with running(lab, EXAMPLES / "detour.py", "10.0.0.1", "10.0.0.5", avoided):
        until(lambda: passed(client) == way, "the switches have the flows")


def passed(client: Client) -> str:
    """Returns the switches that forward by the example's flows."""
    visits = client.why("icmp,nw_src=10.0.0.1,nw_dst=10.0.0.5").visits
    return ", ".join(name_of(visit.dpid) for visit in visits if visit.decisions[0].name.startswith("detour"))


def test_a_switch_learns(lab: Lab, client: Client) -> None:
    def decides() -> str:
        visits = client.why("icmp,nw_src=10.0.0.1,nw_dst=10.0.0.2").visits
        return visits[0].decisions[0].name

    until(lambda: len(client.hosts()) == 8, "each host is heard")
    with running(lab, EXAMPLES / "learning_switch.py", "s1") as until_said:
        until_said("learnt 2 of 2 hosts")
        until(lambda: decides().startswith("learnt"), "the switch forwards by what was learnt")
    client.withdraw("s1", *(f"learnt {host.mac}" for host in client.hosts() if host.dpid.endswith("1")))


def test_a_failed_link_is_told(own_lab: Lab) -> None:
    # Without discovery frames, a link counts as lost after 9 s. The ring then has a hidden loop, and an alarm.
    kinds = ["dl_type=0x88cc", "dl_type=0x88b5"]
    ends = {"s1": 3, "s2": 4}
    with own_lab.client() as client, running(own_lab, EXAMPLES / "link_failure.py") as until_said:
        for switch, port in ends.items():
            client.declare(switch, *(f"priority=60000,in_port={port},{kind},actions=drop" for kind in kinds))
        until_said("link failed: s1 port 3 to s2 port 4\n  traffic goes by s1, s4, s3, s2")


def test_examples_are_short() -> None:
    for example in EXAMPLES.glob("*.py"):
        assert len(example.read_text().splitlines()) < MAX_LINES, example
