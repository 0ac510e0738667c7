#!/usr/bin/env bash
# The tests of the Python client, as one scenario.
# scenario(short, busy, host)
set -euo pipefail
. "$(dirname "$0")/../common.sh"
exec "$root/python/test.sh" "$@"
