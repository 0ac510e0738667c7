#!/usr/bin/env bash
# Checks that a clean clone has all that `cargo install --locked --git URL baton` asks for, installs it, and runs a node.
set -euo pipefail
cd "$(dirname "$0")/../.."

root=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git clone --quiet --depth 1 "file://$PWD" "$work/baton"
cd "$work/baton"
cargo metadata --locked --format-version 1 >"$work/metadata"
python3 - "$work" <<'END'
import json
import sys

work = sys.argv[1]
packages = json.load(open(f"{work}/metadata"))["packages"]
programs = [
    target["name"]
    for package in packages
    if package["name"] == "baton"
    for target in package["targets"]
    if "bin" in target["kind"]
]
assert programs == ["baton"], f"the package baton installs {programs}"
strange = [
    package["id"]
    for package in packages
    if not (package["source"] or "").startswith("registry+")
    and not package["manifest_path"].startswith(f"{work}/baton/")
]
assert not strange, f"outside of the repository: {strange}"
END

cd "$work"
# The profile only saves time.
cargo install --quiet --locked --git "file://$root" baton --debug --root "$work"
XDG_STATE_HOME=$work/state "$root/testbed/sandbox.sh" sh -c 'bin/baton run & bin/baton wait --for healthy'
echo "cargo installs a baton that runs"
