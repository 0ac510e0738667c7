#!/usr/bin/python3
"""Packet-in throughput and latency of a guest behind one node, as ratios to the same guest alone.

    sudo testbed/guests/speed.py --pox FOLDER

`testbed load`, from the folder of `baton`, plays one switch. The two ways take turns, each time with fresh processes,
and the medians are compared. Ends with one JSON object; exits 0 if every run was answered.
"""

# scenario(none): it only measures

import argparse
import json
import subprocess
import tempfile
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from statistics import median

import lab
import scenarios
from lab import Failure, plugin

# A saturated guest answers echo requests late, and must keep its switch all the same.
TIMEOUT_MS = 30_000


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    scenarios.add_arguments(parser, default=("ryu", "os-ken", "pox"))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement")
    parser.set_defaults(timeout_ms=TIMEOUT_MS)
    arguments = parser.parse_args()
    lab.enter()
    results = {name: compare(scenario.guest, arguments) for name, scenario in scenarios.chosen(arguments).items()}
    print(json.dumps({"baton": plugin.find_baton(), **results}))


def compare(guest, arguments):
    runs = {alone: [], partial(behind_baton, timeout_ms=arguments.timeout_ms): []}
    for _ in range(arguments.rounds):
        for way, found in runs.items():
            with way(guest) as port:
                found.append(measure(port, "1.0" if guest == "pox" else "1.3", arguments.seconds))
    result = {}
    for figure in runs[alone][0]:
        direct, baton = (median(run[figure] for run in found) for found in runs.values())
        result[figure] = {"direct": round(direct), "baton": round(baton), "ratio": round(baton / direct, 2)}
    return result


@contextmanager
def alone(wanted):
    guest = plugin.Guest(wanted, node=1)
    try:
        guest.start(Path(tempfile.mkdtemp()))
        guest.wait_until_listening()
        yield guest.port
    finally:
        guest.stop()


@contextmanager
def behind_baton(wanted, timeout_ms):
    cluster = plugin.Cluster(1, guest=wanted)
    cluster.guest_timeout_ms = timeout_ms
    try:
        cluster.start()
        yield cluster.openflow_port(1)
    finally:
        cluster.stop()


def measure(port, version, seconds):
    def load(mode):
        options = f"--controllers 127.0.0.1:{port} --mode {mode} --version {version} --seconds {seconds}"
        command = [Path(plugin.find_baton()).with_name("testbed"), "load", *options.split()]
        command += ["--switches", "1", "--unbuffered", "-o", "json"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0 or not (outcome := json.loads(done.stdout))["rate"]:
            raise Failure(f"testbed load {options} got no answers: {done.stderr.strip()}")
        return outcome

    # Latency comes first, since the other mode leaves a backlog.
    latency_ns = load("latency")["latency_ns"]
    rate = load("throughput")["rate"]
    return {"answers_per_s": rate, "p50_us": latency_ns["p50"] / 1000, "p99_us": latency_ns["p99"] / 1000}


if __name__ == "__main__":
    main()
