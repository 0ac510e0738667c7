#!/usr/bin/env bash
# Runs a test program for cargo: the tests of $TEST_PART, which test.sh explains. Appends their times to $TEST_TIMES.
set -euo pipefail
program=$1 name=${1##*/}
name=${name%-*}
shift

# The cluster tests mostly wait, and limit their own number, so each gets a thread.
[ "$name" != cluster ] || export RUST_TEST_THREADS=256

# Prints `NAME ... ignored, REASON` for each ignored test, and runs none.
ignored() {
    local names
    mapfile -t names < <("$program" --list --ignored | sed -n 's/: test$//p')
    [ ${#names[@]} = 0 ] || "$program" --color=never --exact "${names[@]}" | sed -n 's/ - should panic / /; s/^test \(.* \.\.\. \)/\1/p'
}

# The part of this program's ignored tests, and that of its long ones.
part=pure long_part=long
if [[ $CARGO_PKG_NAME == worlds && $name =~ ^(model|sim|instructions)$ ]]; then
    part=models long_part=long-models
elif [ "$name" != sim ] && grep -q '^tokio' "$CARGO_MANIFEST_DIR/Cargo.toml"; then
    part=shared
fi

if [ "$TEST_PART" != quick ]; then
    names=$(ignored | awk -v usual=$part -v long=$long_part -v wanted="$TEST_PART" '
        $1 ~ /manual::/ { next }
        ($4 == "long:" ? long : /: judges timing$/ ? "timed" : usual) == wanted { print $1 }')
    [ -n "$names" ] || exit 0
    # shellcheck disable=SC2086
    set -- "$@" --ignored --exact $names
fi

log=$(mktemp)
trap 'rm -f "$log"' EXIT
code=0
# The option for times is not stable yet. It changes nothing in the build.
RUSTC_BOOTSTRAP=1 "$program" -Z unstable-options --report-time --color=never "$@" | tee "$log" || code=$?
# The tests of this program record their own times, without the wait for their turn.
if [ "$CARGO_PKG_NAME $name" != 'testbed cluster' ]; then
    sed -n "s/^test \(\S*\) .* <\([0-9]*\.[0-9]\)[0-9]*s>\$/\2 s  $CARGO_PKG_NAME $name \1/p" "$log" >>"$TEST_TIMES"
fi
exit $code
