#!/usr/bin/env bash
# Has every host of a topology ping every other, with three controllers; in TLS if MININET_TLS is 1.
#
#     sudo testbed/mininet/pingall.sh TOPOLOGY
#
# scenario(long, waits, tls): torus,3,3
# scenario(long, waits, tls): single,3
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
. "$(dirname "$0")/../common.sh"
cd "$root"

expect 0 'Results: 0% dropped' "mn --custom testbed/mininet/baton.py --controller baton,3 --switch baton --topo $1 --test pingall"
