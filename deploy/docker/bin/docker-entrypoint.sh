#!/bin/sh
# The image starts as root, because MinIO's does, and Compose files that were written for it mount directories that only
# root may write. Any command that is not MinIO's runs as the user node.
set -eu

# Node.js does not start in a directory that is closed to its user, so the server could not say whose the data is.
[ -x . ] || cd /

run_as() {
  user=$1 group=$2
  shift 2
  [ "$(id -u)" != 0 ] || exec setpriv --reuid="$user" --regid="$group" --clear-groups \
    sh -c '[ -x . ] || cd /; exec "$@"' sh "$@"
  exec "$@"
}

run_minio() {
  [ -z "${MINIO_UID:-}" ] || run_as "$MINIO_UID" "${MINIO_GID:-$MINIO_UID}" env -u MINIO_UID -u MINIO_GID minio "$@"
  exec minio "$@"
}

case "${1:-} ${2:-}" in
  "minio "* | "quorumfs-server server" | "quorumfs-server minio")
    shift
    run_minio "$@"
    ;;
  "server "* | "gateway "*) run_minio "$@" ;;
  -*)
    case " $* " in *" server "*) run_minio "$@" ;; esac
    set -- quorumfs-server "$@"
    ;;
  "quorumfs-server ")
    # Bitnami's image of MinIO takes no command, only variables. A container that has a store keeps it.
    if [ ! -e "${QUORUMFS_DATA_DIR:-/var/lib/quorumfs}/cluster-id" ] &&
      env | grep -Eq '^MINIO_(ROOT_USER|ROOT_PASSWORD|ACCESS_KEY|DEFAULT_BUCKETS|VOLUMES)(_FILE)?=.'; then
      drive=/data
      [ ! -d /bitnami ] || drive=/bitnami/minio/data
      export MINIO_VOLUMES="${MINIO_VOLUMES:-${MINIO_DATA_DIR:-$drive}}"
      export MINIO_CONSOLE_PORT_NUMBER="${MINIO_CONSOLE_PORT_NUMBER:-9001}"
      unset MINIO_DATA_DIR
      [ "${MINIO_SCHEME:-}" != https ] || run_minio server --certs-dir /certs
      run_minio server
    fi
    ;;
esac

# An engine gives a new directory of the host to root. If the server is to use one that is still empty, it gets it.
if [ "$(id -u)" = 0 ] && [ "${1:-}" = quorumfs-server ]; then
  echo "${QUORUMFS_DATA_DIR:-},${QUORUMFS_IMAGE_VOLUMES:-},${QUORUMFS_DISKS:-},$*" | tr ',= ' '\n' | while read -r path; do
    if [ "${path#/}" != "$path" ] && [ -d "$path" ] && mountpoint -q "$path" && ! ls -A "$path" | grep -qvx lost+found; then
      chown --quiet --from=0 1000:1000 "$path" || true
    fi
  done
fi
[ "$(id -u)" != 0 ] || export HOME=/home/node
run_as 1000 1000 "$@"
