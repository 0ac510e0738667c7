#!/usr/bin/env bash
# The order of the suites in `make test-all` and `make long`: which run at the same time, and which need the machine alone.
#
#     testbed/schedule.sh PART
set -uo pipefail
cd "$(dirname "$0")/.." || exit

# Makes each target, also after one has failed, and reports their times.
in_turn() { testbed/stages.sh "${@/#/make }"; }

# Does the same in the processor time that nothing else wants.
when_idle() { testbed/idle.sh testbed/stages.sh "${@/#/make }"; }

# Makes the targets at the same time. The first shows its output at once, and the others when it has ended.
together() {
    make build || return
    # No suite then waits for cargo's lock, which another one may hold.
    export IS_BUILT=1
    local -A jobs
    local target code=0
    logs=$(mktemp -d)
    trap 'rm -r "$logs"' EXIT
    for target in "${@:2}"; do
        # The shell would make a background job ignore Ctrl-C.
        env --default-signal=INT,QUIT make "$target" >"$logs/$target" 2>&1 &
        jobs[$target]=$!
    done
    make "$1" || code=1
    for target in "${@:2}"; do
        wait "${jobs[$target]}" || code=1
        cat "$logs/$target"
    done
    return $code
}

unset MAKEFLAGS MFLAGS MAKELEVEL
case ${1-} in
    test-all) in_turn test test-rest ;;
    # Tests that judge timing come after all heavy work.
    test-rest) in_turn tools releases side-by-side timed-tests alone ;;
    side-by-side) together waiting linting computing ;;
    # The cluster tests come first, before clippy takes cargo's lock.
    waiting) in_turn shared-tests waits-and-kernel busy ;;
    waits-and-kernel) together stage-waits stage-kernel ;;
    linting) when_idle pure-tests lint-rust lint-python doc-tests ;;
    computing) when_idle models instructions ;;
    long) in_turn long-tests long-models long-scenarios long-kernel package docker fuzz ;;
    stage-*) in_turn "${1#stage-}" ;;
    *) echo "error: there is no part '${1-}'; nothing was run. The end of $0 lists the parts." >&2; exit 2 ;;
esac
