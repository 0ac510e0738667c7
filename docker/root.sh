#!/usr/bin/env bash
# Fills a folder with the files of an image: one program under /usr/bin/NAME, and the system libraries that it needs.
#
#     docker/root.sh BINARY NAME FOLDER
set -euo pipefail
binary=$1 name=$2 root=$3

mkdir -p "$root/usr/bin" "$root/etc"
strip -o "$root/usr/bin/$name" "$binary"
# The libraries, and the loader under the path that the program names.
ldd "$binary" | grep -o '/[^ ]*' | while read -r library; do
    install -D "$library" "$root$library"
done
# Names of other containers come from DNS.
echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
