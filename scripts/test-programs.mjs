// Third-party programs that the tests run. Missing ones are installed from Debian and conda-forge if possible.
import { execFile } from "node:child_process";
import { accessSync, constants, existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { constants as system, getPriority, setPriority } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The lowest Node.js that we support. The tests' image has it too. */
export const lowestNode = "node@26.10";

/** The package that has each program. */
const debian = {
  aws: "awscli",
  bindfs: "bindfs",
  busybox: "busybox",
  chromium: "chromium",
  curl: "curl",
  faketime: "faketime",
  gcc: "build-essential",
  haproxy: "haproxy",
  initdb: "postgresql",
  ip: "iproute2",
  jar: "default-jdk-headless",
  jq: "jq",
  lsof: "lsof",
  mergerfs: "mergerfs",
  "mkfs.btrfs": "btrfs-progs",
  "mkfs.exfat": "exfatprogs",
  "mkfs.ext4": "e2fsprogs",
  "mount.exfat-fuse": "exfat-fuse",
  nft: "nftables",
  nginx: "nginx-light",
  openssl: "openssl",
  rclone: "rclone",
  restic: "restic",
  rsync: "rsync",
  s3cmd: "s3cmd",
  s3fs: "s3fs",
  sqlite3: "sqlite3",
  strace: "strace",
  "systemd-analyze": "systemd",
  "systemd-sysusers": "systemd",
  unzip: "unzip",
  zsh: "zsh",
};
/** Installed apart from the others, because older systems lack some of them. */
const debianContainers = {
  "aardvark-dns": "aardvark-dns",
  catatonit: "catatonit",
  iptables: "iptables",
  mmdebstrap: "mmdebstrap",
  netavark: "netavark",
  podman: "podman",
  runc: "runc",
};
/** Only the soak suite starts a Kubernetes node, the recipes' applications, further proxies and stores, NATS and Vim. */
const debianSoak = {
  caddy: "caddy",
  "ceph-mon": "ceph-mon",
  "ceph-osd": "ceph-osd",
  conntrack: "conntrack",
  containerd: "containerd",
  dnsmasq: "dnsmasq-base",
  "docker-registry": "docker-registry",
  "host-local": "containernetworking-plugins",
  "nats-server": "nats-server",
  radosgw: "radosgw",
  vim: "vim",
};
const condaForge = {
  actionlint: "actionlint",
  "docker-compose": "docker-compose",
  etcd: "etcd",
  garage: "garage",
  grpcurl: "grpcurl",
  helm: "kubernetes-helm",
  mc: "minio-client",
  minio: "minio-server",
  // Ubuntu 22.04 has this one, which our commands must refuse.
  "node@12": "nodejs=12",
  [lowestNode]: lowestNode.replace("node@", "nodejs="),
  "python3.13": "python=3.13",
  "python@boto3": "boto3",
  // Debian's has no `serve s3`.
  "rclone@serve": "rclone",
  s5cmd: "s5cmd",
  vault: "vault",
  weed: "seaweedfs",
};
const condaForgeSoak = {
  gitea: "gitea",
  "kube-apiserver": "kubernetes-server",
  kubectl: "kubernetes-client",
  litestream: "litestream",
  traefik: "traefik",
};

const modules = fileURLToPath(new URL("../node_modules", import.meta.url));
/** Debian keeps the programs of the PostgreSQL server here, by version, and not on the PATH. */
const postgresHome = "/usr/lib/postgresql";
/** And here the programs that only container engines call. */
const engineHomes = ["/usr/lib/podman", "/usr/libexec/podman", "/usr/lib/cni"];

/** A minimal Debian as a tar file, from which the tests make the image's base. They pull no image. */
export const debianRoot = join(modules, ".cache/programs/debian.tar");

/** Installs what it can, and reports what is still missing. It never fails. */
export async function installTestPrograms({ isSoak = false } = {}) {
  const containers = { ...debianContainers, ...(isSoak && debianSoak) };
  const fromConda = {
    ...condaForge,
    ...(isSoak && condaForgeSoak),
  };
  const fromDebian = async () => {
    await installFromDebian(debian);
    await installFromDebian(containers);
    await makeDebianRoot();
  };
  await Promise.all([fromDebian(), installFromCondaForge(fromConda)]);
  const left = [debian, containers, fromConda].flatMap(missing).map(([program]) => program);
  if (left.length > 0) console.error(`SKIPPING the tests that need ${left.join(", ")}: install these to run them`);
}

export function isInstalled(name) {
  return pathOf(name) !== undefined;
}

export function pathOf(name) {
  const postgres = existsSync(postgresHome)
    ? readdirSync(postgresHome).map((each) => join(postgresHome, each, "bin"))
    : [];
  const directories = [...(process.env.PATH ?? "").split(delimiter).filter(Boolean), ...postgres, ...engineHomes];
  return directories
    .map((directory) => join(directory, name))
    .find((path) => {
      try {
        accessSync(path, constants.X_OK);
        return true;
      } catch {
        return false;
      }
    });
}

function missing(packageOf) {
  return Object.entries(packageOf).filter(([program]) => !isInstalled(program));
}

async function installFromDebian(packageOf) {
  const packages = missing(packageOf).map(([, name]) => name);
  if (packages.length === 0 || process.getuid?.() !== 0 || !isInstalled("apt-get")) return;
  console.error(`installing ${packages.join(", ")} ...`);
  const install = () => succeeds("apt-get", ["install", "--yes", "--no-install-recommends", ...packages]);
  if (!(await install()) && (await succeeds("apt-get", ["update"]))) await install();
}

async function makeDebianRoot() {
  if (existsSync(debianRoot) || process.getuid?.() !== 0 || !isInstalled("mmdebstrap")) return;
  console.error("making a minimal Debian ...");
  mkdirSync(dirname(debianRoot), { recursive: true });
  // As in Debian's slim images.
  const slim = ["doc", "info", "locale", "man"].map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`);
  const flags = ["--variant=apt", "--format=tar", ...slim, "--dpkgopt=path-include=/usr/share/doc/*/copyright"];
  const args = ["--mount", "mmdebstrap", ...flags, "--dpkgopt=force-unsafe-io", "bookworm", `${debianRoot}.part`];
  if (await succeeds("unshare", args)) renameSync(`${debianRoot}.part`, debianRoot);
}

/**
 * Each package gets a folder of its own. Only its program is linked to where npm's scripts find it. `node@12` is the
 * program `node` under another name.
 */
async function installFromCondaForge(packageOf) {
  if (!isInstalled("micromamba")) return;
  for (const [program, name] of missing(packageOf)) {
    console.error(`installing ${name} ...`);
    const prefix = join(modules, ".cache/programs", program.replace("@", "-"));
    if (!(await succeeds("micromamba", ["create", "--yes", "--prefix", prefix, "-c", "conda-forge", name]))) continue;
    rmSync(join(modules, ".bin", program), { force: true });
    symlinkSync(join(prefix, "bin", program.split("@")[0]), join(modules, ".bin", program));
  }
}

function succeeds(command, args) {
  const options = { env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" }, maxBuffer: Infinity };
  return new Promise((resolve) => {
    const { pid } = execFile(command, args, options, (error) => resolve(error === null));
    // Tests with deadlines run meanwhile.
    if (pid !== undefined) setPriority(pid, Math.max(getPriority(), system.priority.PRIORITY_BELOW_NORMAL));
  });
}
