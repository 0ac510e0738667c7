#!/usr/bin/env bash
# Runs each argument as a command, also after one has failed. Fails if any has.
#
#     testbed/stages.sh 'make test' 'make test-rest'
#
# Stages may have stages. The outermost call ends with a report: the slowest tests, the skips, and the time of each stage.
# Tests add their lines to the files in $TEST_REPORT, which stay there until the next run.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

is_outermost=
if [ -z "${TEST_REPORT-}" ]; then
    export TEST_REPORT=$PWD/target/report STAGES_BEGAN=$EPOCHSECONDS
    is_outermost=1
    rm -rf "$TEST_REPORT"
    mkdir -p "$TEST_REPORT"
    touch "$TEST_REPORT"/{times,skips}
fi
# Each stage is a make of its own. Variables of the command line reach it through the environment.
unset MAKEFLAGS MFLAGS MAKELEVEL
indent=${STAGE_INDENT-}
export STAGE_INDENT="$indent  "
trap 'exit 130' INT

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }
# Prints the seconds of processor time that the children of this shell have used.
used() { awk -v ticks="$(getconf CLK_TCK)" '{ print int(($16 + $17) / ticks) }' /proc/$$/stat; }

lane=$EPOCHREALTIME code=0
for stage in "$@"; do
    began=$EPOCHSECONDS before=$(used) result=ok
    # The report is sorted by this, which puts a stage above its own stages.
    path=${STAGE_PATH-}/$lane.$EPOCHREALTIME
    echo "== $stage"
    # shellcheck disable=SC2086
    STAGE_PATH=$path $stage || { result=FAILED code=1; }
    line=$(printf '%6s %6s %9s  %-6s  %s' "$(clock $((began - STAGES_BEGAN)))" "$(clock $((EPOCHSECONDS - began)))" \
        "$(clock $(($(used) - before)))" $result "$indent$stage")
    echo "$path $line" >>"$TEST_REPORT/stages"
    echo "== $stage: $result after $(clock $((EPOCHSECONDS - began)))"
done

if [ "$is_outermost" ]; then
    printf '\nThe slowest tests:\n'
    sort -rn "$TEST_REPORT/times" | sed -n '1,25s/^/  /p'
    [ ! -s "$TEST_REPORT/skips" ] || { printf '\nSkipped:\n' && sed 's/^/  /' "$TEST_REPORT/skips"; }
    printf '\n start   time processor  result  stage\n'
    LC_ALL=C sort "$TEST_REPORT/stages" | cut -d ' ' -f 2-
    echo "In all: $(clock $((EPOCHSECONDS - STAGES_BEGAN))). The command of a stage runs it again by itself."
fi
exit $code
