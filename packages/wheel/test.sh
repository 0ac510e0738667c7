#!/usr/bin/env bash
# Follows the chapter "pip" of docs/install.md. Each way gets a fresh environment, which is used outside of the checkout and without cargo.
#
#     packages/wheel/test.sh [WHEEL]    with a wheel, it builds nothing
set -euo pipefail
. "$(dirname "$0")/../../testbed/common.sh"
unset BATON
export PIP_QUIET=1 PIP_DISABLE_PIP_VERSION_CHECK=1

if [ "${1-}" = --use ]; then
    # As under sudo, the environment is not in the path.
    export PATH=/usr/sbin:/usr/bin HOME=$PWD
    venv/bin/baton lab --app learn.py &
    venv/bin/baton wait --for healthy --for nodes=3 --for switches=3 --timeout 60s
    wait_until 30 sh -c 'venv/bin/baton app state learn s1 | grep 02:'
    venv/bin/baton migrate s1 --auto
    venv/bin/python -c 'from baton import Client; Client().migrate("s2", to=1)'
    expect 1 usage venv/bin/baton-app
    kill $! && wait
    # After `pip install --user`, no interpreter lies beside the program.
    install -D -t user venv/bin/baton{,-app}
    expect 0 "python = \"$PWD/venv/bin/python" 'user/baton config example | grep -v ^python >node.toml && user/baton config check node.toml'
    venv/bin/baton mininet >baton.py
    expect 0 ' 0% dropped' 'mn --custom baton.py --controller baton,3,app=learn.py --switch baton --topo tree,2 --test pingall'
    exit
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
"$root/testbed/setup.sh"

# Installs with the command line $1, and uses the result.
try() {
    local place began=$SECONDS
    place=$(mktemp -d -p "$work")
    python3 -m venv "$place/venv"
    PATH=$place/venv/bin:$PATH bash -ec "$1"
    cp "$root/apps/examples/learn.py" "$place"
    (cd "$place" && "$root/testbed/sandbox.sh" "$root/packages/wheel/test.sh" --use)
    echo "$1: installed and used in $((SECONDS - began)) s"
}

if [ $# = 1 ]; then
    try "pip install ${1@Q}"
    exit
fi
cd "$root"
mapfile -t lines < <(code_blocks sh docs/install.md pip)
[ ${#lines[@]} = 3 ] || fail "the chapter has other commands than this test runs"
bash -ec "${lines[0]}"
try "${lines[1]}"
# The profile only saves time.
MATURIN_PEP517_ARGS='--profile dev' try "${lines[2]/URL/file://localhost$root}"
