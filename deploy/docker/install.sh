#!/bin/sh
# install.sh ROOT: a step of the image's build. It finishes /opt/quorumfs, and moves it to ROOT, with links to the commands.
set -eu
root=$1
cd /opt/quorumfs

# LMDB comes with a binary for each of several versions of Node.js, and with one that suits all.
for folder in node_modules/@lmdb/*; do
  best=node.abi$(node -p process.versions.modules).glibc.node
  [ -e "$folder/$best" ] || best=node.napi.glibc.node
  [ ! -e "$folder/$best" ] || find "$folder" -name '*.node' ! -name "$best" -delete
done

mkdir -p "$root/opt/bin" "$root/usr/bin" "$root/usr/local/bin"
node -p 'Object.entries(require("./package.json").bin).join("\n")' | while IFS=, read -r command script; do
  chmod 755 "$script"
  ln -s "/opt/quorumfs/$script" "$root/usr/local/bin/$command"
  case $command in quorumfs-catalog | quorumfs-local | quorumfs-workload) continue ;; esac
  # The server and its roles share their files. It loads theirs only when it starts them.
  mkdir -p bytecode/quorumfs bytecode/quorumfs-server
  [ -e "bytecode/$command" ] || ln -s quorumfs-server "bytecode/$command"
  NODE_OPTIONS=--require=/opt/quorumfs/deploy/docker/bytecode.cjs "$script" --help > /dev/null
done
# `quorumfs` loads each of its shared files only when it is used, so `--help` has cached few of them.
node --require ./deploy/docker/bytecode.cjs -e '
  for (const file of fs.globSync("packages/cli/dist/bundle/chunk-*.js")) require(`./${file}`)' quorumfs
# Not a command, so the loop leaves it out. It loads the roles from the same files.
ln -s quorumfs-server bytecode/quorumfs-storage

# At the paths that they have in MinIO's images.
for script in deploy/docker/bin/*; do ln -s "/opt/quorumfs/$script" "$root/usr/bin/"; done
ln -s /usr/bin/minio "$root/opt/bin/minio"

chmod -R a+rX,go-w . "$root"
# The bundles have some files in common.
hardlink --quiet --ignore-time packages
mv /opt/quorumfs "$root/opt/"
