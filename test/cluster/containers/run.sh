#!/usr/bin/env bash
# Usage: test/cluster/containers/run.sh [compose|kubernetes [OPTIONS OF VITEST]]
# Runs the Compose file and the Kubernetes manifest of docs/operate/cluster-deployment.md with real containers.
# README.md beside this file says what it needs.
set -euo pipefail
cd "$(dirname "$0")/../../.."
here=test/cluster/containers

if [ "$#" -eq 0 ]; then
  "$here/run.sh" compose
  exec "$here/run.sh" kubernetes
fi

if [ "$$" -ne 1 ]; then
  nats=$(command -v "${NATS_SERVER:-nats-server}" || echo nats-server)
  for program in "$nats" busybox strip ip iptables podman catatonit docker-compose containerd runc crun etcd coredns \
    kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubectl; do
    command -v "$program" >/dev/null || { echo "$program is not installed: see $here/README.md." >&2; exit 2; }
  done
  CONTAINER_WORK=$(mktemp -d)
  export CONTAINER_WORK
  trap 'rm -rf "$CONTAINER_WORK"' EXIT
  mkdir "$CONTAINER_WORK/nats"
  cp "$nats" "$CONTAINER_WORK/nats/nats-server"
  npm pack --loglevel error --pack-destination "$CONTAINER_WORK"
  PATH=$(.ci/node-path):$PATH .packaging/build-image-root "$CONTAINER_WORK"/*.tgz "$CONTAINER_WORK/image"
  # Nothing in these namespaces is reachable from outside, and all of it ends with their first process.
  unshare --net --mount --pid --fork --kill-child --mount-proc "$here/run.sh" "$@"
  exit
fi

export KUBECONFIG=/etc/kubeconfig
"$here/isolate.sh" "$CONTAINER_WORK/var"

# The first stage of the Dockerfile needs a registry, so its result was made above. The second one is used as it is.
build() { podman build --quiet --format docker --pull-never --tag "$1" --file - "$CONTAINER_WORK/nats"; }
tar -C "$CONTAINER_WORK" -c image | podman import --quiet - build
sed -n '/^FROM scratch/,$p' .packaging/Dockerfile | build warren
printf 'FROM scratch\nCOPY nats-server /\n' | build docker.io/library/nats:2.15.1-scratch
# shellcheck disable=SC2016 # The backticks are those of Markdown.
sed -n '/^```dockerfile/,/^```$/ { /```/!p }' docs/operate/cluster-deployment.md | build docker.io/library/warren-cluster
printf 'FROM warren\nENTRYPOINT ["sleep", "inf"]\n' | build localhost/pause:1
podman save --quiet --multi-image-archive --output "$CONTAINER_WORK/images.tar" \
  docker.io/library/warren-cluster localhost/pause:1

npx vitest run --config test/vitest.config.ts --disableConsoleIntercept --reporter verbose "$here/$1" "${@:2}"
