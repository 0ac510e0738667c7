"""Moves a switch with a client that was generated from the description of the API."""

import sys

from baton_client import Client
from baton_client.api.default import list_switches, migrate
from baton_client.models import MigrateRequest

client = Client(base_url=sys.argv[1], raise_on_unexpected_status=True)
switch = list_switches.sync(client=client).switches[0]
target = next(node for node in switch.connected if node != switch.owner)
record = migrate.sync(client=client, body=MigrateRequest(dpid=switch.dpid, candidates=[target], reason="generated"))
assert (record.state, record.winner) == ("done", target), record
print(f"a generated client moved switch {switch.dpid} to node {target}")
