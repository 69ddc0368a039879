#!/bin/bash
# node.sh PROGRAMS IMAGE: starts a Kubernetes cluster of one node that has IMAGE, and returns once it can run pods.
# PROGRAMS is the folder with the kubelet and the control plane. The daemons end with ../containers/sandbox.sh.
set -euo pipefail
ip -4 address show dev lan | grep -q 10.9.0.1/ || { echo "node.sh runs only in the offline sandbox" >&2; exit 1; }
PATH=$PATH:$1
image=$2 here=$PWD
mkdir logs cni kernel volumes ~/.kube -p
hostname node

start() { "$@" &> "logs/$1.log" < /dev/null & }
await() {
  until "$@" &> logs/await.log; do
    [ $SECONDS -lt 540 ] || { echo "timed out: $*" | cat - logs/await.log >&2; exit 1; }
    sleep 2
  done
}

# The kubelet insists on these values, which hold for the whole machine. It is shown files that have them.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  path=${setting%=*}
  echo "${setting#*=}" > "kernel/${path##*/}"
  mount --bind "kernel/${path##*/}" "/proc/sys/$path"
done
echo 1 > /proc/sys/net/ipv4/ip_forward

openssl genrsa -out accounts.key 2048
echo test,admin,1,system:masters > tokens
cat > ~/.kube/config << END
apiVersion: v1
kind: Config
current-context: test
clusters: [{ name: test, cluster: { server: "https://10.9.0.1:6443", certificate-authority: $here/apiserver.crt } }]
users: [{ name: test, user: { token: test } }]
contexts: [{ name: test, context: { cluster: test, user: test } }]
END
chmod 600 ~/.kube/config
start etcd --data-dir etcd --unsafe-no-fsync
# The watch cache needs a newer etcd than conda-forge has.
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --watch-cache=false --cert-dir=. --advertise-address=10.9.0.1 \
  --service-cluster-ip-range=10.96.0.0/16 --token-auth-file=tokens --service-account-issuer=test \
  --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key \
  --kubelet-preferred-address-types=InternalIP

cat > cni/pods.conflist << END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "pods", "isDefaultGateway": true,
  "hairpinMode": true, "ipam": { "type": "host-local", "subnet": "10.244.0.0/24" } }] }
END
cat > containerd.toml << END
version = 2
root = "$here/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
# Root may lack the right to lower it.
restrict_oom_score_adj = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$here/cni" }
END
start containerd --config containerd.toml
tar -h -C "$(dirname "$(command -v catatonit)")" -c catatonit |
  docker import --change 'ENTRYPOINT ["/catatonit", "-P"]' - localhost/pause:1
docker tag quorumfs "$image"
await ctr version
for name in localhost/pause:1 "$image"; do docker save "$name" | ctr --namespace k8s.io images import -; done
await kubectl get --raw /readyz

cat > kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [10.9.0.1]
clusterDomain: cluster.local
volumePluginDir: $here/plugins
# It is a guest on this machine.
protectKernelDefaults: true
failCgroupV1: false
failSwapOn: false
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: $(cat /proc/self/oom_score_adj)
maxOpenFiles: $(ulimit -Hn)
evictionHard: { memory.available: 10Mi }
imageGCHighThresholdPercent: 100
END
config=--kubeconfig=$HOME/.kube/config
start kubelet "$config" --config=kubelet.yaml --root-dir="$here/kubelet" --node-ip=10.9.0.1
start kube-scheduler "$config" --leader-elect=false --secure-port=0
# A busy machine must not count as a lost node.
start kube-controller-manager "$config" --leader-elect=false --secure-port=0 --root-ca-file=apiserver.crt \
  --flex-volume-plugin-dir="$here/plugins" --node-monitor-grace-period=10m

# In place of CoreDNS, which would have to be pulled: the names of Services, and of the pods behind them.
touch hosts
start dnsmasq --keep-in-foreground --conf-file=/dev/null --user=root --no-resolv --no-hosts --local=/#/ \
  --addn-hosts="$here/hosts" --bind-interfaces --listen-address=10.9.0.1,127.0.0.1
dnsmasq=$!
names='.items[] | (.metadata.namespace + ".svc") as $domain |
  if .kind == "Service" then select(.spec.clusterIP != "None") | "\(.spec.clusterIP) \(.metadata.name).\($domain)"
  else .metadata.labels["kubernetes.io/service-name"] as $service | .endpoints[]? |
    select(.hostname and .conditions.ready) | "\(.addresses[0]) \(.hostname).\($service).\($domain)" end |
  ., . + ".cluster.local"'
start kubectl proxy --port=8001
list() { curl -fsS "http://127.0.0.1:8001/$1" | jq --arg kind "$2" '.items[].kind = $kind'; }
while sleep 2; do
  { list api/v1/services Service && list apis/discovery.k8s.io/v1/endpointslices EndpointSlice; } | jq -r "$names" > hosts.new &&
    ! cmp -s hosts.new hosts && mv hosts.new hosts && kill -HUP $dnsmasq || true
done &> logs/names.log < /dev/null &

for number in {1..8}; do
  mkdir volumes/$number
  cat << END
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$number }
spec:
  capacity: { storage: 100Gi }
  accessModes: [ReadWriteOnce]
  local: { path: $here/volumes/$number }
  nodeAffinity:
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] }
END
done | kubectl create -f -
await kubectl wait --for=condition=Ready node/node
start kube-proxy "$config" --proxy-mode=nftables --cluster-cidr=10.244.0.0/24 --conntrack-max-per-core=0 \
  --oom-score-adj="$(cat /proc/self/oom_score_adj)"
await kubectl get serviceaccount default
