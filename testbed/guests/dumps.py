"""Reads a large flow table again and again through ofctl_rest, so that moves meet multipart requests under way."""

import itertools
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import lab
from lab import wait_until

COOKIE = 7
FLOWS = 20
# An action takes 16 bytes, and a part of a reply holds 64 KiB: the table needs two parts.
ACTIONS = [{"type": "OUTPUT", "port": 1}] * 210


class Dumps:
    """Adds flows through the owner's guest. A `with` block reads them through each guest in turn."""

    def __init__(self, cluster, dpid):
        self.guests = list(cluster.guests.values())
        self.writer = cluster.guests[cluster.owners()[dpid]]
        self.dpid = int(dpid, 16)
        self.counts = {"whole": 0, "partial": 0}
        self.done = threading.Event()
        for priority in range(FLOWS):
            flow = {"cookie": COOKIE, "table_id": 1, "priority": priority, "actions": ACTIONS}
            lab.http(self.writer.api_port, "/stats/flowentry/add", {"dpid": self.dpid, **flow})
        wait_until(f"{FLOWS} flows at the switch", lambda: self.is_whole(self.writer))

    def __enter__(self):
        self.reader = ThreadPoolExecutor(1).submit(self.read)
        return self.counts

    def __exit__(self, *_):
        self.done.set()
        self.reader.result()

    def read(self):
        for guest in itertools.cycle(self.guests):
            self.counts["whole" if self.is_whole(guest) else "partial"] += 1
            if self.done.is_set():
                return

    def is_whole(self, guest):
        flows = json.loads(lab.http(guest.api_port, f"/stats/flow/{self.dpid}"))[str(self.dpid)]
        return sorted(flow["priority"] for flow in flows if flow["cookie"] == COOKIE) == list(range(FLOWS))
