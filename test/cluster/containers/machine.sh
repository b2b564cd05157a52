#!/usr/bin/env bash
# Usage: machine.sh NUMBER
# Runs one machine of Kubernetes. Killing this process ends everything on it, and its files stay for the next start.
set -euo pipefail
: "${CONTAINER_WORK:?is not set, so this script was not started by run.sh}"
name=machine-$1

if [ "$$" -ne 1 ]; then
  ip link delete "$name" 2>/dev/null || true
  ip netns delete "$name" 2>/dev/null || true
  ip netns add "$name"
  ip link add "$name" type veth peer name eth0 netns "$name"
  ip link set "$name" master machines up
  exec nsenter --net="/run/netns/$name" unshare --mount --uts --pid --fork --kill-child --mount-proc "$0" "$1"
fi

hostname "$name"
"$(dirname "$0")/isolate.sh" "/var/lib/$name"
ip address add "10.10.0.$1/24" dev eth0
ip link set eth0 up
ip route add default via 10.10.0.254
mkdir -p /var/lib/volume/lost+found /run/cni

cat >/run/cni/pods.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [
  { "type": "ptp", "ipam": { "type": "host-local", "subnet": "10.20.$1.0/24", "routes": [{ "dst": "0.0.0.0/0" }] } }
] }
END
cat >/run/containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/run/cni" }
containerd.runtimes.runc = { runtime_type = "io.containerd.runc.v2", options = { BinaryName = "/var/lib/runc" } }
END
cat >/run/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [10.10.0.254]
clusterDomain: cluster.local
resolvConf: ''
cgroupsPerQOS: false
enforceNodeAllocatable: []
featureGates: { KubeletInUserNamespace: true }
failSwapOn: false
evictionHard: { memory.available: 1Mi }
imageGCHighThresholdPercent: 100
volumePluginDir: /run/volume-plugins
END

containerd --config /run/containerd.toml >>/var/log/containerd.log 2>&1 &
ctr --namespace k8s.io images import "$CONTAINER_WORK/images.tar"
kubelet --config /run/kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "10.10.0.$1" >>/var/log/kubelet.log 2>&1 &
wait -n
