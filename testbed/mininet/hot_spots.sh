#!/usr/bin/env bash
# The balancer spreads a hot spot on Open vSwitch: six switches of one node begin to send 1.6 times its capacity.
# Without --short, the answers are quick again within 5 s.
#
# scenario(short, busy): --short
# scenario(long, alone)
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
. "$(dirname "$0")/../common.sh"
cd "$(mktemp -d)"

printf 'time,s1,s2,s3,s4,s5,s6\n0,2,2,2,2,2,2\n3,53,53,53,53,54,54\n' >load.csv
echo 'baton migrate s1 s2 s3 s4 s5 s6 --to 1 && baton balance on' >policy.sh
cat >hot.yaml <<END
topology: linear,6
capacity: 200
load: { kind: trace, file: load.csv }
settings: { timing: { balance_ms: 60000 } }
compare: { policy: sh policy.sh }
duration: 12s
END
"$BATON" experiment run hot.yaml --mininet -o json | jq -e '.cases[0] | .lost + .repeated == 0'
python3 - "$@" <<'END'
import csv, sys
rows = [row for row in csv.DictReader(open("hot-results/timeline.csv")) if row["response_p99_ms"]]
ends = [float(row["time_s"]) + float(row["period_s"]) for row in rows if float(row["response_p99_ms"]) > 250]
nodes = {row["node"] for row in rows if float(row["time_s"]) >= 11}
took = max([3, *ends]) - 3
print(f"the hot spot is spread over {len(nodes)} nodes; the last slow answer came {took:.1f} s after it began")
sys.exit(len(nodes) < 2 or (took > 5 and "--short" not in sys.argv))
END
