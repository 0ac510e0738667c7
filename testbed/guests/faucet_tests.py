#!/usr/bin/python3
"""Faucet's own Mininet tests, with Baton between Faucet and Open vSwitch.

    sudo testbed/guests/setup.sh --faucet-tests
    sudo testbed/guests/faucet_tests.py
    sudo testbed/guests/faucet_tests.py --only FaucetUntaggedTest

A test that fails runs without Baton too. Prints a line for each test, and keeps the logs in target/guests/logs. Ends
with one JSON object; exits 0 if no test fails with Baton only.
"""

# scenario(none): it runs the tests of another project, with servers that `setup.sh --faucet-tests` installs

import argparse
import json
import re
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import lab

CASE = [lab.INSTALLED / "bin" / "python", lab.HERE / "faucet_case.py"]
LIMIT_S = 300
PASSES = "passes"
FAILS = "fails with Baton only"
NO_DEVICE = "needs bonding or VLAN interfaces in the kernel"


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--only", default="", metavar="REGEX", help="run the tests whose name matches")
    parser.add_argument("--jobs", type=int, default=3, help="tests at a time")
    arguments = parser.parse_args()
    lab.enter()
    tests = {test: why for test, why in all_tests().items() if re.search(arguments.only, test)}
    if not tests:
        sys.exit(f"error: no test matches {arguments.only}; nothing was run. Next: try --only FaucetUntaggedTest")
    counts = Counter()
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for test, (verdict, why) in zip(tests, pool.map(judge, tests, tests.values())):
            print(f"{test}\t{verdict}\t{why}".rstrip(), flush=True)
            counts[verdict] += 1
    lab.finish(counts, counts[PASSES] and not counts[FAILS])


def all_tests():
    listed = subprocess.run([*CASE, "list"], stdout=subprocess.PIPE, check=False)
    if listed.returncode != 0:
        sys.exit("error: Faucet's tests do not load; nothing was run. Next: testbed/guests/setup.sh --faucet-tests")
    return json.loads(listed.stdout)


def judge(test, obstacle):
    """Returns a verdict and its reason."""
    if obstacle:
        return "skipped", obstacle
    if not (why := failure(test, "baton")):
        return PASSES, ""
    if why == NO_DEVICE:
        return "skipped", why
    if direct := failure(test, "direct"):
        return "fails without Baton too", direct
    return FAILS, why


def failure(test, way):
    """Runs a test; returns why it fails, or `None`."""
    log = lab.LOGS / f"{test}-{way}.log"
    code = lab.run_apart([*CASE, way, test], log, LIMIT_S)
    if code == 0:
        return None
    if code == 124:
        return f"takes more than {LIMIT_S} s"
    said = log.read_text(errors="replace")
    if "Unknown device type" in said:
        return NO_DEVICE
    error = re.search(r"^[\w.]*(Error|Exception|Failure)\b.*", said, re.MULTILINE)
    return error[0][:120] if error else f"exit code {code}"


if __name__ == "__main__":
    main()
