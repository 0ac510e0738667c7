#!/usr/bin/env bash
# Installs the last commit with `cargo install --locked --git URL baton`, and runs a node outside the checkout.
set -euo pipefail
root=$(realpath "$(dirname "$0")/../..")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
# The profile only saves time.
cargo install --quiet --locked --git "file://$root" baton --profile demo --root "$work"
XDG_STATE_HOME=$work "$root/testbed/sandbox.sh" sh -c 'bin/baton run & bin/baton wait --for healthy'
echo "cargo installs a baton that runs"
