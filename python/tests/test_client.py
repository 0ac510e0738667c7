"""Each method of the client, on a real cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec
import pytest
from fake import Reply, fake
from lab import until
from msgspec.structs import replace

from baton import Client, Declaration, InvalidRequestError, MigrationAbortedError, NotFoundError, RefusedError

if TYPE_CHECKING:
    from pathlib import Path

TELNET = "priority=100,tcp,tp_dst=23"


def test_the_cluster_and_its_nodes(client: Client) -> None:
    status = client.status(digest=True, ask_down=True)
    assert (status.switches, len(status.digest)) == (4, 16)
    assert [node.id for node in client.nodes(linearizable=True)] == [1, 2, 3, 4, 5]
    assert client.node(2).node.state == "up"


def test_switches(client: Client) -> None:
    switches = client.switches(linearizable=True)
    assert [switch.name for switch in switches] == ["s1", "s2", "s3", "s4"]
    owner = switches[0].owner
    assert owner
    assert switches[0] in client.switches(owner=owner)
    assert len(client.switch("s1").seats) == 5
    assert client.history("s1")[0].from_ is None
    assert {load.dpid for load in client.loads()} <= {switch.dpid for switch in switches}
    for what in ["flows", "ports", "tables"]:
        assert client.dump("s1", what)[0].counters, what


def test_a_switch_moves(client: Client) -> None:
    target = next(node.id for node in client.nodes() if node.id != client.switch("s2").switch.owner)
    assert client.migrate("s2", to=target, dry_run=True).state == "planned"
    migration = client.migrate("s2", to=target, reason="a test")
    assert (migration.outcome, migration.winner, migration.reason) == ("done", target, "a test")
    assert client.migration(migration.id).marks
    assert client.migrations("s2", linearizable=True)[-1].id == migration.id
    assert client.switch("s2", linearizable=True).switch.owner == target
    assert client.migrate("s2", to=target).state == "unchanged"
    with pytest.raises(RefusedError):
        client.cancel(migration.id)
    assert ("migrate", "a test") in [(entry.action, entry.reason) for entry in client.audit().entries]


def test_a_node_is_drained(client: Client) -> None:
    assert client.cordon(1, reason="a test").cordon
    elsewhere = next(switch for switch in client.switches() if switch.owner != 1)
    with pytest.raises(RefusedError, match="node 1"):
        client.migrate(elsewhere.dpid, to=1)
    plan = client.drain(1, reason="a test")
    assert plan.drain
    until(lambda: (drain := client.node(1).node.drain) and drain.state == "done", "the drain has ended")
    assert client.switches(owner=1, linearizable=True) == []
    assert client.uncordon(1).cordon is None


def test_hosts_links_and_paths(client: Client) -> None:
    until(lambda: len(client.hosts()) == len(client.links()) == 8, "each host and each link is known")
    assert len(client.path("10.0.0.1", "10.0.0.5")) == 2, "the switches are a ring"
    first = next(host for host in client.hosts() if "10.0.0.1" in host.addresses)
    visit = client.why("icmp,nw_src=10.0.0.1,nw_dst=10.0.0.2").visits[0]
    assert (visit.dpid, visit.in_port) == (first.dpid, first.port)


def test_flows_are_declared_and_withdrawn(client: Client) -> None:
    group = Declaration(kind="group", spec="group_id=1,type=all,bucket=output:1")
    reply = client.declare("s3", f"{TELNET},actions=drop", group, reason="a test")
    assert reply.names == [TELNET, "1"]

    def are_installed() -> bool:
        return [it.state for it in client.declared("s3")[0].objects] == ["installed"] * 2

    until(are_installed, "the switch has both")
    decision = client.why("tcp,tp_dst=23,in_port=1", at="s3").visits[0].decisions[0]
    assert (decision.whose, decision.name) == ("declared", TELNET)
    with pytest.raises(RefusedError):
        client.declare("s3", "udp,actions=drop", expects=reply.revision + 1)
    client.withdraw("s3", TELNET)
    client.withdraw("s3", "1", kind="group")
    assert client.declared("s3", linearizable=True)[0].objects == []


def test_a_file_is_applied_as_text_or_as_a_dictionary(client: Client, tmp_path: Path) -> None:
    text = f"switches:\n  s9:\n    flows: ['{TELNET},actions=drop']\n"
    planned = client.apply(text, dry_run=True)
    assert planned.differences[0].added == [f"flow {TELNET}"]
    (tmp_path / "site.yaml").write_text(text)
    assert client.apply(tmp_path / "site.yaml", dry_run=True) == planned
    with pytest.raises(InvalidRequestError, match=r"unknown field `rule`.* at line 4 "):
        client.apply(text + "rule: []")
    assert client.apply({"switches": {"s9": {"flows": [f"{TELNET},actions=drop"]}}}) == planned
    assert client.apply("switches: {s9: }", prune=True).differences[0].removed == [f"flow {TELNET}"]


def test_switches_are_labelled_pinned_and_forgotten(client: Client) -> None:
    assert client.label("s4", "lab").tenant == "lab"
    assert client.label("s4", "").tenant == ""
    client.pin("s4", "s4", dry_run=True)
    with pytest.raises(RefusedError, match="has a session"):
        client.forget("s4")


def test_bad_requests_are_explained(client: Client) -> None:
    with pytest.raises(NotFoundError, match="no switch 000000000000004d"):
        client.switch("s77")
    with pytest.raises(NotFoundError, match="no node 9"):
        client.migrate("s1", to=9)
    with pytest.raises(NotFoundError, match="no node 9"):
        client.cordon(9)
    with pytest.raises(InvalidRequestError, match="blub: unknown action"):
        client.declare("s1", "tcp,actions=blub")
    with pytest.raises(InvalidRequestError, match="expected flows, ports, tables"):
        client.dump("s1", "a/../b?c")
    with pytest.raises(NotFoundError, match=r"no host 10\.0\.0\.99 is known"):
        client.path("10.0.0.1", "10.0.0.99")


def test_an_aborted_migration_is_an_error(client: Client) -> None:
    planned = client.migrate("s1", dry_run=True)
    aborted = msgspec.structs.replace(planned, outcome="aborted", aborted_because="the target has gone")
    with fake(Reply(200, msgspec.json.encode(aborted).decode())) as node, Client(node.admin) as other:
        with pytest.raises(MigrationAbortedError, match="the target has gone") as error:
            other.migrate("s1")
        assert error.value.migration == aborted


def test_of_two_writes_of_an_application_s_key_one_wins(client: Client) -> None:
    (first,) = client.set_app_state("mine", "limit", {"most": 3}, expects=0).items
    with pytest.raises(RefusedError, match="read it again"):
        client.set_app_state("mine", "limit", 4, expects=0)
    assert (client.app_state("mine").items, client.apps()) == ([first], [])
    assert client.set_app_state("mine", "limit", None, expects=first.revision).keys == 0


def test_nodes_and_bridges_go_by_their_names(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    # A lab has neither kind of name.
    node, switch = replace(client.nodes()[1], name="west"), replace(client.switches()[2], bridge="leaf")
    monkeypatch.setattr(client, "nodes", lambda: [node])
    monkeypatch.setattr(client, "switches", lambda: [switch])
    record = client.migrate("leaf", to="west")
    assert (record.dpid, record.winner) == (switch.dpid, node.id)
