// S3 clients and PostgreSQL, which the tests run. What is missing comes from Debian's packages, where that is possible.
import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync, readdirSync } from "node:fs";
import { delimiter, join } from "node:path";

/** Programs, each by the package that has it. */
const packageOf = { aws: "awscli", rclone: "rclone", restic: "restic", s3cmd: "s3cmd", initdb: "postgresql" };

/** Debian keeps the programs of the PostgreSQL server here, by version, and not on the PATH. */
const postgresHome = "/usr/lib/postgresql";

/** Installs them, as root on a Debian system. Elsewhere it says what the tests will go without; it never fails. */
export function installTestPrograms() {
  const missing = () => Object.keys(packageOf).filter((name) => !isInstalled(name));
  const packages = missing().map((name) => packageOf[name]);
  if (packages.length === 0) return;
  if (process.getuid?.() === 0 && isInstalled("apt-get")) {
    console.error(`installing ${packages.join(", ")} ...`);
    const install = () => succeeds(["install", "--yes", "--no-install-recommends", ...packages]);
    if (!install() && succeeds(["update"])) install();
  }
  const left = missing();
  if (left.length === 0) return;
  console.error(`SKIPPING the tests that need ${left.join(", ")}: install ${packages.join(", ")} to run them`);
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

function succeeds(args) {
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  return spawnSync("apt-get", args, { env, stdio: "ignore" }).status === 0;
}
