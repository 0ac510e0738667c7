#!/usr/bin/env bash
# Follows docs/applications.md outside of the checkout: tutorial.sh python|rust. The git URL is that of the last commit.
#
# scenario(short, busy, host): python
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
export URL=file://localhost$root PATH=$work/venv/bin:$(dirname "${BATON:-$root/target/debug/baton}"):$PATH

# Prints the block of code with this number.
block() { awk -v n="$2" '/^```./ { if (++seen == n) { on = 1; next } } /^```/ { on = 0 } on' "$root/docs/$1"; }

# Runs the first line in the background, and the others once the applications have had events.
in_a_lab() {
    { read -r lab; echo "$lab & baton wait --for healthy --for nodes=3 --for switches=3 --timeout 60s"
      echo 'until baton app state learn s1 2>/dev/null | grep -q 02:; do kill -0 $!; done'; cat; } >lab.sh
    timeout 120 "$root/testbed/sandbox.sh" bash -e "$work/lab.sh"
}

if [ "$1" = rust ]; then
    cargo new --quiet mine && cd mine
    cp "$root/apps/examples/numbering.rs" src/main.rs
    block applications.md 5 | head -3 | bash -e
    cargo build --quiet
    timeout 120 "$root/testbed/sandbox.sh" bash -ec "
        $(block applications.md 5 | tail -1 | sed 's|cargo run --|target/debug/mine|') &
        baton wait --for healthy --for nodes=3 --for switches=4 --timeout 60s
        baton app list | grep 'numbering .* up'"
    exit
fi

block applications.md 2 >learn.py
block applications.md 4 >test_learn.py
cmp learn.py "$root/apps/examples/learn.py"
# The plugin has the name of the library.
baton mininet >baton.py
cp -r "$root/python" .
python3 -m venv venv
export PIP_QUIET=1 PIP_DISABLE_PIP_VERSION_CHECK=1
pip install pytest
while read -r install; do
    pip uninstall --yes baton-client 2>/dev/null
    bash -ec "$install"
    pytest --quiet test_learn.py
done < <(block applications.md 1)
{ block applications.md 3; block application-reference.md 2; block application-reference.md 3; } | in_a_lab | tee said
grep -q 'limit .* 50' said
