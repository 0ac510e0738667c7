#!/usr/bin/env bash
# Baton on real switches: Open vSwitch in user space, real Mininet, three `baton run` processes.
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
cd "$(dirname "$0")/../.."

# Debian's Mininet belongs to Debian's Python, whatever else is first in the path.
export PATH="/usr/bin:$PATH"
# Switches, nodes and whoever calls `baton` show their certificates.
export MININET_TLS=1

# Runs the commands of a list two at a time, each in a sandbox of its own, and shows what each said once it has ended.
two_at_a_time() {
    xargs --delimiter='\n' --max-procs=2 --replace=COMMAND bash -c '
        said=$(testbed/sandbox.sh COMMAND 2>&1) && ended= || ended=": exit code $?"
        printf "== %s%s\n%s\n" "COMMAND" "$ended" "$said"
        [ -z "$ended" ] || exit 255'
}

# Runs a command that measures time, or has none to lose, with the machine to itself.
alone() {
    echo "== $*"
    "$@"
}

two_at_a_time <<'LIST'
testbed/mininet/acceptance.py --protocols OpenFlow10 --rounds 12 --frames 1000
testbed/mininet/acceptance.py --protocols OpenFlow15 --rounds 12 --frames 1000
env MININET_TLS=0 testbed/mininet/harmless.py
env MININET_TLS=0 testbed/mininet/pingall.sh tree,2
testbed/mininet/pingall.sh single,3
testbed/mininet/pingall.sh linear,4
testbed/mininet/pingall.sh tree,2
testbed/mininet/pingall.sh torus,3,3
testbed/mininet/strangers.py
env MININET_TLS=0 testbed/mininet/flows.py
testbed/mininet/site.py
testbed/mininet/declared.py corpus --flows 100
testbed/readme.sh
env MININET_TLS=0 testbed/mininet/newcomer.sh
LIST

alone testbed/mininet/floods.py
alone testbed/mininet/network.py
alone testbed/mininet/fabrics.py clos --seconds 3 --cuts 1
alone testbed/mininet/declared.py many --switches 2 --flows 1000
alone testbed/mininet/declared.py upsets --migrations 20 --failovers 2 --restarts 1
alone testbed/mininet/crashes.py
alone testbed/mininet/failover.py --times 3
alone testbed/mininet/acceptance.py "$@"
