#!/usr/bin/env bash
# Lints the Python client with ruff, checks its types with mypy, and tests it on clusters of the program that the
# environment variable BATON names. The tools come from PyPI, into a virtual environment below target/.
set -euo pipefail
cd "$(dirname "$0")"

BATON=$(command -v "${BATON:-baton}") || {
    echo "no program to test; next: BATON=/path/to/baton $0" >&2
    exit 2
}
export BATON

../testbed/setup.sh python python-lowest
place=$PWD/../target/python

# The messages of applications are checked in, so that the package builds without a compiler. BLESS=1 writes them again.
made=$place/generated
mkdir -p "$made"
"$place/bin/python" -m grpc_tools.protoc -Ibaton/app=../controller/proto --python_out="$made" --pyi_out="$made" baton/app/app.proto
# The compiler demands a runtime as new as itself, though the file only hands it a descriptor. The last line tests the oldest one.
sed -i '/import runtime_version/d; /^_runtime_version/,/^)/d' "$made/baton/app/app_pb2.py"
for file in baton/app/app_pb2.py{,i}; do
    [ -z "${BLESS-}" ] || cp "$made/$file" "src/$file"
    cmp "$made/$file" "src/$file"
done
"$place/bin/python" tools/generate_answers.py --check

"$place/bin/ruff" format --quiet --no-cache --check .
"$place/bin/ruff" check --quiet --no-cache .
"$place/bin/mypy" --no-error-summary --cache-dir "$place/mypy"
PYTHONDONTWRITEBYTECODE=1 "$place/bin/pytest" --quiet "$@"
# The lowest versions that the packages allow. Their own use of deprecated modules is no error here.
[ $# -gt 0 ] || PYTHONDONTWRITEBYTECODE=1 "$place-lowest/bin/pytest" --quiet -W ignore::DeprecationWarning tests/test_{app,served}.py
