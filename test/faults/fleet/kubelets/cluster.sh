#!/usr/bin/env bash
# The programs of a Kubernetes cluster with two nodes. cluster.ts runs this file in the cluster's directory, as root.
#   cluster.sh control    starts the network and the control plane, and returns
#   cluster.sh boot N     runs node N until this process is killed, which is a power cut
#
# The cluster must not touch the machine:
# - It has network, mount and process namespaces of its own, and no route out.
# - The machine's cgroups are read-only in it, and the kubelet changes no setting of the kernel.
set -euo pipefail
: "${VIVARIUM_TEST_NAMESPACES:?this file runs only in the namespaces of: npm run suite -- kubelets}"
readonly home="$PWD" gateway=10.77.0.254

control() {
  local target token
  for target in $(findmnt -rno TARGET -R /sys/fs/cgroup); do mount -o remount,bind,ro "$target"; done
  ip addr add "$gateway/24" dev hub
  ip addr add 10.96.0.1/32 dev hub # the Service `kubernetes`, in place of kube-proxy
  ip route add 10.78.1.0/24 via 10.77.0.1
  ip route add 10.78.2.0/24 via 10.77.0.2
  echo 1 > /proc/sys/net/ipv4/ip_forward # of this network namespace

  openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -days 2 -subj /CN=test \
    -addext "subjectAltName=IP:$gateway,IP:10.96.0.1"
  token="$(openssl rand -hex 16)"
  echo "$token,admin,1,system:masters" > tokens.csv
  cat > kubeconfig <<END
apiVersion: v1
kind: Config
current-context: test
contexts: [{ name: test, context: { cluster: test, user: test } }]
users: [{ name: test, user: { token: "$token" } }]
clusters: [{ name: test, cluster: { server: "https://$gateway", certificate-authority: "$home/cert.pem" } }]
END
  etcd --data-dir /run/etcd &> etcd.log &
  kube-apiserver --etcd-servers=http://127.0.0.1:2379 --secure-port=443 --advertise-address="$gateway" \
    --service-cluster-ip-range=10.96.0.0/24 --tls-cert-file=cert.pem --tls-private-key-file=key.pem \
    --token-auth-file=tokens.csv --authorization-mode=RBAC --kubelet-preferred-address-types=InternalIP \
    --service-account-{key-file,signing-key-file}=key.pem \
    --service-account-issuer=https://kubernetes.default.svc &> apiserver.log &
  timeout 240 bash -c 'until kubectl get --raw /readyz; do sleep 2; done'
  kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --root-ca-file=cert.pem \
    --flex-volume-plugin-dir="$home/flex" &> controllers.log &
  kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 &> scheduler.log &
}

boot() {
  if [[ -e "/run/netns/node$1" ]]; then
    ip link del "link$1"
    ip netns del "node$1"
  fi
  ip netns add "node$1"
  ip link add "link$1" type veth peer name eth0 netns "node$1"
  ip link set "link$1" master hub up
  exec nsenter --net="/run/netns/node$1" unshare --mount --uts --ipc --pid --fork --kill-child --mount-proc "$0" node "$1"
}

# The kubelet would change these settings of the machine. It finds files with the values that it wants.
hide_kernel() {
  local setting file
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file="$(mktemp -p /run)"
    echo "${setting#*=}" > "$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
  done
  mount --bind /dev/null /dev/kmsg
  # crun refuses a mix of cgroups of versions 1 and 2.
  if mountpoint -q /sys/fs/cgroup/unified; then umount /sys/fs/cgroup/unified; fi
}

configure_node() {
  cat > cni/pods.conf <<END
{ "cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isDefaultGateway": true,
  "ipam": { "type": "host-local", "subnet": "10.78.$1.0/24" } }
END
  cat > runtime <<END
#!/bin/sh
LD_LIBRARY_PATH="$RUNTIME/usr/lib/$(uname -m)-linux-gnu" exec "$RUNTIME/usr/bin/crun" --cgroup-manager=disabled "\$@"
END
  chmod +x runtime
  cat > containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "registry.example/pause:1"
  disable_cgroup = true
  disable_apparmor = true
  restrict_oom_score_adj = true
  cni = { bin_dir = "$RUNTIME/usr/lib/cni", conf_dir = "$PWD/cni" }
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options = { BinaryName = "$PWD/runtime" }
END
  cat > kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
oomScoreAdj: 0
protectKernelDefaults: true
makeIPTablesUtilChains: false
resolvConf: ""
volumePluginDir: "$PWD/flex"
imageGCHighThresholdPercent: 100
evictionHard: { nodefs.available: "0%" }
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
END
}

# The first process of a node. Its /var outlasts a power cut, and its /run does not.
node() {
  local image
  mkdir -p "node$1"/{var/lib,var/log,cni}
  cd "node$1"
  hostname "node$1"
  mount --bind var /var
  ln -sfn /run /var/run
  mount -t tmpfs none /run
  mount --make-rshared /
  hide_kernel
  ip link set lo up
  ip addr add "10.77.0.$1/24" dev eth0
  ip link set eth0 up
  ip route add default via "$gateway"
  configure_node "$1"
  containerd -c containerd.toml &>> containerd.log &
  timeout 120 bash -c 'until ctr version; do sleep 1; done'
  if [[ ! -f imported ]]; then
    for image in "$home"/*.tar; do ctr -n k8s.io images import "$image"; done
    touch imported
  fi
  kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "10.77.0.$1" &>> kubelet.log &
  wait -n
}

"$@"
