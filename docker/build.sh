#!/usr/bin/env bash
# Makes the image `baton` from a program that is already built.
#
#     docker/build.sh [BINARY [TAG]]
set -euo pipefail
cd "$(dirname "$0")/.."

binary=${1:-target/dist/baton}
tag=${2:-baton}
if [ ! -x "$binary" ]; then
    echo "error: there is no $binary; no image was made. Next: make image" >&2
    exit 1
fi

context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
mkdir -m 1777 "$context/data"
docker/root.sh "$binary" baton "$context/root"

docker build --quiet --tag "$tag" --file docker/Dockerfile "$context"
