#!/bin/bash
# container.sh ROOT HOSTNAME USER:GROUP [SOURCE:TARGET:ro|rw]... -- COMMAND...
#
# Stands in for a container: runs a command without privileges, on a read-only root that has only this machine's /usr and the
# given mounts. kubelet.mjs starts it in namespaces of its own.
set -euo pipefail
[ $$ = 1 ] || { echo "container.sh must run in namespaces of its own" >&2; exit 1; }
root=$1 name=$2 user=$3
shift 3
hostname "$name"
mount -t tmpfs -o mode=755 tmpfs "$root"
mkdir "$root"/{proc,dev,usr}
for directory in bin sbin lib lib64; do ln -s "usr/$directory" "$root/$directory"; done
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
mount --bind -o ro /usr "$root/usr"
while [ "$1" != -- ]; do
  IFS=: read -r source target mode <<< "$1"
  mkdir -p "$root$target"
  mount --bind -o "$mode" "$source" "$root$target"
  shift
done
shift
mount -o remount,ro "$root"
exec chroot --userspec="$user" --groups="${user#*:}" "$root" "$@"
