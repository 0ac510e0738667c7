#!/usr/bin/env bash
# Builds the Debian package of a `baton` that is compiled already, and prints its path.
#
#     packages/deb/build.sh BINARY VERSION [FOLDER]        into target/deb, if no folder is named
set -euo pipefail

[ $# -ge 2 ] || { echo "usage: $0 BINARY VERSION [FOLDER]" >&2; exit 2; }
binary=$(realpath "$1")
version=$2
folder=$(realpath -m "${3:-$(dirname "$0")/../../target/deb}")
cd "$(dirname "$0")/../.."
command -v dh >/dev/null || testbed/tools/install.sh dpkg-dev debhelper >&2

mkdir -p "$folder"
work=$(mktemp -d "$folder/build.XXXXXX")
trap 'rm -rf "$work"' EXIT
source=$work/baton
mkdir -p "$source/completion"
cp -r packages/deb/debian packages/deb/node.toml "$source"
install "$binary" "$source/baton"

cp -r docker/prometheus/alerts.yml docker/grafana/dashboards "$source"
mkdir "$source/manual"
cp -r --parents ./*.md docs apps/*/README.md python/README.md "$source/manual"
{
    echo "Comment: The program is linked statically with these Rust crates, under these licences."
    cargo tree --locked --package baton --edges normal,no-proc-macro --prefix none --format ' {p}: {l}' |
        grep -v ' (/' | sed 's/ (\*)$//' | LC_ALL=C sort -u
} >>"$source/debian/copyright"

"$binary" manual "$source/man"
"$binary" completion bash >"$source/completion/baton"
"$binary" completion zsh >"$source/completion/_baton"
"$binary" completion fish >"$source/completion/baton.fish"

# One commit gives the same package at any time.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date +%s)
export SOURCE_DATE_EPOCH
cat >"$source/debian/changelog" <<END
baton ($version) unstable; urgency=medium

  * Release $version.

 -- $(sed -n 's/^Maintainer: //p' packages/deb/debian/control)  $(date --utc -R -d "@$SOURCE_DATE_EPOCH")
END

export DEB_BUILD_OPTIONS="noautodbgsym ${DEB_BUILD_OPTIONS-}"
if ! (cd "$source" && dpkg-buildpackage --build=binary --unsigned-changes) >"$work/log" 2>&1; then
    cat "$work/log" >&2
    exit 1
fi
package=$(cd "$work" && echo ./*.deb)
mv "$work/$package" "$folder"
realpath "$folder/$package"
