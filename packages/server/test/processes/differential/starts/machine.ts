/**
 * A machine for one store: a network, a host name, /etc/hosts and a drive of its own. It has no route and no DNS, so no
 * generated address or name leads anywhere else, and the default ports are free. It needs Linux and root.
 */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import type { Case } from "./cases.js";

const namespaces = ["--net", "--uts", "--mount"];
export const canMakeMachines = spawnSync("unshare", [...namespaces, "ip", "link", "set", "lo", "up"]).status === 0;

export const ownAddresses = ["127.0.0.1", "127.0.0.2", "[::1]", "10.0.0.11", "[fd00::11]"];

const names = `127.0.1.1 debian
10.0.0.11 store.test both.test my_store 0123456789ab
fd00::11 six.test both.test
`;

/** `linked` is laid out as Kubernetes mounts a secret. */
const setUp = `
  mount -t tmpfs drive "$PWD";  cd "$PWD";  echo "$HOST_NAME" > /proc/sys/kernel/hostname
  printf %s "$NAMES" > hosts;  mount --bind hosts /etc/hosts
  echo 'hosts: files' > resolver;  mount --bind resolver /etc/nsswitch.conf
  mkdir -p spare real filled/{uploads,lost+found,.hidden,No_Bucket} keys/certs linked;  ln -s real link
  mount --bind spare /var/tmp;  mount -t tmpfs memory /dev/shm
  cp "$CERTIFICATES"/* keys/certs;  ln -s ../keys/certs linked/..data;  ln -s ..data/{public.crt,private.key} linked
  if [ "$KIND" = "without IPv6" ]; then echo 1 > /proc/sys/net/ipv6/conf/lo/disable_ipv6; fi
  ip link set lo up
  if [ "$KIND" != "with loopback only" ]; then
    ip address add 10.0.0.11/32 dev lo
    if [ "$KIND" != "without IPv6" ]; then ip address add fd00::11/128 dev lo nodad; fi
  fi
  if [ -n "$AT_HOME" ]; then ln -s keys .minio; fi
  echo;  exec cat`;

export interface Machine extends AsyncDisposable {
  /** Runs the command that follows on the machine, in its directory. */
  readonly enter: readonly string[];
  /** The way to a file of the machine from outside. */
  pathOf(path: string): string;
  /** @returns what the command has printed, also if it has failed */
  run(...command: readonly string[]): Promise<string>;
}

export interface Places {
  /** Where the machine sees its drive. */
  readonly directory: string;
  /** Has MinIO's two files. */
  readonly certificates: string;
}

export async function makeMachine(start: Case, { directory, certificates }: Places): Promise<Machine> {
  const env = {
    PATH: process.env["PATH"],
    HOST_NAME: start.hostName ?? "store.test",
    NAMES: `${start.machine === "without localhost" ? "" : "127.0.0.1 localhost\n::1 localhost\n"}${names}`,
    KIND: start.machine,
    CERTIFICATES: certificates,
    AT_HOME: start.certificates === "at home" ? "yes" : "",
  };
  const holder = spawn("unshare", [...namespaces, "bash", "--norc", "-ec", setUp], {
    cwd: directory,
    env,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(holder, "close");
  const isUp = await Promise.race([once(holder.stdout, "data").then(() => true), ended.then(() => false)]);
  if (!isUp) throw new Error("the machine could not be set up");
  const enter = ["nsenter", `--target=${holder.pid}`, ...namespaces, "--wd"];
  return {
    enter,
    pathOf: (path) => `/proc/${holder.pid}/cwd/${path}`,
    run: async (...command) => {
      const options = { env: { PATH: process.env["PATH"] } };
      const run = promisify(execFile)(enter[0], [...enter.slice(1), ...command], options);
      return (await run.catch((failure) => failure)).stdout;
    },
    [Symbol.asyncDispose]: async () => void (holder.stdin.end(), await ended),
  };
}
