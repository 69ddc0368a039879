// Third-party programs that the tests run. Missing ones are installed from Debian and conda-forge if possible.
import { execFile } from "node:child_process";
import { accessSync, constants, existsSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The package that has each program. */
const debian = {
  aws: "awscli",
  busybox: "busybox",
  caddy: "caddy",
  chromium: "chromium",
  curl: "curl",
  haproxy: "haproxy",
  initdb: "postgresql",
  ip: "iproute2",
  jq: "jq",
  nft: "nftables",
  nginx: "nginx-light",
  openssl: "openssl",
  rclone: "rclone",
  restic: "restic",
  rsync: "rsync",
  s3cmd: "s3cmd",
  sqlite3: "sqlite3",
  strace: "strace",
  "systemd-sysusers": "systemd-standalone-sysusers",
};
const condaForge = {
  etcd: "etcd",
  garage: "garage",
  helm: "kubernetes-helm",
  "kube-apiserver": "kubernetes-server",
  mc: "minio-client",
  minio: "minio-server",
  "python3.13": "python=3.13",
  s5cmd: "s5cmd",
  traefik: "traefik",
  weed: "seaweedfs",
};

const modules = fileURLToPath(new URL("../node_modules", import.meta.url));
/** Debian keeps the programs of the PostgreSQL server here, by version, and not on the PATH. */
const postgresHome = "/usr/lib/postgresql";

/** Installs what it can, and reports what is still missing. It never fails. */
export async function installTestPrograms() {
  await Promise.all([installFromDebian(), installFromCondaForge()]);
  const left = [...missing(debian), ...missing(condaForge)].map(([program]) => program);
  if (left.length > 0) console.error(`SKIPPING the tests that need ${left.join(", ")}: install these to run them`);
}

export function isInstalled(name) {
  const postgres = existsSync(postgresHome)
    ? readdirSync(postgresHome).map((each) => join(postgresHome, each, "bin"))
    : [];
  return [...(process.env.PATH ?? "").split(delimiter), ...postgres].some((directory) => {
    try {
      accessSync(join(directory, name), constants.X_OK);
      return directory !== "";
    } catch {
      return false;
    }
  });
}

function missing(packageOf) {
  return Object.entries(packageOf).filter(([program]) => !isInstalled(program));
}

async function installFromDebian() {
  const packages = missing(debian).map(([, name]) => name);
  if (packages.length === 0 || process.getuid?.() !== 0 || !isInstalled("apt-get")) return;
  console.error(`installing ${packages.join(", ")} ...`);
  const install = () => succeeds("apt-get", ["install", "--yes", "--no-install-recommends", ...packages]);
  if (!(await install()) && (await succeeds("apt-get", ["update"]))) await install();
}

/** Each package gets a folder of its own. Only its program is linked to where npm's scripts find it. */
async function installFromCondaForge() {
  if (!isInstalled("micromamba")) return;
  for (const [program, name] of missing(condaForge)) {
    console.error(`installing ${name} ...`);
    const prefix = join(modules, ".cache/programs", program);
    if (!(await succeeds("micromamba", ["create", "--yes", "--prefix", prefix, "-c", "conda-forge", name]))) continue;
    rmSync(join(modules, ".bin", program), { force: true });
    symlinkSync(join(prefix, "bin", program), join(modules, ".bin", program));
  }
}

function succeeds(command, args) {
  const options = { env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" }, maxBuffer: Infinity };
  return new Promise((resolve) => execFile(command, args, options, (error) => resolve(error === null)));
}
