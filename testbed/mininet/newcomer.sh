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
# A node at the usual address that has announced nothing comes before a lab.
mkdir labs
echo '{"kind": "lab", "admin": ["127.0.0.1:1"]}' >labs/baton-cluster-1.json
BATON_LOCAL_DIR=$PWD/labs flock labs/baton-cluster-1.json /tmp/bin/baton node list
kill "$node"
wait "$node"

# In the other order, the switches have the node's usual ports. The node keeps its data.
cat >late <<'END'
sh /tmp/bin/baton run >/tmp/node.log 2>&1 & echo $! >node.pid
sh until grep -q 'registered with' /tmp/node.log || ! kill -0 $(cat node.pid); do sleep 0.1; done
sh /tmp/bin/baton wait --for healthy --for switches=3 2>found && touch healthy
pingall
END
rm /tmp/node.log
expect 0 'Results: 0% dropped' 'mn --controller remote --switch ovs,datapath=user --topo tree,2 --test none --post late'
[ -e healthy ] && grep -q 'using the node at 127.0.0.1:16655' found || fail "the node was not found: $(cat found /tmp/node.log)"
expect 1 'see which program has the port' '/tmp/bin/baton run'
kill "$(cat node.pid)"
wait_until 30 sh -c '! ls /tmp/baton-cluster-*'

# sudo would not find it by its name.
/tmp/bin/baton mininet >baton.py
# A second terminal has the user who has typed sudo, and none of Mininet's variables.
echo 'sh setpriv --reuid 65534 env -i /tmp/bin/baton migrate s1 --auto >second 2>&1' >commands
echo 'sh setpriv --reuid 65533 env -i /tmp/bin/baton migrate s1 --auto >third 2>&1' >>commands
expect 0 'Results: 0% dropped' 'SUDO_UID=65534 mn --custom baton.py --controller baton,3 --switch baton --topo tree,2 --test pingall --post commands'
grep -q 'this port admits only' third || fail "another user was not refused: $(cat third)"
grep -q 'using the Mininet cluster' second && grep -q ': done' second || fail "the cluster was not found: $(cat second)"
{ mn --custom baton.py --controller baton --switch user --test none 2>&1 || true; } | grep 'cannot migrate or fail over'
