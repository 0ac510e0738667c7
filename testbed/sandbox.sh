#!/usr/bin/env bash
# Runs a command in a sandbox: with its own network, processes, /run, /tmp and Open vSwitch, which are gone when it ends.
#
#     testbed/sandbox.sh COMMAND [ARGUMENT...]
#
# Mininet kills processes by name and deletes every bridge when something fails, so whatever starts it runs in here. A
# shell script enters a sandbox with this line, before it changes its folder; a Python script with sandbox.enter():
#
#     [ -e /run/sandbox ] || exec "$(dirname "$0")/../sandbox.sh" "$0" "$@"
set -euo pipefail

if [ "${1-}" != --inside ]; then
    if [ "$(id -u)" -ne 0 ]; then
        echo "error: a sandbox needs root; nothing was run. Next: sudo $0 $*" >&2
        exit 1
    fi
    # unshare blocks the signals that end this script, so it is told to end with it.
    setpriv --pdeathsig KILL unshare --net --mount --pid --ipc --fork --mount-proc --kill-child "$0" --inside "$@"
    exit
fi
shift

ip link set lo up
# What the command needs of the real /tmp stays there: the repository, its folder, the executable, files that it names.
kept=()
for path in "$(dirname "$0")/.." "$PWD" "$(dirname "${BATON:-/}")" "$@"; do
    path=$(realpath -m -- "$path")
    if [[ $path == /tmp/* && -e $path ]]; then kept+=("$path"); fi
done
here=$PWD
mount -t tmpfs tmpfs /run
mkdir /run/tmp /run/lock /run/netns
# Recursive: in a nested sandbox the kept paths are mounts themselves, with empty files below them.
mount --rbind /tmp /run/tmp
mount -t tmpfs tmpfs /tmp
for path in "${kept[@]}"; do
    if [ -d "/run$path" ]; then mkdir -p "$path"; elif [ ! -e "$path" ]; then install -D /dev/null "$path"; fi
    mount --bind "/run$path" "$path"
done
umount --lazy /run/tmp
# Mininet empties the last of these, too.
for folder in /etc/openvswitch /var/lib/openvswitch /var/log/openvswitch ~/.ssh/mn; do
    [ ! -d "$folder" ] || mount -t tmpfs tmpfs "$folder"
done
touch /run/sandbox
cd "$here"
export TMPDIR=/tmp

# The first process of a sandbox ignores what it does not handle.
trap 'exit 130' INT
trap 'exit 143' TERM
"$@"
