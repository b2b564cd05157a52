#!/usr/bin/env bash
# Starts the control plane of Kubernetes with its DNS server, and a bridge for the machines.
set -euo pipefail
: "${CONTAINER_WORK:?is not set, so this script was not started by run.sh}"
mkdir -p /var/lib/kubernetes
cd /var/lib/kubernetes
start() { "$@" >"/var/log/$1.log" 2>&1 & }

ip link add machines type bridge
ip address add 10.10.0.254/24 dev machines
ip link set machines up
ip route add 10.30.0.0/24 dev machines
for number in 1 2 3; do ip route add "10.20.$number.0/24" via "10.10.0.$number"; done

# The clients of the tests would otherwise wait for minutes for the address of a pod that is gone.
echo 1 >/proc/sys/net/ipv4/tcp_syn_retries
echo 6 >/proc/sys/net/ipv4/tcp_retries2

token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens
openssl genrsa -out accounts.key 2048
kubectl config set-cluster test --server https://10.10.0.254:6443 --insecure-skip-tls-verify
kubectl config set-credentials admin --token "$token"
kubectl config set-context test --cluster test --user admin
kubectl config use-context test

start etcd --unsafe-no-fsync
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.10.0.254 --cert-dir . \
  --token-auth-file tokens --service-cluster-ip-range 10.30.0.0/24 --service-account-issuer test \
  --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \
  --kubelet-preferred-address-types InternalIP
timeout 120 sh -c 'until kubectl get --raw /readyz 2>/dev/null; do sleep 1; done'
start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false
start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false
start kube-proxy --kubeconfig "$KUBECONFIG" --conntrack-max-per-core 0

# As in most clusters, answers are cached for 30 s, also those that say that a name does not exist.
cat >Corefile <<END
. {
  kubernetes cluster.local {
    kubeconfig $KUBECONFIG test
    ttl 30
  }
  cache 30
}
END
start coredns -pidfile /run/coredns.pid
timeout 120 sh -c 'until kubectl get serviceaccount default 2>/dev/null; do sleep 1; done'
