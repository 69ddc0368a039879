#!/bin/bash
# container.sh ROOT CLONE NODE [SOURCE:TARGET...] -- COMMAND...: the first process of a container, in namespaces of its own.
#
# It builds a root in memory that has this machine's programs and the image's scripts, mounts the volumes, and becomes the
# image's entrypoint.
set -euo pipefail
[ $$ = 1 ] || { echo "container.sh must run in namespaces of its own; see container.ts" >&2; exit 1; }
root=$1 clone=$2 node=$3
shift 3
bind() { mkdir -p "$root$2" && mount --rbind "$1" "$root$2"; }

umask 022
mount -t tmpfs -o mode=0755 tmpfs "$root"
for name in bin dev etc lib lib64 sbin sys usr; do [ ! -e "/$name" ] || bind "/$name" "/$name"; done
bind "$clone" /opt/quorumfs
install -d -m 1777 "$root/tmp"
install -d "$root/proc" "$root/opt/bin"
mount -t proc proc "$root/proc"
touch "$root/opt/bin/node"
mount --bind "$node" "$root/opt/bin/node"
ln -s /opt/quorumfs/packages/server/bin/quorumfs-server.js "$root/opt/bin/quorumfs-server"
for (( ; ; )); do
  [ "$1" != -- ] || break
  bind "${1%:*}" "${1#*:}"
  shift
done
shift
ip link set lo up
# An engine gives each container a new name, and lists it in /etc/hosts.
hostname "c$RANDOM"
echo "127.0.0.1 localhost $(hostname)" > "$root/tmp/hosts"
mount --bind "$root/tmp/hosts" "$root/etc/hosts"
export PATH=/opt/quorumfs/deploy/docker/bin:/opt/bin:/usr/bin:/bin:/usr/sbin:/sbin
exec chroot "$root" env --chdir=/var/lib/quorumfs docker-entrypoint.sh "$@"
