#!/usr/bin/env bash
# Installs, upgrades and removes the Debian package in a container that boots systemd and has no network.
#
#     packages/deb/test.sh [BINARY]        by default $BATON, or target/debug/baton; `testbed` is beside it
#
# The container's Debian is kept below target/, and no run changes it.
set -euo pipefail
. "$(dirname "$0")/../../testbed/common.sh"
cd "$root"

binary=${1:-$BATON}
page=$(code_blocks sh docs/install.md 'Debian package')

skip() {
    echo "skipped: the Debian package was not tested: $*" >&2
    [ -z "${CI-}" ] || exit 1
    exit 0
}

[ "$(id -u)" -eq 0 ] || skip "a container needs root"
# shellcheck source=/dev/null
. /etc/os-release
[ "$ID" = debian ] || skip "the program is built for $PRETTY_NAME, not for Debian"

missing=()
command -v debootstrap >/dev/null || missing+=(debootstrap)
command -v systemd-nspawn >/dev/null || missing+=(systemd-container)
testbed/tools/install.sh "${missing[@]}"

folder=$PWD/target/deb
system=$folder/$VERSION_CODENAME
mkdir -p "$folder"
if [ ! -d "$system" ]; then
    echo "making a Debian $VERSION_CODENAME in $system, once" >&2
    rm -rf "$system.part"
    debootstrap --variant=minbase --include=systemd-sysv "$VERSION_CODENAME" "$system.part" >"$folder/debootstrap.log" ||
        { tail "$folder/debootstrap.log" >&2; exit 1; }
    mv "$system.part" "$system"
fi

test=$(mktemp -d "$folder/test.XXXXXX")
trap 'rm -rf "$test"' EXIT
chmod 755 "$test"   # apt reads packages as a user of its own
cp packages/deb/steps.sh "$test"
cp "$(dirname "$binary")/testbed" "$test"
"$binary" --version | cut -d ' ' -f 2 >"$test/version"
export DPKG_DEB_COMPRESSOR_TYPE=gzip DPKG_DEB_COMPRESSOR_LEVEL=1
# The page's first command makes the package, and the others run in the container.
package=$(DEB_PROGRAM=$binary bash -ec "${page%%$'\n'*}" | grep '\.deb$' | tail -1)
testbed/setup.sh packages
lintian --allow-root --fail-on error "$package"
install -D "$package" -t "$test/target/deb"
mv "$package" "$test/baton.deb"
echo "${page#*$'\n'}" >"$test/page.sh"

# The previous release in the same package.
dpkg-deb --raw-extract "$test/baton.deb" "$test/previous"
cp "$(testbed/released.sh)" "$test/previous/usr/bin/baton"
# With `~`, its version is the lower one even while both programs have the same number.
sed -i "s/^Version: .*/Version: $("$test/previous/usr/bin/baton" --version | cut -d ' ' -f 2)~/" "$test/previous/DEBIAN/control"
rm "$test/previous/DEBIAN/md5sums"
dpkg-deb --root-owner-group --build "$test/previous" "$test/previous.deb" >/dev/null

# Without systemd on this machine, nobody can register the container.
options=()
[ -d /run/systemd/system ] || options=(--register=no --keep-unit)
status=0
timeout 600 systemd-nspawn --boot --directory "$system" --volatile=overlay --private-network "${options[@]}" \
    --bind "$test:/test" --console=read-only systemd.run=/test/steps.sh </dev/null >"$test/console" 2>&1 || status=$?
if [ ! -s "$test/log" ]; then cat "$test/console"; else cat "$test/log"; fi
exit "$status"
