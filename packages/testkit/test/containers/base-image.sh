#!/bin/bash
# base-image.sh DEBIAN.tar NODE_PREFIX TAG: makes a stand-in for the image's base, which has Debian, Node.js and the user node.
set -euo pipefail
added=$(mktemp -d)
trap 'rm -rf "$added"' EXIT
mkdir -p "$added"/{etc,home/node,opt/node/{bin,lib},usr/local/bin}
cp -a "$2"/bin/{node,npm,npx} "$added/opt/node/bin"
cp -a "$2"/lib/{*.so*,node_modules} "$added/opt/node/lib"
ln -s /opt/node/bin/{node,npm,npx} "$added/usr/local/bin"
tar -C "$added" -xf "$1" ./etc/passwd ./etc/group
echo node:x:1000:1000::/home/node:/bin/bash >> "$added/etc/passwd"
echo node:x:1000: >> "$added/etc/group"
chown 1000:1000 "$added/home/node"
# A build from a clone reaches the same registry as this machine does, and trusts the same authorities.
changes=(--change "ENV npm_config_registry=$(npm config get registry)")
if [ -f "${NODE_EXTRA_CA_CERTS:-}" ]; then
  install -m 644 "$NODE_EXTRA_CA_CERTS" "$added/opt/node/authorities.pem"
  changes+=(--change "ENV NODE_EXTRA_CA_CERTS=/opt/node/authorities.pem")
fi
tar --delete ./etc/passwd ./etc/group < "$1" > "$added/image.tar"
tar -C "$added" -rf "$added/image.tar" ./etc/{passwd,group} ./home/node ./opt/node ./usr/local/bin/{node,npm,npx}
docker import --change "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" "${changes[@]}" \
  "$added/image.tar" "$3"
