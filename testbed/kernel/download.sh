#!/usr/bin/env bash
# Unpacks Debian's kernel and a static BusyBox into target/kernel, once. Neither is installed.
set -euo pipefail
cd "$(dirname "$0")/../.."

[ ! -d target/kernel ] || exit 0
apt-get update -qq
image=$(apt-cache depends linux-image-amd64 2>/dev/null | awk '/Depends:/ && !found++ { print $2 }' || true)
if [ -z "$image" ] || [ "$(uname -m)" != x86_64 ]; then
    echo "error: an emulated machine needs Debian on x86-64; nothing was downloaded. Next: modprobe openvswitch" >&2
    exit 1
fi
echo "unpacking $image into target/kernel" >&2
rm -rf target/kernel.new
mkdir -p target/kernel.new
(
    cd target/kernel.new
    apt-get -qq -o APT::Sandbox::User=root download busybox-static "$image"
    for package in *.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar -x --exclude={sound,gpu,media,ethernet,wireless,scsi,infiniband,usb}
        rm "$package"
    done
    [ -e lib ] || ln -s usr/lib lib
    [ -e bin ] || ln -s usr/bin bin
    depmod -b . "$(ls lib/modules)"
)
mv target/kernel.new target/kernel
