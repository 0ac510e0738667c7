"""Reads a large flow table through ofctl_rest while its switch moves.

A switch answers within a millisecond, so a move would rarely meet a request by chance. The switch is therefore stopped
until the request of every guest waits in its socket, and the migration has opened.
"""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import lab
from harness import stopped, switch_process
from lab import wait_until

COOKIE = 7
FLOWS = 20
# An action takes 16 bytes, and a part of a reply holds 64 KiB: the table needs two parts.
ACTIONS = [{"type": "OUTPUT", "port": 1}] * 210
REQUEST_BYTES = 56


class Dumps:
    """Adds flows through the owner's guest, and reads them through all guests."""

    def __init__(self, cluster, dpid):
        self.cluster = cluster
        self.dpid = dpid
        self.counts = {"whole": 0, "partial": 0}
        writer = cluster.guests[cluster.owners()[dpid]]
        for priority in range(FLOWS):
            flow = {"cookie": COOKIE, "table_id": 1, "priority": priority, "actions": ACTIONS}
            lab.http(writer.api_port, "/stats/flowentry/add", {"dpid": int(dpid, 16), **flow})
        wait_until(f"{FLOWS} flows at the switch", lambda: self.is_whole(writer))

    def read_during_move(self):
        """Asks through the guests of the source, the target and the third node."""
        guests = self.cluster.guests
        target = self.cluster.owners()[self.dpid] % len(guests) + 1
        with ThreadPoolExecutor(len(guests)) as pool, stopped(switch_process()):
            answers = pool.map(self.is_whole, guests.values())
            wait_until("the requests to reach the switch", lambda: all(map(self.has_asked, guests)))
            code, _, talk = self.cluster.call("migrate", self.dpid, "--to", str(target), "--no-wait")
        if code != 0:
            raise lab.Failure(f"switch {self.dpid} does not move to node {target}: {talk}")
        for is_whole in answers:
            self.counts["whole" if is_whole else "partial"] += 1
        wait_until("the end of the move", lambda: self.is_at(target))

    def has_asked(self, node):
        command = ["ss", "-Htn", f"dport = :{self.cluster.openflow_port(node)}"]
        sockets = subprocess.check_output(command, text=True).splitlines()
        return any(int(line.split()[1]) >= REQUEST_BYTES for line in sockets)

    def is_at(self, node):
        switch = self.cluster.switches()[self.dpid]
        return switch["owner"] == node and switch["migration"] is None

    def is_whole(self, guest):
        (flows,) = json.loads(lab.http(guest.api_port, f"/stats/flow/{int(self.dpid, 16)}")).values()
        return sorted(flow["priority"] for flow in flows if flow["cookie"] == COOKIE) == list(range(FLOWS))
