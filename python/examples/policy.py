"""A policy of your own: once a second, the busiest node gives one switch to the idlest.

Usage: BATON_ADMIN=10.0.0.1:6655,10.0.0.2:6655 python policy.py
"""

from baton import BatonError, Client

WORTH = 0.05  # of the busiest node's load

client = Client()
states: dict[int, str] = {}
moved: set[str] = set()
for event in client.watch(loads=True):
    states.update({node.id: node.state for node in event.nodes})
    up = [node for node, state in states.items() if state == "up"]
    sums = {node: sum(it.packet_ins_per_s for it in event.loads if it.node == node) for node in up}
    if not event.loads or not sums:
        continue
    busy, idle = max(sums, key=sums.__getitem__), min(sums, key=sums.__getitem__)
    gap = sums[busy] - sums[idle]
    # Each switch moves once at most, and only if that narrows the gap.
    able = [it for it in event.loads if it.node == busy and it.dpid not in moved and 0 < it.packet_ins_per_s < gap]
    if able and gap > WORTH * sums[busy]:
        best = min(able, key=lambda it: abs(it.packet_ins_per_s - gap / 2))
        moved.add(best.dpid)
        try:
            client.migrate(best.dpid, to=idle, reason="my policy")
            print(f"{best.dpid} has moved from node {busy} to {idle}", flush=True)
        except BatonError as error:
            print(f"{best.dpid} stays: {error}", flush=True)
