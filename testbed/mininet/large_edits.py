#!/usr/bin/env python3
"""What a long list of rules costs, beside the last release, and what the cut of a cable costs during an edit and with many hosts.

    sudo BATON=target/release/baton testbed/mininet/large_edits.py [rules] [hosts] [--rules 5000]

Ends with one JSON object; exits 0 only if all is well. The times say nothing with a build that is not optimised.
"""

# scenario(none): it needs an optimised build

import argparse
import json
import os
import re
import subprocess
import time
from pathlib import Path
from statistics import median

import sandbox
from baton import find_baton, wait_until
from demos.site import paced, raw
from harness import ofctl, released_baton, say, sh
from together.campus import Campus
from together.streams import Stream

CUTS, LIMIT_S = 7, 300
# The most that a list may cost, as a multiple of its cost in the last release. Each is measured once.
TOLERANCE = 1.25


class Triangle(Campus):
    """One node has all three switches, so its memory is that of the whole site."""

    NODES = 1

    def __init__(self):
        super().__init__("h1-s1 h2-s2 s1-s2 s2-s3 s1-s3 h3-s3", h1=10, h2=20, h3=10)

    def lists(self):
        """Returns the flows that choose the lists in force."""
        return [ofctl("--no-stats", "dump-flows", it.name, "table=242") for it in self.switches]

    def cut_s(self, begin=lambda: None):
        """Returns the pause that a cut causes just after `begin`."""
        with Stream(self["h1"], self["h2"], "10.0.20.2", 6000, 0.002) as stream:
            stream.until_flowing(300)
            begin()
            began = time.time()
            sh("ip link set s1-eth2 down")
            stream.until_flowing(100)
        sh("ip link set s1-eth2 up")
        wait_until("the link", lambda: len(self.cluster.ask("link", "list")["links"]) == 6)
        return stream.gap(began)[0]

    def peak_mib(self):
        return sum(int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{it.pid}/status").read_text())[1]) for it in self.cluster.processes.values()) >> 10


def messages():
    return int(subprocess.check_output(["ovs-appctl", "coverage/read-counter", "ofproto_recv_openflow"]))


def measure_rules(baton, count, cuts):
    os.environ["BATON"] = str(baton)
    sets = {f"team{n}": [f"10.31.{n}.{3 * k + 1}" for k in range(10)] for n in range(20)}
    source = lambda n: f"team{n % 20}" if n % 3 == 0 else f"10.31.{n % 250}.0/24"
    rules = [{"allow": {"from": source(n), "to": f"10.32.{n // 200}.{n % 200 + 1}", "tcp": [22, [80, 443], 3306, "8000-8080"][n % 4]}} for n in range(count - 1)]
    with Triangle() as net:
        net.file |= {"sets": sets, "rules": [*rules, {"allow": {"udp": 6000}}], "stateful": True, "default": "deny"}
        put = lambda: net.apply(net.file, "--timeout", f"{LIMIT_S}s")
        is_done = lambda: all(it["state"] == "installed" for switch in net.cluster.ask("port", "list")["switches"] for it in switch["objects"])
        began, idle_mib = time.monotonic(), net.peak_mib()
        put()
        wait_until("the rules", lambda: all(net.lists()), LIMIT_S)
        found = {"install_s": time.monotonic() - began, "peak_mib": net.peak_mib(), "install_mib": net.peak_mib() - idle_mib}
        wait_until("the owners", is_done, LIMIT_S)
        edits = {"set": lambda: sets["team1"].append("10.31.1.200"), "rule": lambda: net.file["rules"].insert(0, {"deny": {"tcp": 23}})}
        for name, edit in list(edits.items())[: 2 if cuts else 1]:
            before = edit() or messages()
            put()
            wait_until("the edit", is_done, LIMIT_S)
            wait_until("the list", lambda: {it["state"] for it in net.cluster.ask("rule", "list", "--timeout", "60s")["rules"]} == {"installed"}, LIMIT_S)
            found[f"messages_for_a_{name}"] = messages() - before

        def begin_edit():
            sets["team2"].append(f"10.31.2.{100 + len(sets['team2'])}")
            put()

        if cuts:
            found |= {"cut_s": median(net.cut_s() for _ in range(cuts)), "cut_in_edit_s": median(net.cut_s(begin_edit) for _ in range(cuts))}
    say(found)
    return found


def measure_hosts():
    """Returns the pause of a cut for each number of hosts."""
    found = {}
    with Triangle() as net:
        links = [raw(host) for host in net.hosts]
        for count in 2_000, 20_000:
            macs = [b"\2\1" + n.to_bytes(4) for n in range(count)]

            def are_known(macs=macs):
                known = {it["mac"] for it in net.cluster.ask("host", "list")["hosts"]}
                missing = [(n, mac) for n, mac in enumerate(macs) if mac.hex(":") not in known]
                for n, mac in paced(missing, 2_000):
                    links[n % 3].send(b"\xff" * 6 + mac + b"\x90\0" + bytes(46))
                return not missing

            wait_until("the hosts", are_known, LIMIT_S)
            found[count] = median(net.cut_s() for _ in range(CUTS))
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=["hosts", "rules"])
    parser.add_argument("--rules", type=int, default=5_000)
    options = parser.parse_args()
    sandbox.enter()
    found, goals = {}, {}
    if "hosts" in options.parts:
        found["cut_s_by_hosts"] = cuts = measure_hosts()
        goals["cut with many hosts"] = cuts[20_000] / cuts[2_000], 2
    if "rules" in options.parts:
        found["this"] = new = measure_rules(find_baton(), options.rules, CUTS)
        found["released"] = old = measure_rules(released_baton(), options.rules, 0)
        goals |= {key: (new[key] / old[key], TOLERANCE) for key in ("install_s", "install_mib", "messages_for_a_set")}
        goals["cut in an edit"] = new["cut_in_edit_s"] / new["cut_s"], 2
    print(json.dumps(found | {"ratios": {name: round(ratio, 5) for name, (ratio, _) in goals.items()}}), flush=True)
    assert all(ratio <= limit for ratio, limit in goals.values()), goals


if __name__ == "__main__":
    main()
