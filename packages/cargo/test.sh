#!/usr/bin/env bash
# Checks that a clean clone has all that `cargo install --locked --git URL baton` asks for, and follows the chapters "Cargo" and
# "From source" of docs/install.md.
set -euo pipefail
. "$(dirname "$0")/../../testbed/common.sh"
cd "$root"

expect 0 'baton 0.' "$(code_blocks sh docs/install.md 'From source')"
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
mapfile -t lines < <(code_blocks sh docs/install.md Cargo)
# The profile only saves time.
CARGO_INSTALL_ROOT=$work bash -ec "${lines[0]/URL/file://$root --quiet --debug}"
for line in "${lines[@]:1}"; do
    XDG_STATE_HOME=$work/state "$root/testbed/sandbox.sh" env PATH="$work/bin:$PATH" sh -c "$line & baton wait --for healthy"
done
echo "cargo installs a baton that runs"
