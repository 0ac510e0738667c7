#!/usr/bin/env bash
# One node with the learning switch in Python, for `testbed bench controllers`: learn.sh BATON PORT
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
export XDG_STATE_HOME=$root/target/rivals/learn PYTHONPATH=$root/python/src
rm -rf "$XDG_STATE_HOME"
export BATON_APPS__PYTHON=$root/target/python/bin/python BATON_LISTEN__OPENFLOW=127.0.0.1:$2
export BATON_LISTEN__PEER=127.0.0.1:$(($2 + 1)) BATON_LISTEN__HTTP=127.0.0.1:$(($2 + 2)) BATON_LISTEN__ADMIN=127.0.0.1:$(($2 + 3))
exec "$1" run --app "$root/apps/examples/learn.py"
