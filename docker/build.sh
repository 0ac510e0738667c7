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
mkdir -p "$context/data" "$context/root/usr/bin" "$context/root/etc"
chmod 1777 "$context/data"
strip -o "$context/root/usr/bin/baton" "$binary"
# The libraries, and the loader under the path that the program names.
ldd "$binary" | grep -o '/[^ ]*' | while read -r library; do
    install -D "$library" "$context/root$library"
done
# Names of other containers come from DNS.
echo 'hosts: files dns' >"$context/root/etc/nsswitch.conf"

docker build --quiet --tag "$tag" --file docker/Dockerfile "$context"
