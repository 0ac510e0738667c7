#!/usr/bin/env bash
# Runs the recipes of docs/guests.md as they stand there, and the mistakes that the plugin must explain.
#
#     sudo testbed/guests/recipes.sh [POX_FOLDER FLOODLIGHT_FOLDER]
set -euo pipefail
[ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
root=$(realpath "$(dirname "$0")/../..")
page=$root/docs/guests.md
BATON=$(realpath "${BATON:-$root/target/debug/baton}")
export BATON PATH="$root/target/guests/bin:/usr/bin:$PATH"
unset PYTHONDONTWRITEBYTECODE

work=$(mktemp -d)
ln -s "$root/testbed/mininet/baton.py" "$root/target/guests/apps/simple_switch_13.py" "$work"
recipes=$(grep '^mn ' "$page")
if [ $# -eq 2 ]; then
    PATH=$(realpath "$1"):$PATH
    ln -s "$(realpath "$2")/target/floodlight.jar" "$work"
else
    echo "not run: POX and Floodlight, which no registry has. Next: $0 POX_FOLDER FLOODLIGHT_FOLDER"
    recipes=$(grep -Ev 'guest=(pox|floodlight)' <<<"$recipes")
fi
cd "$work"
/usr/share/openvswitch/scripts/ovs-ctl start --system-id=random >/dev/null

# Runs the command $3, which must end with the exit code $1 and print $2.
expect() {
    local said code=0
    echo "\$ $3"
    said=$(bash -c "$3" 2>&1 </dev/null) || code=$?
    if [[ $code != "$1" || $said != *"$2"* ]]; then
        printf '%s\nerror: expected exit code %s and "%s", got exit code %s\n' "$said" "$1" "$2" "$code" >&2
        exit 1
    fi
}

while read -r recipe; do
    expect 0 'Results: 0% dropped' "$recipe"
done <<<"$recipes"

mn='mn --custom baton.py --switch baton --test none --controller'
expect 1 'name one of faucet' "$mn baton,1,guest=tap"
expect 1 'needs a file to run' "$mn baton,1,guest=os-ken"
expect 1 'there is no ./absent' "$mn 'baton,1,guest=./absent {port}'"
expect 1 'the guest of node 1 ended with 1' "$mn 'baton,1,guest=false {port}'"
expect 1 'absent.yaml, which is no file' "FAUCET_CONFIG=absent.yaml $mn baton,1,guest=faucet"
