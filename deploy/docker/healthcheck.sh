#!/bin/sh
# The image's health check: /readyz of quorumfs-server. It starts no Node.js, which would count against the memory limit.
set -u

commands=$(cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' ' ')
case $commands in
  # The server, or a script that may be about to become it.
  *quorumfs-server* | *"minio server"* | *"/bin/sh "*/bin/minio* | *"/bin/sh /usr/bin/docker-entrypoint.sh"*) ;;
  *) echo "this container runs no quorumfs-server" && exit 0 ;;
esac

# Flags, variables and files can all set the address, so the server leaves a note. Containers may share these folders.
note=quorumfs-readyz-$(stat -L -c %i /proc/self/ns/mnt)
url=$(cat "$(ls -t "/dev/shm/$note" "/tmp/$note" 2> /dev/null | head -n 1)" 2> /dev/null)
[ -n "$url" ] || { echo "the server does not listen yet; its log says why" && exit 1; }
curl --disable --silent --show-error --fail-with-body --noproxy '*' --globoff --url "$url" || exit 1
