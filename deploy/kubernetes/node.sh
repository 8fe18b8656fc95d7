#!/usr/bin/env bash
# A node: containerd, kubelet and kube-proxy, with the options that Kubernetes documents for a user namespace.
# shellcheck source=/dev/null
. "$KIT/machine.sh" "$1"
n=${1#node}
hostname "$1"
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
for controllers in $(cut -d: -f2 /proc/self/cgroup); do
  mount --mkdir -t cgroup -o "$controllers" cgroup "/sys/fs/cgroup/${controllers#name=}"
done
isolate
mount --bind "$STATE/$1/lib" /var/lib
mount --bind "$STATE/$1/log" /var/log
mount --make-rshared /
connect eth0 "10.200.0.1$n"

cd /run || exit
mkdir net.d
cat >net.d/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp",
  "ipam": {"type": "host-local", "subnet": "10.244.$n.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "walnut-pause:local"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "/run/net.d"}
END
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletInUserNamespace: true}
authentication: {x509: {clientCAFile: "$STATE/cert.pem"}}
oomScoreAdj: 0
failSwapOn: false
clusterDNS: [10.200.0.1]
clusterDomain: cluster.local
volumePluginDir: /run/flex
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: 200Mi}
END
daemon containerd --config containerd.toml
daemon kubelet --config=kubelet.yaml --kubeconfig="$KUBECONFIG" --node-ip="10.200.0.1$n" \
  --node-labels="topology.kubernetes.io/zone=zone$(((n - 1) % 3 + 1))"
proxy
wait
