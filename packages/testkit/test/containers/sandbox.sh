#!/bin/bash
# sandbox.sh DIRECTORY online|offline COMMAND...: runs COMMAND beside a container engine of its own, which keeps its
# images and volumes in DIRECTORY. It has its own mounts, processes and, if offline, a network without a way out. The
# machine's engine is never touched, and everything ends with COMMAND.
#
# Inside, `docker` is podman, or Docker on a machine that has dockerd and no podman.
set -euo pipefail
directory=$1 network=$2
# With version 1 of cgroups, it gets groups below the caller's, so that the caller's limits still hold.
hierarchies=$(awk '$3 == "cgroup" { sub(".*/", "", $2); print $2 }' /proc/mounts | sort -u)

if [ $$ != 1 ]; then
  flags=(--mount --uts --pid --fork --kill-child --mount-proc) groups=()
  [ "$network" = online ] || flags+=(--net)
  for name in $hierarchies; do
    group=/sys/fs/cgroup/$name$(sed -nE "s/^[0-9]+:(name=)?$name:(.*)/\2/p" /proc/self/cgroup)/quorumfs-test-$$
    mkdir "$group" && groups+=("$group")
    # A group has the weight of a single process, and a server has four. More would starve the tests beside it.
    [ ! -e "$group/cpu.shares" ] || echo 4096 > "$group/cpu.shares"
    [ "$name" != cpuset ] || for file in cpus mems; do cat "$group/../cpuset.$file" > "$group/cpuset.$file"; done
  done
  if [ -e /sys/fs/cgroup/unified/cgroup.procs ]; then
    group=/sys/fs/cgroup/unified$(sed -n 's/^0:://p' /proc/self/cgroup)/quorumfs-test-$$
    mkdir "$group" && groups+=("$group")
  fi
  [ -z "$hierarchies" ] || flags+=(--cgroup)
  # A group can be removed only when its last process has gone.
  clean() { for _ in {1..50}; do find "$1" -depth -type d -delete 2> /dev/null && return 0; sleep 0.1; done; }
  trap 'for group in "${groups[@]}"; do clean "$group"; done' EXIT
  join=$(for group in "${groups[@]}"; do echo "echo \$\$ > $group/cgroup.procs"; done)
  HAS_UNIFIED=$(ls /sys/fs/cgroup | grep -cx unified || true) \
    bash -ec "$join"$'\nexec unshare "$@"' - "${flags[@]}" bash "$0" "$@"
  exit
fi

shift 2
mkdir -p "$directory/bin"
umount --recursive /sys/fs/cgroup
if [ "$network" = offline ]; then
  mount -t sysfs sysfs /sys
  ip link set lo up
  ip link add lan address 02:00:00:00:00:01 up type bridge
  ip address add 10.9.0.1/24 dev lan
  ip route add default dev lan
  echo "nameserver 127.0.0.1" > "$directory/resolv.conf"
else
  cat /etc/resolv.conf > "$directory/resolv.conf"
fi
if [ -z "$hierarchies" ]; then
  mount -t cgroup2 none /sys/fs/cgroup
else
  mount -t tmpfs tmpfs /sys/fs/cgroup
  for name in $hierarchies; do
    mkdir "/sys/fs/cgroup/$name"
    mount -t cgroup -o "${name/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$name"
    [[ $name != *,* ]] || for one in ${name//,/ }; do ln -s "$name" "/sys/fs/cgroup/$one"; done
  done
  # Otherwise all containers together weigh as much as one thread of their engine, and starve on a small machine.
  [ ! -e /sys/fs/cgroup/cpu/cpu.shares ] || for parent in /sys/fs/cgroup/cpu/{docker,k8s.io,libpod_parent}; do
    mkdir "$parent" && echo 8192 > "$parent/cpu.shares"
  done
  [ "$HAS_UNIFIED" = 0 ] || { mkdir /sys/fs/cgroup/unified && mount -t cgroup2 none /sys/fs/cgroup/unified; }
fi
resolver=$(readlink -m /etc/resolv.conf)
for path in /run /var/lib /var/log /dev/shm; do mount -t tmpfs tmpfs $path; done
# It may be a link into /run.
[ -e "$resolver" ] || install -D /dev/null "$resolver"
mount --bind "$directory/resolv.conf" "$resolver"
mount --make-rshared /

# The commands that are run here later source this too, and so join the cgroups.
cat > "$directory/environment" << END
export PATH="$directory/bin:\$PATH" HOME="$directory" DOCKER_HOST=unix:///run/engine.sock BUILDAH_FORMAT=docker
export DISABLE_HC_SYSTEMD=true
export CONTAINERS_CONF="$directory/containers.conf" CONTAINERS_STORAGE_CONF="$directory/storage.conf"
unset DOCKER_CONTEXT DOCKER_CONFIG CONTAINER_HOST CONTAINER_CONNECTION KUBECONFIG ${!XDG_*}
for group in $([ -z "$hierarchies" ] || echo /sys/fs/cgroup/*/cgroup.procs); do echo \$\$ > \$group; done
END
. "$directory/environment"

if command -v podman > /dev/null; then
  cat > "$CONTAINERS_STORAGE_CONF" << END
[storage]
driver = "overlay"
graphroot = "$directory/storage"
runroot = "/run/containers/storage"
END
  # Root may lack the right to raise limits, so containers ask for no more than we have.
  cat > "$CONTAINERS_CONF" << END
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=$(ulimit -Hu | sed s/unlimited/-1/):$(ulimit -Hu | sed s/unlimited/-1/)"]
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
pull_policy = "never"
$(command -v runc > /dev/null && echo 'runtime = "runc"')
[network]
network_backend = "netavark"
network_config_dir = "$directory/networks"
END
  cat > "$directory/bin/docker" << 'END'
#!/bin/bash
case $1 in
  compose) exec docker-compose "${@:2}" ;;
  build) exec podman build --pull=never --network=host "${@:2}" ;;
  *) exec podman "$@" ;;
esac
END
  chmod +x "$directory/bin/docker"
  if [ "$network" = offline ]; then
    podman system service --time=0 "$DOCKER_HOST" &> "$directory/engine.log" < /dev/null &
  fi
else
  echo '{}' > "$directory/daemon.json"
  flags=(--config-file="$directory/daemon.json" --data-root="$directory/storage" --host="$DOCKER_HOST")
  if [ "$network" = online ]; then
    flags+=(--bridge=none --iptables=false --ip-forward=false --ip-masq=false)
    rm -f "$directory/bin/docker" && hash -r
    printf '#!/bin/bash\n[ "$1" != build ] || set -- "$@" --network=host\nexec %q "$@"\n' "$(command -v docker)" > "$directory/docker"
    install "$directory/docker" "$directory/bin/docker"
  fi
  dockerd "${flags[@]}" --exec-opt=native.cgroupdriver=cgroupfs &> "$directory/engine.log" < /dev/null &
  until docker info &> /dev/null; do kill -0 $! 2> /dev/null || { tail -n 3 "$directory/engine.log" >&2 && exit 1; }; sleep 1; done
fi
# As the first process, this shell also reaps the engine's orphans.
"$@"
exit
