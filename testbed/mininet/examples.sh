#!/usr/bin/env bash
# The examples `erc` and `meta` give the ratios of docs/experiments.md, and lose no packet-in.
#
# With --short they have fewer moves, less load and five times the delays, so that a slow machine hardly changes the ratios.
# The manual promises them for no such machine. docs/testing.md: "The manual's figures come from Cargo's profile `release`", and "Times
# come from an otherwise idle machine". The same tier holds the unchanged examples to their ratios in virtual time (studies/run.sh).
#
# scenario(short, alone, tls): --short
# scenario(long, alone, tls)
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
. "$(dirname "$0")/../common.sh"
cd "$(mktemp -d)"

edits= most=2.3
if [ "${1-}" = --short ]; then
    edits='s/^repetitions: .*/repetitions: 1/; s/^duration: 30s/duration: 12s/; s/^duration: 8s/duration: 4s/
        s/delay: 10ms/delay: 50ms/; s/rate: [0-9]*/rate: 50/'
    # Of so few moves, the percentile is nearly the slowest, whose target may also have to get in step first.
    most=3
fi

# Fails unless the percentile $2 of the first case, divided by that of the second, lies between $3 and $4.
compare() {
    "$BATON" experiment example "$1" | sed "$edits" >"$1.yaml"
    "$BATON" experiment run "$1.yaml" -o json 2>"$1.log" >"$1.json" || { cat "$1.log"; return 1; }
    jq -c ".cases | {example: \"$1\", $2: map(.total.$2), anomalies: map(.lost + .repeated) | add}" "$1.json" | tee "$1.result"
    jq -e "(.$2[0] / .$2[1]) as \$ratio | \$ratio > $3 and \$ratio < $4 and .anomalies == 0" "$1.result"
}

compare erc p50_ms 0.55 0.72
compare meta p95_ms 1.4 $most
