#!/usr/bin/env bash
# Runs a command beside a real Kubernetes of one machine, which has empty volumes and the image `baton` of the program $BATON.
#
#     sudo testbed/kubernetes/cluster.sh bash      a shell with kubectl, helm and baton
#
# All of it runs in a sandbox and in cgroups below the caller's, and is gone when the command ends. The logs of the last run stay in
# target/kubernetes/logs.
set -euo pipefail
. "$(dirname "$0")/../common.sh"

[ $# -gt 0 ] || fail "no command is named; nothing was started. Next: $0 bash"
if [ "$(id -u)" -ne 0 ] || [ ! -d /sys/fs/cgroup/cpuset ]; then
    echo "this Kubernetes needs root and cgroups of version 1; nothing was started"
    exit 77
fi
[ -x "$BATON" ] || fail "there is no $BATON; nothing was started. Next: make build"
"$root/testbed/kubernetes/setup.sh" cluster

state=$(mktemp -d "$root/target/kubernetes/state.XXXXXX")
groups=()
cleanup() {
    for group in "${groups[@]}"; do wait_until 30 find "$group" -depth -type d -exec rmdir {} +; done
    rm -rf "$state/../logs"
    mv "$state/logs" "$state/.."
    rm -rf "$state"
}
mkdir "$state/logs"
trap cleanup EXIT
export CONTROLLERS="cpu cpuacct cpuset memory devices freezer blkio pids systemd"
for controller in $CONTROLLERS; do
    parent=/sys/fs/cgroup/$controller$(grep -E ":(name=)?$controller:" /proc/self/cgroup | cut -d: -f3)
    group=$parent/baton-${state##*.}
    mkdir "$group"
    groups+=("$group")
    [ "$controller" != cpuset ] || cp "$parent"/cpuset.{cpus,mems} "$group"
    # By default the whole group weighs as much as one session. In other scenarios, each node has a session of its own.
    [ "$controller" != cpu ] || echo $((8 * 1024)) >"$group/cpu.shares"
done
(
    for group in "${groups[@]}"; do echo 0 >"$group/cgroup.procs"; done
    exec setpriv --pdeathsig KILL "$root/testbed/sandbox.sh" unshare --uts --cgroup "$root/testbed/kubernetes/boot.sh" "$state" "$@"
)
