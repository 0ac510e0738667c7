#!/usr/bin/env bash
# Lints the Python files with ruff, and checks the types of the Mininet plugin, which ships, with mypy. Both come from
# PyPI, into a virtual environment below target/, where they are missing.
set -euo pipefail
cd "$(dirname "$0")/.."

python3 -c 'import ensurepip' 2>/dev/null || testbed/install.sh python3-venv

TOOLS=(mypy==2.4.1 ruff==0.17.7)
place=target/lint
if [ "$("$place/bin/pip" freeze 2>/dev/null | grep -E '^(mypy|ruff)==')" != "$(printf '%s\n' "${TOOLS[@]}")" ]; then
    echo "installing ${TOOLS[*]} into $place" >&2
    python3 -m venv --clear "$place"
    "$place/bin/pip" install --quiet --disable-pip-version-check "${TOOLS[@]}"
fi

git ls-files -z '*.py' | xargs -0 "$place/bin/ruff" check --quiet --no-cache
# Mininet itself has no types.
"$place/bin/mypy" --strict --allow-subclassing-any --allow-untyped-calls --ignore-missing-imports \
    --cache-dir target/lint/mypy controller/mininet/baton.py
