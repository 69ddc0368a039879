#!/bin/sh
# The image's health check: /readyz of quorumfs-server. It starts no Node.js, which would count against the memory limit.
set -u

commands=$(cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' ' ')
case $commands in
  # The server, or a script that may be about to become it.
  *quorumfs-server* | *"minio server"* | *"/bin/sh "*/bin/minio* | *"/bin/sh /usr/bin/docker-entrypoint.sh"*) ;;
  *) echo "this container runs no quorumfs-server" && exit 0 ;;
esac

# Flags, variables and files can all set the address, so take it from what the server has told its gateway. The
# server's own port is 90 below that of the gateway's metrics.
flag() { printf '%s\n' "$commands" | grep -ao "quorumfs-s3.js .*" | grep -ao -- " --$1=[^ ]*" | head -n 1 | cut -d = -f 2; }
host=$(flag metrics-host) port=$(flag metrics-port)
[ -n "$port" ] || { echo "the server has not started its gateway yet; its log says why" && exit 1; }
case $host in 0.0.0.0) host=127.0.0.1 ;; ::) host='[::1]' ;; *:*) host="[$host]" ;; esac
curl --disable --silent --show-error --fail-with-body --noproxy '*' "http://$host:$((port - 90))/readyz" || exit 1
