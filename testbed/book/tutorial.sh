#!/usr/bin/env bash
# Installs the libraries of docs/applications.md outside of the checkout: tutorial.sh python|rust. The git URL is that of the last commit.
#
# scenario(short, busy, host): python
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
export URL=file://localhost$root PATH=$work/venv/bin:$(dirname "${BATON:-$root/target/debug/baton}"):$PATH

# Prints the block in the language $1 with the number $2.
block() { awk -v language="$1" -v n="$2" '/^```/ { on = $0 == "```" language && ++seen == n; next } on' "$root/docs/applications.md"; }

if [ "$1" = rust ]; then
    cargo new --quiet mine && cd mine
    cp "$root/apps/examples/numbering.rs" src/main.rs
    block sh 1 | head -3 | bash -e
    cargo build --quiet
    timeout 120 "$root/testbed/sandbox.sh" bash -ec "
        $(block sh 1 | tail -1 | sed 's|cargo run --|target/debug/mine|') &
        baton wait --for healthy --for nodes=3 --for switches=4 --timeout 60s
        baton app list | grep 'numbering .* up'"
    exit
fi

block python 1 >learn.py
block python 2 >test_learn.py
cmp learn.py "$root/apps/examples/learn.py"
# The plugin has the name of the library.
baton mininet >baton.py
cp -r "$root/python" .
python3 -m venv venv
export PIP_QUIET=1 PIP_DISABLE_PIP_VERSION_CHECK=1
pip install pytest
for source in './python[apps]' "baton-client[apps] @ git+$URL#subdirectory=python"; do
    pip uninstall --yes baton-client 2>/dev/null
    pip install "$source"
    pytest --quiet test_learn.py
done
