#!/usr/bin/env bash
# Checks all dependencies with cargo-deny: known vulnerabilities, yanked versions, and the rules of deny.toml. Exits with 77 if
# it cannot check everything. testbed/tests/dependencies.rs checks licences, sources and duplicates without cargo-deny.
#
# scenario(short, waits, host, optional)
set -euo pipefail
cd "$(dirname "$0")/.."

skip() {
    echo "known vulnerabilities and yanked versions were not checked: $1"
    exit 77
}

cargo deny --version >/dev/null 2>&1 || skip "cargo-deny is missing. Next: cargo install --locked cargo-deny"
cargo deny --locked check licenses bans sources
cargo deny fetch db index || skip "https://github.com/RustSec/advisory-db cannot be reached"
cargo deny --locked check --disable-fetch advisories
