#!/usr/bin/env bash
# Runs the commands of the README and of the operator's pages as they are written, except for those that build or test.
#
# scenario(short, waits)
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/sandbox.sh" "$0" "$@"
. "$(dirname "$0")/common.sh"
cd "$root"
export PATH="${BATON%/*}:/usr/bin:$PATH"

expect 0 '0 lost / 0 twice' "IS_BUILT=1 $(grep '^make demo' README.md)"
expect 0 'Results: 0% dropped' "$(grep '^mn ' README.md)"

switch_has() { baton switch list -o json | jq -e ".switches[0] | $1" >/dev/null; }

# Runs the page docs/$1, or its chapter $2. What runs in the background ends with the sandbox.
run() {
    local command line before=$ran
    while read -r command; do
        while [[ $command == for\ * && $command != *done ]] && read -r line; do command+=$'\n'$line; done
        case $command in
            '#'*) continue ;;
            'baton run'*) command+=' &>>nodes.log &' nodes=$((nodes + 1)) ;;
            'baton migrate'*)
                wait_until 30 switch_has "(.connected | length) == $nodes and .migration == null"
                # These examples begin with the switch at node 1.
                [[ ! $command =~ --(to|candidates)\ 2 ]] || switch_has '.owner == 1' || baton migrate s1 --to 1 &>output
                ;;
        esac
        echo "\$ $command"
        eval "$command" &>output </dev/null || fail "$(cat output)"
        [[ -s output || $command =~ ^(export|sed|source|ovs-vsctl|baton\ (wait|run)) ]] || fail "it printed nothing"
        ran=$((ran + 1))
    done < <(code_blocks sh "docs/$1" "${2-}")
    [ "$ran" -gt "$before" ] || fail "no command in $*"
}

ran=0 nodes=0
HOME=$(mktemp -d)
cd
use_long_leases
start_open_vswitch
code_blocks toml docs/cluster.md >node.toml
run cluster.md
[ "$(ovs-vsctl get-fail-mode s1)" = secure ]
for page in migrations.md switches.md upgrades.md configuration.md; do run $page; done
run durability.md 'Comparing replicas'
run maintenance.md 'Drain a node'
for chapter in 'Who votes' 'Remove a node'; do run membership.md "$chapter"; done
for chapter in 'Make them' 'Replace them' 'Revoke them'; do run certificates.md "$chapter"; done
run install.md Completion
echo "$ran commands of the documentation work"
