#!/usr/bin/env bash
# Tests the web page with Chromium, on a cluster of its own. BATON names the program.
set -euo pipefail
. "$(dirname "$0")/../common.sh"
cd "$root"

testbed/setup.sh page
exec target/page/bin/python testbed/page/check.py "$@"
