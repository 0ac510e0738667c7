#!/usr/bin/env bash
# Baton on real switches: Open vSwitch in user space, real Mininet, three `baton run` processes.
# MININET_PART=waiting runs only the tests that tolerate other work on the machine, and MININET_PART=timed the others.
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
cd "$(dirname "$0")/../.."

# Debian's Mininet belongs to Debian's Python, whatever else is first in the path.
export PATH="/usr/bin:$PATH"
# Switches, nodes and the command line use certificates.
export MININET_TLS=1

# Runs the commands on standard input, $1 at a time, each in its own sandbox. Prints the output of each when it ends.
at_a_time() {
    xargs --delimiter='\n' --max-procs="$1" --replace=COMMAND bash -c '
        output=$(testbed/sandbox.sh COMMAND 2>&1) && failure= || failure=": exit code $?"
        printf "== %s (%s s)%s\n%s\n" "COMMAND" "$SECONDS" "$failure" "$output"
        [ -z "$failure" ] && [ -n "$output" ]'
}

# These mostly wait for timers of Open vSwitch and of the nodes. The longest come first.
[ "${MININET_PART-}" = timed ] || at_a_time 3 <<LIST
env MININET_TLS=0 testbed/mininet/harmless.py
env MININET_TLS=0 testbed/mininet/sites.py --sites 5
env MININET_TLS=0 testbed/mininet/habits.py examples in_band
testbed/mininet/policy.py edits
testbed/mininet/habits.py names stock
testbed/mininet/policy.py addresses growth
testbed/mininet/policy.py stateful expectations routing
testbed/mininet/policy.py upgrade downgrade
testbed/mininet/site.py
env MININET_TLS=0 testbed/mininet/flows.py
env MININET_TLS=0 testbed/readme.sh
testbed/mininet/network.py filtered
testbed/mininet/restarts.py
testbed/mininet/acceptance.py $*
testbed/mininet/network.py plain_bridge vlans
testbed/mininet/acceptance.py --protocols OpenFlow10 --rounds 12 --frames 1000
testbed/mininet/strangers.py
testbed/mininet/acceptance.py --protocols OpenFlow15 --rounds 12 --frames 1000
env MININET_TLS=0 testbed/mininet/newcomer.sh
testbed/mininet/tables.py --flows 1500
testbed/mininet/declared.py corpus --flows 100
env MININET_TLS=0 testbed/mininet/declared.py written
testbed/mininet/pingall.sh torus,3,3
testbed/mininet/pingall.sh single,3
testbed/mininet/pingall.sh linear,4
testbed/mininet/pingall.sh tree,2
env MININET_TLS=0 testbed/mininet/pingall.sh tree,2
LIST
[ "${MININET_PART-}" != waiting ] || exit 0

# These kill nodes that have the default timing, so each needs a processor.
at_a_time 2 <<LIST
testbed/mininet/campus.py --migrations 20 --alone-s 10
testbed/mininet/floods.py
testbed/mininet/failover.py --times 3
testbed/mininet/crashes.py
testbed/mininet/services.py --short chains moves
testbed/mininet/services.py --short addresses multicast schedules
testbed/mininet/declared.py many --switches 2 --flows 1000
LIST

# These count lost pings, and need the machine to themselves.
at_a_time 1 <<LIST
testbed/mininet/network.py silent_move mends
testbed/mininet/policy.py protection
testbed/mininet/delivery.py --times 3
testbed/mininet/backbone.sh
testbed/mininet/examples.sh
env MININET_TLS=0 testbed/mininet/policy.py speed
testbed/mininet/fabrics.py clos --seconds 3 --cuts 1
testbed/mininet/declared.py upsets --migrations 20 --failovers 2 --restarts 1
LIST
