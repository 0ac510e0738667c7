#!/usr/bin/env bash
# Installs packages of conda-forge into a folder, unless it has them: conda.sh FOLDER PACKAGE... Exits with 77 without micromamba.
set -euo pipefail
folder=$(realpath -m "${1:?name the folder}")
shift

[ "$(cat "$folder/installed" 2>/dev/null)" != "$*" ] || exit 0
if ! command -v micromamba >/dev/null; then
    echo "$1 comes from conda-forge, and micromamba is missing; nothing was run. Next: install micromamba"
    exit 77
fi
rm -rf "$folder"
micromamba create --quiet --yes --root-prefix "${folder%/*}/mamba" --prefix "$folder" --override-channels --channel conda-forge "$@" >&2
echo "$*" >"$folder/installed"
