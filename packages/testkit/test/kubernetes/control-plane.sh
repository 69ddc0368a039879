#!/bin/bash
# control-plane.sh DIRECTORY CLONE NODE: runs etcd, the API server, the controllers and kubelet.mjs.
#
# It is the first process of its own namespaces, whose network has no route to anywhere else. Everything ends when standard
# input is closed.
set -euo pipefail
[ $$ = 1 ] || { echo "control-plane.sh must run in namespaces of its own" >&2; exit 1; }
kubelet=$(dirname "$0")/kubelet.mjs
cd "$1"
umask 022
mkdir logs
mount -t tmpfs tmpfs /run
ip link set lo up
ip link add lan address 02:00:00:00:00:01 up type bridge
ip addr add 10.9.0.1/24 dev lan

export TOKEN=test KUBECONFIG=$PWD/kubeconfig NODE_EXTRA_CA_CERTS=$PWD/apiserver.crt
echo "$TOKEN,admin,1,system:masters" > tokens
openssl genrsa -out accounts.key 2048
kubectl config set-cluster test --server=https://10.9.0.1:6443 --certificate-authority="$NODE_EXTRA_CA_CERTS"
kubectl config set-credentials test --token=$TOKEN
kubectl config set-context test --cluster=test --user=test
kubectl config use-context test

retry() {
  until "$@" &> logs/retry.log; do
    [ $SECONDS -lt 240 ] || { cat logs/retry.log >&2; exit 1; }
    sleep 2
  done
}

etcd --data-dir etcd --unsafe-no-fsync &> logs/etcd.log &
# The watch cache needs a newer etcd than conda-forge has.
kube-apiserver --etcd-servers=http://127.0.0.1:2379 --watch-cache=false --cert-dir=. --advertise-address=10.9.0.1 \
  --service-cluster-ip-range=10.96.0.0/16 --token-auth-file=tokens --service-account-issuer=test \
  --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key &> logs/apiserver.log &
retry kubectl get --raw /readyz
kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 \
  --flex-volume-plugin-dir="$PWD/plugins" \
  --controllers=statefulset,job,endpointslice,disruption,garbagecollector,pvc-protection,serviceaccount &> logs/controllers.log &
retry kubectl get serviceaccount default
"$3" "$kubelet" "$PWD" "$2" 2> logs/kubelet.log &
read -r || true
