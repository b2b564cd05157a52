#!/usr/bin/env bash
# Usage: isolate.sh FOLDER
# Keeps container engines from changing the real machine. It has to run in new mount and network namespaces.
# FOLDER takes the place of /var.
set -euo pipefail
: "${CONTAINER_WORK:?is not set, so this script was not started by run.sh}"

mkdir -p "$1"/{lib,log,tmp}
ln -sfn /run "$1/run"
mount --bind "$1" /var
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
mkdir -p /run/etc/{upper,work}
mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work /etc

# A kubelet changes these settings of the kernel and reads its log, so it gets plain files in their place.
for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops \
  kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
  echo 0 >"/run/${setting##*/}"
  mount --bind "/run/${setting##*/}" "/proc/sys/$setting"
done
mount --bind /dev/null /dev/kmsg

# The containers get no control groups, which runc accepts only if it is told that it has no privileges.
# crun refuses to start where it sees both versions of them.
if mountpoint -q /sys/fs/cgroup/unified; then umount /sys/fs/cgroup/unified; fi
findmnt --noheadings --list --types cgroup,cgroup2 --output TARGET | xargs -n 1 mount -o remount,bind,ro
printf '#!/bin/sh\nexec runc --rootless=true "$@"\n' >/var/lib/runc
chmod +x /var/lib/runc
cat >/etc/containers/containers.conf <<END
[containers]
cgroups = "disabled"
default_ulimits = []
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "crun"
[network]
network_backend = "netavark"
END

mount --make-rshared /
ip link set lo up
echo 1 >/proc/sys/net/ipv4/ip_forward
