"""Numbered datagrams between two hosts, counted at the receiver."""

import socket
import threading
import time
from collections import Counter
from itertools import pairwise

from baton import wait_until
from demos.site import inside, spawn

EVERY_S = 0.005


class Stream:
    """Sends for the length of a `with` block."""

    def __init__(self, sender, receiver, address, port, every_s=EVERY_S):
        self.near, self.far = (inside(it, socket.AF_INET, socket.SOCK_DGRAM) for it in (sender, receiver))
        self.near.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        self.far.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.far.bind(("", port))
        self.target, self.every_s, self.is_over = (address, port), every_s, threading.Event()
        self.sent_at, self.heard = [], []

    def __enter__(self):
        spawn(self.receive)
        spawn(self.send)
        return self

    def __exit__(self, *_):
        self.is_over.set()

    def send(self):
        while not self.is_over.wait(self.every_s):
            self.sent_at.append(time.time())
            self.near.sendto(b"%d" % (len(self.sent_at) - 1), self.target)

    def receive(self):
        while not self.is_over.is_set():
            self.heard.append((int(self.far.recv(99)), time.time()))

    def until_flowing(self, count=20):
        """Waits until datagrams arrive that are not sent yet."""
        mark = len(self.sent_at) + count
        wait_until(f"datagrams to {self.target}", lambda: self.heard and self.heard[-1][0] >= mark)

    def gap(self, since):
        """Returns the length and the end of the longest pause with a loss that has ended after a time."""
        pauses = [(at - before, at) for (last, before), (number, at) in pairwise(sorted(self.heard)) if at > since and number > last + 1]
        return max(pauses, default=(0, since))

    def repeated(self):
        return [number for number, times in Counter(number for number, _ in self.heard[:]).items() if times > 1]
