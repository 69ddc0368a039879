#!/bin/bash
# host.sh ROOT NAME PREFIX NODE CACHE [DIRECTORY...]: the first process of a test host, in namespaces of its own.
#
# The host sees this machine's files, with PREFIX added to /usr/local. All that it writes stays in memory, so the manual may
# install users and services, and delete directories. Only CACHE is shared with other hosts. The host lasts until standard
# input is closed.
set -euo pipefail
[ $$ = 1 ] || { echo "host.sh must run in namespaces of its own; see hosts.ts" >&2; exit 1; }
memory=$1 name=$2 prefix=$3 node=$4 cache=$5
shift 5
mount -t tmpfs tmpfs "$memory"
root=$memory/root

overlay() {
  local changes
  changes=$(mktemp -d -p "$memory")
  mkdir -p "$changes/upper" "$changes/work" "$root$2"
  mount -t overlay overlay -o "lowerdir=$1,upperdir=$changes/upper,workdir=$changes/work" "$root$2"
}

umask 022
overlay / /
overlay "$prefix:/usr/local" /usr/local
# These may be on other file systems, which an overlay of / does not show.
for directory in "$@"; do overlay "$directory" "$directory"; done
mount --bind "$cache" "$root$cache"
# Where the services' user can reach it, and where it makes npm install to /usr/local.
rm -f "$root/usr/local/bin/node"
touch "$root/usr/local/bin/node"
mount --bind -o ro "$node" "$root/usr/local/bin/node"
install -m 0755 "$(dirname "$0")"/bin/* "$root/usr/local/bin/"
mount -t proc proc "$root/proc"
mount -t tmpfs tmpfs "$root/run"
mount --rbind /dev "$root/dev"

cd "$root"
mkdir .machine
pivot_root . .machine
umount --lazy /.machine
rm -rf /home/ada /data /etc/quorumfs /var/lib/quorumfs /etc/hosts
mkdir -p /home/ada
echo "127.0.0.1 localhost $name" > /etc/hosts
hostname "$name"
ip link set lo up

echo ready
read -r || true
