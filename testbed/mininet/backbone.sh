#!/usr/bin/env bash
# The example `backbone` with virtual switches and with Open vSwitch: the median migration times agree within 20 %, with each other
# and with the sum of hops and commits, and no packet-in is lost. An unoptimised build adds about 25 ms to that sum, and gets 35 %.
#
# scenario(long, alone, tls)
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
. "$(dirname "$0")/../common.sh"
cd "$(mktemp -d)"

"$BATON" experiment example backbone >backbone.yaml
"$BATON" experiment run backbone.yaml -o json >virtual.json
"$BATON" experiment run backbone.yaml --mininet -o json >real.json
jq -sce 'map(.cases[0] | {median_ms: .total.p50_ms, predicted_ms: .predicted_p50_ms, migrations, packet_ins, lost, repeated})' virtual.json real.json | tee both.json
jq -e 'all(.lost + .repeated == 0)' both.json

[[ $BATON == */debug/* ]] && share=0.35 || share=0.2
near='def near(a; b; share): (a / b - 1 | fabs) <= share;'
jq -e "$near all(near(.median_ms; .predicted_ms; $share)) and near(.[0].median_ms; .[1].median_ms; 0.2)" both.json
