#!/usr/bin/env bash
# Checks all dependencies with cargo-deny, which it installs: the rules of deny.toml, known vulnerabilities and yanked versions.
#
# The last two need https://github.com/RustSec/advisory-db, and fail without it. --rules leaves them out, and says so.
#
# scenario(short, waits, host): --rules
# scenario(long, waits, host)
set -euo pipefail
cd "$(dirname "$0")/../.."

if ! cargo deny --version >/dev/null 2>&1; then
    testbed/tools/conda.sh target/deny/tools cargo-deny=0.19.0
    PATH=$PATH:$PWD/target/deny/tools/bin
fi
cargo deny --locked check --deny unnecessary-skip --deny unmatched-skip licenses bans sources
if [ "${1-}" = --rules ]; then
    echo "not run: the check for known vulnerabilities and yanked versions, which needs the internet. Next: make deny"
else
    cargo deny --locked check advisories
fi
