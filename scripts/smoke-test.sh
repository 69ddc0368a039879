#!/bin/bash
# smoke-test.sh FOLDER: tries the archive and the image that `npm run release` has written there, as far as there are any.
# Each must store an object and return it. QUORUMFS_PORT and QUORUMFS_S3_PORT choose other ports than the usual.
set -euo pipefail
shopt -s nullglob
cd "$1"
if command -v sha256sum > /dev/null; then sha256sum -c SHA256SUMS; else shasum -a 256 -c SHA256SUMS; fi

scratch=$(mktemp -d)
stop=:
trap '$stop; wait; rm -rf "$scratch"' EXIT
export QUORUMFS_ACCESS_KEY=smoke QUORUMFS_SECRET_KEY=smoke-test-secret QUORUMFS_BUCKETS=uploads
port=${QUORUMFS_S3_PORT:-9000}
seq 1000000 > "$scratch/object"

s3() {
  curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 --user "$QUORUMFS_ACCESS_KEY:$QUORUMFS_SECRET_KEY" \
    -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@" "http://127.0.0.1:$port/uploads/object"
}

# Takes the process id of the server.
try() {
  local deadline=$((SECONDS + 240))
  until curl -fs -o /dev/null "http://127.0.0.1:$port/minio/health/ready"; do
    kill -0 "$1" && [ $SECONDS -lt $deadline ] || { echo "the server has not got ready" >&2 && exit 1; }
    sleep 1
  done
  s3 --upload-file "$scratch/object"
  s3 | cmp - "$scratch/object"
  $stop && stop=:
  wait "$1"
}

for archive in quorumfs-*.tar.gz; do
  tar -xzf "$archive" -C "$scratch"
  # A PATH without Node.js, with the commands as links.
  mkdir "$scratch/path"
  ln -s "$(command -v readlink)" "$scratch"/quorumfs-*/bin/* "$scratch/path"
  for command in "$scratch"/path/quorumfs*; do env -i PATH="$scratch/path" "$command" --version; done
  PATH="$scratch/path" quorumfs-server --data-dir "$scratch/data" &
  stop="kill $!"
  try $!
  echo "$archive works"
done

for image in quorumfs-*.image.tar; do
  engine=$(command -v docker || command -v podman)
  "$engine" load --input "$image"
  version=${image#quorumfs-}
  "$engine" run --rm --name "quorumfs-smoke-$$" --publish "127.0.0.1:$port:9000" --env QUORUMFS_ACCESS_KEY \
    --env QUORUMFS_SECRET_KEY --env QUORUMFS_BUCKETS "quorumfs:${version%-linux-*}" --allow-http &
  stop="$engine stop --time 60 quorumfs-smoke-$$"
  try $!
  echo "$image works"
done
