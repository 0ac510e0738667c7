#!/usr/bin/env python3
"""Tells a host of a training job when to send. It needs only Python's own library, and clocks that agree to a few milliseconds.

A job calls `Turns.wait` before each burst. Run as a program, this is one host of a ring that only sleeps and sends, and prints its mean round:

    baton app state schedules -o json > state.json
    agent.py state.json JOB --ring 10.0.0.1,10.0.0.2 --rank 0
"""

from __future__ import annotations

import argparse
import bisect
import json
import socket
import struct
import sys
import threading
import time
from pathlib import Path

PORT = 5_201
CONNECT_WITHIN_S = 60
SO_MAX_PACING_RATE = 47


class Turns:
    """The start times of one job."""

    def __init__(self, state: Path, job: str) -> None:
        values = {item["key"]: item["value"] for item in json.loads(state.read_text(encoding="utf-8-sig"))["items"]}
        if f"job/{job}" not in values:
            raise LookupError(f"{state} has no plan for the job {job}; next: baton app list")
        self.plan = json.loads(values[f"job/{job}"])
        self.last_ms = time.time() * 1e3

    def wait(self) -> None:
        """Returns at the job's next start time, or at once if it is late by less than half the time to that."""
        if not self.plan["timetable"]:
            return
        cycle_ms, starts_ms, now_ms = self.plan["timetable"]["cycle_ms"], self.plan["timetable"]["starts_ms"], time.time() * 1e3
        index = int(now_ms // cycle_ms) * len(starts_ms) + bisect.bisect_left(starts_ms, now_ms % cycle_ms)
        missed, upcoming = (it // len(starts_ms) * cycle_ms + starts_ms[it % len(starts_ms)] for it in (index - 1, index))
        self.last_ms = missed if missed > self.last_ms and now_ms - missed < upcoming - now_ms else upcoming
        time.sleep(max(0, self.last_ms - now_ms) / 1e3)


def run_ring(turns: Turns, ring: list[str], rank: int, rounds: int, pace_mbit: float = 0) -> float:
    """Runs the rounds; returns their mean length in milliseconds."""
    with socket.create_server((ring[rank], PORT)) as server:
        onward = connect(ring[(rank + 1) % len(ring)])
        inward = server.accept()[0].makefile("rb")
    if pace_mbit > 0:
        onward.setsockopt(socket.SOL_SOCKET, SO_MAX_PACING_RATE, struct.pack("L", int(pace_mbit * 1e6 / 8)))
    burst, ends = bytes(int(turns.plan["job"]["bytes"])), []

    def receive(count: int) -> None:
        if len(inward.read(count)) < count:
            raise ConnectionError("the host before this one has left the ring")

    for _ in range(rounds + 1):
        time.sleep(turns.plan["job"]["compute_ms"] / 1e3)
        turns.wait()
        sender = threading.Thread(target=onward.sendall, args=(burst,))
        sender.start()
        receive(len(burst))
        sender.join()
        # A round ends for all when the last host has its data. Each byte tells of one more host before this one.
        for _ in ring[1:]:
            onward.sendall(b".")
            receive(1)
        ends.append(time.monotonic())
    return (ends[-1] - ends[0]) / rounds * 1e3


def connect(address: str) -> socket.socket:
    deadline = time.monotonic() + CONNECT_WITHIN_S
    while True:
        try:
            connection = socket.create_connection((address, PORT))
        except ConnectionRefusedError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)
        else:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return connection


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("state", type=Path)
    parser.add_argument("job")
    parser.add_argument("--ring", required=True, help="the addresses of all hosts, with commas")
    parser.add_argument("--rank", type=int, required=True, help="this host's place among them, from 0")
    parser.add_argument("--rounds", type=int, default=30)
    parser.add_argument("--pace-mbit", type=float, default=0, help="send no faster than this (Linux)")
    arguments = parser.parse_args()
    ring = arguments.ring.split(",")
    if not 0 <= arguments.rank < len(ring) or arguments.rounds < 1:
        parser.error(f"--rank is 0 to {len(ring) - 1}, and --rounds at least 1")
    try:
        round_ms = run_ring(Turns(arguments.state, arguments.job), ring, arguments.rank, arguments.rounds, arguments.pace_mbit)
    except (LookupError, OSError, ValueError) as error:
        sys.exit(f"error: {error}")
    print(json.dumps({"round_ms": round(round_ms, 1)}))


if __name__ == "__main__":
    main()
