#!/bin/busybox sh
# The first process of the machine that testbed/kernel.sh emulates: mounts the host's files, runs /command there, and turns the machine off.
set -e
/bin/busybox --install -s /bin
for module in /modules/*; do insmod "$module"; done
mount -t 9p -o ro,trans=virtio,version=9p2000.L,cache=loose,msize=512000 host /host
mount -t tmpfs none /layer
mkdir /layer/upper /layer/work
mount -t overlay -o lowerdir=/host,upperdir=/layer/upper,workdir=/layer/work none /new
mount -t proc none /new/proc
mount -t sysfs none /new/sys
mount -t cgroup2 none /new/sys/fs/cgroup
mount -t devtmpfs none /new/dev
mount -t tmpfs none /new/run
mkdir -p /new/dev/pts /new/dev/shm /new/lib/modules
mount -t devpts none /new/dev/pts
ln -s /proc/self/fd /new/dev/fd
ln -s /proc/self/fd/0 /new/dev/stdin
mount -o bind "/host$(cat /modules-path)" /new/lib/modules
cp /command /new/run/command

export PATH=/usr/bin:/usr/sbin:/bin:/sbin HOME=/root
# shellcheck disable=SC2016
exec switch_root /new /bin/bash -c '
    modprobe -a openvswitch tun veth
    stty -F /dev/ttyS1 raw
    # Open vSwitch 3.1 counts no processor if it starts in the first 10 s of a machine, and then loses every packet.
    until [ "$(cut -d . -f 1 /proc/uptime)" -gt 10 ]; do sleep 1; done
    bash /run/command </dev/null >/dev/ttyS1 2>&1
    echo $? >/dev/ttyS2
    # A change of settings waits until the output has left.
    stty -F /dev/ttyS1 raw
    echo o >/proc/sysrq-trigger
    sleep infinity'
