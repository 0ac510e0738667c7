#!/usr/bin/env bash
# The part of cluster.sh that runs in its namespaces: starts Kubernetes in the folder $1, and runs the rest of the line.
# The kubelet lets anyone in, which suits only a private network.
set -euo pipefail
. "$(dirname "$0")/../common.sh"
[[ -e /run/sandbox && -v CONTROLLERS ]] || fail "this is a part of cluster.sh; nothing was started. Next: run that"

state=$1 tools=$root/target/kubernetes address=10.88.0.1
export PATH=$state/baton/root/usr/bin:$tools/helm/bin:/usr/sbin:/usr/bin:/sbin:/bin
PATH=$tools/runtime/usr/bin:$tools/runtime/usr/sbin:$PATH:$tools/cluster/bin
export KUBECONFIG=$state/kubeconfig KUBECACHEDIR=$state/cache
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY

prepare_machine() {
    hostname machine
    mount -t sysfs -o ro none /sys
    mount -t tmpfs none /sys/fs/cgroup
    for controller in $CONTROLLERS; do
        mount --mkdir -t cgroup -o "${controller/systemd/none,name=systemd}" none "/sys/fs/cgroup/$controller"
    done
    mount -t tmpfs none /var/lib
    mount --bind logs /var/log
    mkdir /var/{lib,log}/openvswitch
    # The kubelet asks for three machine-wide settings. It is shown files with those values, and the machine keeps its own.
    for folder in /proc/sys/{vm,kernel,fs}; do mount --bind -o ro "$folder" "$folder"; done
    for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
        echo "${setting#*=}" >"${setting#*/}"
        mount --bind "${setting#*/}" "/proc/sys/${setting%=*}"
    done
    mount --make-rshared /
    ip link add cni0 address 02:00:00:00:00:01 up type bridge
    ip address add $address/24 dev cni0
    ip route add 10.96.0.0/24 dev cni0
}

configure() {
    openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=kubernetes -addext subjectAltName=IP:$address 2>logs/openssl.log
    token=$(openssl rand -hex 16)
    echo "$token,admin,1,system:masters" >tokens
    kubectl config set-cluster test --server https://$address:6443 --certificate-authority "$state/cert.pem"
    kubectl config set-credentials admin --token "$token"
    kubectl config set-context test --cluster test --user admin
    kubectl config use-context test
    mkdir cni
    cat >cni/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true,
 "ipam": {"type": "host-local", "subnet": "10.88.0.0/24", "routes": [{"dst": "10.96.0.0/24"}]}}]}
END
    cat >containerd.toml <<END
version = 2
root = "$state/containerd"
[plugins."io.containerd.internal.v1.opt"]
path = "$state/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "$tools/runtime/usr/lib/cni", conf_dir = "$state/cni" }
END
    cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $address
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
clusterDNS: [$address]
clusterDomain: cluster.local
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
evictionHard: {memory.available: 100Mi}
failSwapOn: false
imageGCHighThresholdPercent: 100
makeIPTablesUtilChains: false
oomScoreAdj: 0
protectKernelDefaults: true
resolvConf: ""
volumePluginDir: $state/plugins
END
    cat >Corefile <<END
.:53 {
    bind $address
    kubernetes cluster.local {
        kubeconfig $KUBECONFIG test
        ttl 30
    }
    cache 30
}
END
}

# Most of Kubernetes usually has other machines. Here it shares one cgroup, so that it cannot take the processors from the pods.
start() {
    mkdir -p /sys/fs/cgroup/cpu/kubernetes
    (echo 0 >/sys/fs/cgroup/cpu/kubernetes/cgroup.procs && exec setsid "$@") >"logs/$1.log" 2>&1 &
}

start_kubernetes() {
    start etcd --data-dir /var/lib/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
        --listen-peer-urls http://127.0.0.1:2380
    start containerd --config containerd.toml
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address $address --advertise-address $address \
        --tls-cert-file cert.pem --tls-private-key-file key.pem --token-auth-file tokens --authorization-mode RBAC \
        --service-account-key-file cert.pem --service-account-signing-key-file key.pem --service-account-issuer test \
        --service-cluster-ip-range 10.96.0.0/24 --kubelet-preferred-address-types InternalIP
    wait_until 120 kubectl get --raw /readyz
    start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
        --service-account-private-key-file key.pem --root-ca-file cert.pem --flex-volume-plugin-dir "$state/plugins"
    # The scheduler sometimes misses that a pod's claim is bound. By default, it looks at that pod again only after five minutes.
    start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --pod-max-in-unschedulable-pods-duration 30s
    start kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --root-dir "$state/kubelet" --cert-dir "$state/kubelet-pki" --node-ip $address
    # With masquerading, pods on one bridge reach each other's Services without the module br_netfilter.
    start kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --conntrack-max-per-core 0 --oom-score-adj 0 --masquerade-all
    start coredns -conf Corefile
    wait_until 120 kubectl wait --for condition=Ready node/machine
    wait_until 120 kubectl get serviceaccount default
}

# Imports an image with the program $1 under the name $2. The entry point $3 and the tags $4 are lists in JSON.
import_image() {
    "$root/docker/root.sh" "$1" "$2" "$2/root"
    tar -C "$2/root" -cf "$2/layer.tar" .
    cat >"$2/config.json" <<END
{"os": "linux", "architecture": "$(dpkg --print-architecture)", "config": {"Entrypoint": $3, "Env": ["PATH=/usr/bin"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum "$2/layer.tar" | cut -d' ' -f1)"]}}
END
    echo "[{\"Config\": \"config.json\", \"RepoTags\": $4, \"Layers\": [\"layer.tar\"]}]" >"$2/manifest.json"
    tar -C "$2" -c manifest.json config.json layer.tar | ctr --namespace k8s.io images import -
}

# Each belongs to root, like a new disk, and serves one claim.
add_volumes() {
    for name in volume-{1..30}; do
        mkdir -p "volumes/$name/lost+found"
        cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $name}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 2Gi}
  local: {path: "$state/volumes/$name"}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END
    done | kubectl create -f -
}

(
    cd "$state"
    prepare_machine
    configure
    start_kubernetes
    import_image /usr/bin/sleep sleep '["sleep", "infinity"]' '["localhost/pause:1"]'
    import_image "$BATON" baton "$(sed -n 's/^ENTRYPOINT //p' "$root/docker/Dockerfile")" \
        "[\"baton:$("$BATON" --version | cut -d' ' -f2)\", \"baton:next\"]"
    add_volumes
    kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
) >/dev/null
touch /run/kubernetes-test
exec "${@:2}"
