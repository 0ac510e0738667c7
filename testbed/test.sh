#!/usr/bin/env bash
# `make test`: runs the tests that need only Rust and a C compiler, and names the others.
set -euo pipefail
cd "$(dirname "$0")/.."

# Many tests wait for timers.
export RUST_TEST_THREADS=${RUST_TEST_THREADS:-$((2 * $(getconf _NPROCESSORS_ONLN)))}
log=$(mktemp)
trap 'rm -f "$log"' EXIT
"${CARGO:-cargo}" test --locked --workspace --tests --no-fail-fast \
    --config 'target."cfg(unix)".runner = "testbed/runner.sh"' -- --color=never | tee "$log"

echo "$(grep -c '^test .* ok$' "$log") tests passed. These were left out, and \`make test-all\` runs them as root:"
sed -n 's/.* ignored, test-all: /tests: /p' "$log" | sort | uniq -c | sort -rn
echo "        lints, examples in doc comments, Open vSwitch and Mininet, guest controllers,"
echo "        dashboards, the web page, the OpenAPI description and the Python client"
