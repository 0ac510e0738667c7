#!/usr/bin/env bash
# Lints the Python files, and checks the types of the Mininet plugin and the agent.
set -euo pipefail
cd "$(dirname "$0")/../.."

testbed/setup.sh lint
place=target/lint

git ls-files -z '*.py' | xargs -0 "$place/bin/ruff" check --force-exclude --quiet --no-cache
# Mininet itself has no types.
"$place/bin/mypy" --strict --allow-subclassing-any --allow-untyped-calls --ignore-missing-imports \
    --cache-dir target/lint/mypy controller/mininet/baton.py apps/schedules/agent.py
