#!/usr/bin/env bash
# Runs a command in a sandbox whose kernel has the module openvswitch: this machine's, or else Debian's in an emulated machine.
#
#     testbed/kernel.sh COMMAND [ARGUMENT...]
#
# The emulated machine has no network device. It sees this machine's files below a layer in memory, so it changes none of them, and it
# starts in the current folder. Output and exit code are the command's. Of the environment it gets BATON and MININET_*.
# Its clock counts instructions: a busy host makes it slower, but ends no timeout inside. KERNEL_LIMIT_S (3600) limits the real time.
set -euo pipefail
testbed=$(realpath "$(dirname "$0")")

if [ $# -eq 0 ] || [ "$(id -u)" -ne 0 ]; then
    echo "error: this needs root and a command; nothing was run. Next: sudo make kernel" >&2
    exit 2
fi
"$testbed/setup.sh" kernel
[ ! -d /sys/module/openvswitch ] || exec "$testbed/sandbox.sh" "$@"

kernel=$(realpath "$testbed/../target/kernel")
version=$(ls "$kernel/lib/modules")
echo "this kernel has no module openvswitch: starting Linux $version in an emulated machine" >&2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/initrd/{bin,modules,host,layer,new}
cp "$kernel/bin/busybox" "$work/initrd/bin/"
cp "$testbed/kernel/init.sh" "$work/initrd/init"

# The modules that mount this machine's files, numbered in the order of loading.
number=100
modprobe -d "$kernel" -S "$version" --show-depends -a virtio_pci 9pnet_virtio 9p overlay |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
    while read -r module; do cp "$module" "$work/initrd/modules/$((++number))-${module##*/}"; done
echo "$kernel/lib/modules" >"$work/initrd/modules-path"
{
    for name in ${BATON:+BATON} "${!MININET_@}"; do printf 'export %s=%q\n' "$name" "${!name}"; done
    printf 'cd %q && exec' "$PWD"
    printf ' %q' "$testbed/sandbox.sh" "$@"
} >"$work/initrd/command"
(cd "$work/initrd" && find . | bin/busybox cpio -o -H newc 2>/dev/null) >"$work/initrd.cpio"

# The serial ports carry the kernel's messages, the command's output, and its exit code.
timeout --foreground "${KERNEL_LIMIT_S:-3600}" qemu-system-x86_64 -accel tcg -icount shift=0 -cpu Nehalem -m 2G \
    -nodefaults -nic none -display none -no-reboot -kernel "$kernel/boot/vmlinuz-$version" -initrd "$work/initrd.cpio" \
    -append 'console=ttyS0 quiet panic=-1 mitigations=off nokaslr norandmaps init_on_alloc=0 apparmor=0 audit=0 tsc=reliable no_timer_check cryptomgr.notests' \
    -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
    -serial "file:$work/console" -serial stdio -serial "file:$work/code" </dev/null || true
code=$(tr -dc 0-9 <"$work/code" || true)
if [ -z "$code" ]; then
    echo "error: the emulated machine stopped, or reached KERNEL_LIMIT_S, before the command ended. Its console said:" >&2
    tail -30 "$work/console" >&2
    exit 1
fi
exit "$code"
