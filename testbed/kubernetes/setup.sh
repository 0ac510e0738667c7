#!/usr/bin/env bash
# Brings Helm, or with `cluster` also Kubernetes and its container runtime, below target/kubernetes. Exits with 77 without micromamba.
set -euo pipefail
. "$(dirname "$0")/../common.sh"
mkdir -p "$root/target/kubernetes"
cd "$root/target/kubernetes"
exec 9>lock
flock 9

"$root/testbed/tools/conda.sh" helm kubernetes-helm=4
[ "${1-}" = cluster ] || exit 0
"$root/testbed/tools/conda.sh" cluster kubernetes-{server,node,client}=1.34 etcd coredns
"$root/testbed/setup.sh" mininet 9>&-
# Installing these packages would start containerd on this machine.
if [ ! -d runtime ]; then
    fetch() { apt-get download -qq -o APT::Sandbox::User=root containerd runc containernetworking-plugins; }
    fetch || { apt-get update -qq && fetch; }
    for package in *.deb; do dpkg-deb --extract "$package" unpacked; done
    rm ./*.deb
    mv unpacked runtime
fi
