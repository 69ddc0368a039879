#!/bin/bash
# base-image.sh DEBIAN.tar NODE_PREFIX TAG [npm]: makes a stand-in for the image's base, which has Debian, Node.js and the
# user node. A build copies and hashes every byte of it several times, so it gets only what is needed.
set -euo pipefail
added=$(mktemp -d)
trap 'rm -rf "$added"' EXIT
mkdir -p "$added"/{etc,home/node,opt/node/{bin,lib},usr/local/bin}
cp -a "$2/bin/node" "$added/opt/node/bin"
ldd "$2/bin/node" | awk '$3 ~ "/bin/../lib/" { print $3 }' | xargs cp --target-directory "$added/opt/node/lib"
! command -v strip > /dev/null || strip --strip-debug "$added"/opt/node/lib/libstdc++*
tar -C "$added" -xf "$1" ./etc/passwd ./etc/group
echo node:x:1000:1000::/home/node:/bin/bash >> "$added/etc/passwd"
echo node:x:1000: >> "$added/etc/group"
chown 1000:1000 "$added/home/node"
changes=(--change "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
if [ "${4:-}" = npm ]; then
  cp -a "$2"/bin/{npm,npx} "$added/opt/node/bin"
  cp -a "$2/lib/node_modules" "$added/opt/node/lib"
  # A build from a clone reaches the same registry as this machine does, and trusts the same authorities.
  changes+=(--change "ENV npm_config_registry=$(npm config get registry)")
  if [ -f "${NODE_EXTRA_CA_CERTS:-}" ]; then
    install -m 644 "$NODE_EXTRA_CA_CERTS" "$added/opt/node/authorities.pem"
    changes+=(--change "ENV NODE_EXTRA_CA_CERTS=/opt/node/authorities.pem")
  fi
fi
for program in $(ls "$added/opt/node/bin"); do ln -s "/opt/node/bin/$program" "$added/usr/local/bin"; done
tar --delete ./etc/passwd ./etc/group < "$1" > "$added/image.tar"
tar -C "$added" -rf "$added/image.tar" ./etc/{passwd,group} ./home/node ./opt/node $(cd "$added" && echo ./usr/local/bin/*)
docker import "${changes[@]}" "$added/image.tar" "$3"
