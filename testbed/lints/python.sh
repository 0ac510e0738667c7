#!/usr/bin/env bash
# Lints the Python files, checks the types of the Mininet plugin and the agent, and checks the links of the documentation.
set -euo pipefail
cd "$(dirname "$0")/../.."

testbed/setup.sh lint
place=target/lint

git ls-files -z '*.md' | xargs -0 python3 testbed/lints/links.py
git ls-files -z '*.py' | xargs -0 "$place/bin/ruff" check --force-exclude --quiet --no-cache
# Mininet itself has no types.
"$place/bin/mypy" --strict --allow-subclassing-any --allow-untyped-calls --ignore-missing-imports \
    --cache-dir target/lint/mypy controller/mininet/baton.py apps/schedules/agent.py
