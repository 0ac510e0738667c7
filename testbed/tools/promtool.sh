#!/usr/bin/env bash
# Brings promtool, which judges our metrics, and Prometheus, which scrapes them, where they are missing: out of Debian's
# package, below target/. Installing the package would start a Prometheus on this machine.
set -euo pipefail
cd "$(dirname "$0")/../.."

place=target/promtool
[ ! -x "$place/usr/bin/prometheus" ] || exit 0
echo "fetching promtool and prometheus into $place" >&2
rm -rf "$place"
mkdir -p "$place"
cd "$place"
fetch() { apt-get download -qq -o APT::Sandbox::User=root prometheus; }
fetch || { apt-get update -qq && fetch; }
dpkg-deb --fsys-tarfile prometheus_*.deb | tar -x ./usr/bin/promtool ./usr/bin/prometheus
rm prometheus_*.deb
