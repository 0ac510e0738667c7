#!/usr/bin/env python3
"""The services on real Open vSwitch, judged at the hosts while the switches migrate.

    sudo testbed/mininet/services.py [addresses] [moves] [chains] [multicast] [schedules] [--short]

Each begins with the commands of its page, and ends by taking its section back. Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, busy, tls): --short addresses
# scenario(short, busy, tls): --short chains
# scenario(short, busy, tls): --short multicast
# scenario(short, busy, tls): --short schedules
# scenario(short, alone, tls): --short moves
# scenario(long, alone)

import argparse
import json

import sandbox
from demos import addresses, chains, moves, multicast, schedules


def main():
    demos = {it.__name__.removeprefix("demos."): it.run for it in (addresses, moves, chains, multicast, schedules)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", default=list(demos), metavar="SERVICE")
    parser.add_argument("--short", action="store_true", help="fewer repetitions")
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(demos):
        parser.error(f"there is no service {unknown.pop()}")
    sandbox.enter()
    print(json.dumps({name: demos[name](arguments.short) for name in arguments.names}), flush=True)


if __name__ == "__main__":
    main()
