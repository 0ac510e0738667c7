#!/usr/bin/env bash
# Brings Helm, or with `cluster` also Kubernetes and its container runtime, below target/kubernetes. Exits with 77 without micromamba.
set -euo pipefail
. "$(dirname "$0")/../common.sh"
mkdir -p "$root/target/kubernetes"
cd "$root/target/kubernetes"
exec 9>lock
flock 9

# Installs packages of conda-forge into the folder $1.
conda() {
    [ "$(cat "$1/installed" 2>/dev/null)" != "$*" ] || return 0
    if ! command -v micromamba >/dev/null; then
        echo "$2 comes from conda-forge, and micromamba is missing; nothing was run. Next: install micromamba"
        exit 77
    fi
    rm -rf "$1"
    micromamba create --quiet --yes --prefix "$PWD/$1" --override-channels --channel conda-forge "${@:2}" >&2
    echo "$*" >"$1/installed"
}

conda helm kubernetes-helm=4
[ "${1-}" = cluster ] || exit 0
conda cluster kubernetes-{server,node,client}=1.34 etcd coredns
"$root/testbed/setup.sh" mininet 9>&-
# Installing these packages would start containerd on this machine.
if [ ! -d runtime ]; then
    fetch() { apt-get download -qq -o APT::Sandbox::User=root containerd runc containernetworking-plugins; }
    fetch || { apt-get update -qq && fetch; }
    for package in *.deb; do dpkg-deb --extract "$package" unpacked; done
    rm ./*.deb
    mv unpacked runtime
fi
