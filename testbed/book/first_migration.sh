#!/usr/bin/env bash
# Follows docs/first-migration.md.
#
# scenario(short, waits)
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
. "$(dirname "$0")/../common.sh"
export PATH="${BATON%/*}:/usr/bin:$PATH"
use_long_leases
cd "$(mktemp -d)"

# The lines after `mn` are typed at its prompt, which ignores exit codes.
code_blocks sh docs/first-migration.md >commands
sed '1,/^mn /d' commands >typed
echo 'sh ovs-ofctl -O OpenFlow13 dump-flows s1 table=0,icmp > flows.txt' >>typed
bash -ec "$(sed '/^mn /q' commands) --test none --post typed" </dev/null 2>&1 | tee said
! grep -E 'error|Unknown command' said || fail "a command has failed"
grep -q '1000 received, 0% packet loss' said || fail "pings were lost or repeated"
grep -Eq 'n_packets=(1[0-9]|20)[0-9]{2},.*CONTROLLER' flows.txt || fail "the pings did not pass the controller: $(cat flows.txt)"
for protocol in erc elasticon; do
    [ "$(grep -w "$protocol" moves.csv | grep -cw 'done')" = 10 ] || fail "$protocol did not make ten moves: $(cat moves.csv)"
done
