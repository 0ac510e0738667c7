#!/usr/bin/env bash
# Runs the commands that give the manual's figures. Set BATON to a release build to get comparable times.
#
#     sudo testbed/book/figures.sh [times] [counts]       `times` needs an idle machine
#
# scenario(long, alone, host): times
# scenario(long, busy, host): counts
set -euo pipefail
. "$(dirname "$0")/../common.sh"
cd "$root"
testbed/rivals/setup.sh
export PATH="${BATON%/*}:/usr/bin:$PATH"

headlines() { sed -n 's/.*| `\(testbed.*\)` |$/\1/p' README.md; }

commands() {
    case $1 in
        times) headlines | grep -v acceptance; for page in benchmark.md studies.md scale.md; do code_blocks sh docs/$page; done ;;
        counts)
            headlines | grep acceptance
            grep -o 'baton schedule simulate --hosts 1024[^`]*' apps/schedules/README.md
            for page in failures.md chaos.md; do code_blocks sh docs/$page; done
            ;;
        *) fail "unknown kind $1. Next: name times or counts" ;;
    esac
}

[ $# -gt 0 ] || set -- times counts
failed=()
for kind; do
    list=$(commands "$kind" | awk '!seen[$0]++')
    while read -r command; do
        echo "\$ $command   # after $SECONDS s"
        testbed/sandbox.sh bash -c "$command" </dev/null || failed+=("$command")
    done <<<"$list"
done
[ ${#failed[@]} = 0 ] || fail "these commands have failed: $(printf '\n%s' "${failed[@]}")"
