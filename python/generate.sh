#!/usr/bin/env bash
# Writes baton.answers again, from controller/proto/admin.proto. The tools come from PyPI; no build of Baton is needed.
set -euo pipefail
cd "$(dirname "$0")/.."

testbed/setup.sh python
exec target/python/bin/python python/tools/generate_answers.py "$@"
