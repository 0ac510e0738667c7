#!/usr/bin/env bash
# Checks the GitHub workflows with actionlint, which it installs.
#
# scenario(short, waits, host)
set -euo pipefail
cd "$(dirname "$0")/../.."

testbed/tools/conda.sh target/actionlint/tools actionlint=1.7
target/actionlint/tools/bin/actionlint -verbose .github/workflows/*.yml
