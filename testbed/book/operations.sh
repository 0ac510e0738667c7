#!/usr/bin/env bash
# Runs the chapters that need several machines and certificates. Each machine is an address of the sandbox's loopback interface.
#
# scenario(short, waits)
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
. "$(dirname "$0")/../common.sh"
export PATH="${BATON%/*}:$PATH"
use_long_leases
HOME=$(mktemp -d)
cd
trap '[ $? = 0 ] || tail -n 15 ./*.log' EXIT
declare -A pids

# Runs the chapter $2 of the page docs/$1. A command that runs until it is interrupted must show its result.
run() {
    local command commands
    commands=$(code_blocks sh "docs/$1" "$2" | sed 's/ *#.*//')
    [ -n "$commands" ] || fail "no command in $*"
    while read -r command; do
        echo "\$ $command"
        case $command in
            'baton run'*) start "$command" ;;
            *--watch) run_until "$command" grep -q quorum output ;;
            'baton top') run_until "$command" grep -q NODE output ;;
            'baton events'*) run_until "$command" shows_a_move ;;
            'baton web') run_until "$command" curl -sf http://127.0.0.1:6657/ui/ ;;
            *) eval "$command" </dev/null ;;
        esac
    done <<<"$commands"
}

# Runs the command line $1 until the other arguments succeed as a command.
run_until() {
    : >output
    $1 >output &
    wait_until 30 "${@:2}"
    kill $!
}

shows_a_move() { baton migrate s1 --auto && grep -q migration output; }
has_nodes() { [ "$(baton node list | awk '$2 == "up" { up = up $1 } END { print up, NR - 1 }')" = "$1 ${#1}" ]; }
prints() { baton "${@:2}" | grep -E "$1"; }

# Prints the configuration of node $1 at the host $2.
configuration() {
    printf '[node]\nid = %s\ndata_dir = "data%s"\n[tls]\ndir = "pki/node-%s"\nplain = ["openflow"]\n' "$1" "$1" "$1"
    printf '[listen]\nopenflow = "%s:6653"\npeer = "%s:6654"\nadmin = "%s:6655"\nhttp = "127.0.0.%s:6656"\n' "$2" "$2" "$2" "$1"
    (($1 > 3)) || printf '[cluster]\nmembers = { 1 = "10.0.0.1:6654", 2 = "10.0.0.2:6654", 3 = "10.0.0.3:6654" }\n'
}

start() {
    [[ $1 =~ node([0-9]) ]]
    $1 &>>"${BASH_REMATCH[0]}.log" &
    pids[${BASH_REMATCH[1]}]=$!
}

crash() { for id; do kill -KILL "${pids[$id]}" && wait "${pids[$id]}" 2>/dev/null || true; done; }

ip address add 10.0.0.0/24 dev lo
baton pki init pki
baton pki issue person ann --role operator
baton pki issue person admin --role admin
for id in 1 2 3 4 5; do baton pki issue node $id --host 10.0.0.$id; done
for id in 1 2 3 4 5; do configuration $id 10.0.0.$id >node$id.toml; done
for id in 1 2 3; do start "baton run --config node$id.toml"; done
export BATON_ADMIN=10.0.0.1:6655,10.0.0.2:6655
baton wait --for healthy --for nodes=3 --timeout 60s --tls pki/person-admin
run certificates.md People
export BATON_TLS=pki/person-admin

testbed switches --controllers 10.0.0.1:6653,10.0.0.2:6653,10.0.0.3:6653 --count 1 --rate 10 &>switch.log &
switch=$!
baton wait --for switches=1 --for healthy --timeout 60s
run cli.md 'See what happens'
run cli.md 'In a browser'
run backups.md Save
kill $switch
wait_until 30 prints '"connected":\[\]' switch list -o json
run maintenance.md 'Take a switch out of service'
expect 3 '' 'baton switch show s1'

run membership.md 'Add a node'
wait_until 60 has_nodes 1234
crash 3
wait_until 60 prints '^3 +down' node list
run membership.md 'Replace a dead node'
wait_until 60 has_nodes 1245
crash 4
wait_until 60 prints '^4 +down' node list
configuration 4 10.0.0.44 >node4.toml
start 'baton run --config node4.toml'
wait_until 60 baton ready --admin 10.0.0.44:6655
run membership.md 'Move a node to another address'
wait_until 60 prints '10.0.0.44' node list -o wide

baton wait --for healthy --timeout 60s
run membership.md 'Who votes'
run membership.md 'Remove a node'
wait_until 60 has_nodes 145
run install.md Completion

crash 1 2 4 5
rm -r data?
for id in 1 2 3; do
    cp node$id.toml node.toml
    run recovery.md Restore
    start "baton run --config node$id.toml"
done
wait_until 60 baton switch show s1
echo "the operator's chapters work"
