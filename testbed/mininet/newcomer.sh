#!/usr/bin/env bash
# A new user has only the program: Mininet finds a node without a configuration, and runs the plugin that Baton prints.
#
# scenario(short, waits)
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
. "$(dirname "$0")/../common.sh"
mkdir -p /tmp/home /tmp/bin /tmp/elsewhere
cp "$BATON" /tmp/bin/baton
cd /tmp/elsewhere
export HOME=/tmp/home PATH="/usr/bin:$PATH"
unset BATON XDG_STATE_HOME

# Runs the `mn` command of the page that has the option $1 first, with more options.
pings() { expect 0 'Results: 0% dropped' "$(grep "^mn $1" "$root/docs/mininet.md") ${*:2}"; }

start_open_vswitch
/tmp/bin/baton run 2>/tmp/node.log &
node=$!
/tmp/bin/baton wait --for healthy
pings --controller
kill "$node"
wait "$node"

# sudo would not find it by its name.
/tmp/bin/baton mininet >baton.py
echo 'sh baton status' >commands
pings --custom --pre commands
