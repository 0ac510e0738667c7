#!/usr/bin/env bash
# Installs the implementations that the codec is compared with: tshark, ovs-ofctl and os-ken.
exec "$(dirname "$0")/../../testbed/setup.sh" interop
