#!/usr/bin/env bash
# Runs growth.py, which measures how the cost of each feature grows, in a sandbox with Open vSwitch.
#
# scenario(long, alone)
set -euo pipefail
. "$(dirname "$0")/../common.sh"
[ -e /run/sandbox ] || { "$root/testbed/setup.sh" mininet python guests && exec "$root/testbed/sandbox.sh" "$(realpath "$0")" "$@"; }

cd "$(mktemp -d)"
use_long_leases
start_open_vswitch
PYTHONPATH=$root/python/src:$root/python/tests "$root/target/python/bin/python" -B "$root/testbed/clients/growth.py" "$@"
