#!/usr/bin/env bash
# Runs the scenarios of a tier, as many at a time as their load allows. Further arguments are pytest's.
#
#     testbed/scenarios.sh short|long waits|busy|alone|all [ARGUMENT...]
set -uo pipefail

tier=${1:?name the tier} loads=${2:?name the load}
[ "$loads" != all ] || loads='waits busy alone'
declare -A workers=([waits]=3 [busy]=2 [alone]=0)
# pytest's exit code if no test is chosen.
readonly NONE=5
result=$NONE
for load in $loads; do
    "$(dirname "$0")/pytest.sh" -m "$tier and $load" --numprocesses "${workers[$load]}" --dist worksteal "${@:3}"
    code=$?
    if ((code != NONE && (code != 0 || result == NONE))); then result=$code; fi
done
exit "$result"
