"""Reads a large flow table again and again through ofctl_rest, so that moves meet multipart requests under way."""

import base64
import itertools
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import lab
from lab import wait_until

COOKIE = 7
FLOWS = 40
# Nicira's action "note" (8) pads a flow to 2 KiB, so that a reply has two parts and is still quick to parse.
NOTE = base64.b64encode(b"\0\x08".ljust(2048, b"\0")).decode()
ACTIONS = [{"type": "EXPERIMENTER", "experimenter": 0x2320, "data": NOTE, "data_type": "base64"}]


class Dumps:
    """Adds flows through the owner's guest, and reads them through each guest in turn during a `with` block."""

    def __init__(self, cluster, dpid):
        self.guests = list(cluster.guests.values())
        self.writer = cluster.guests[cluster.owners()[dpid]]
        self.dpid = int(dpid, 16)
        self.counts = {"whole": 0, "partial": 0}
        self.done = threading.Event()

    def __enter__(self):
        for priority in range(FLOWS):
            flow = {"cookie": COOKIE, "table_id": 1, "priority": priority, "actions": ACTIONS}
            lab.http(self.writer.api_port, "/stats/flowentry/add", {"dpid": self.dpid, **flow})
        wait_until(f"{FLOWS} flows at the switch", lambda: self.is_whole(self.writer))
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
