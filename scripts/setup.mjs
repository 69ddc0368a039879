// Brings a clone to the point where its binaries run: installs with the pinned pnpm, then builds, and does neither when
// nothing changed. It runs before anything is installed, hence plain JavaScript and Node's own modules only.
import "../packages/platform/bin/check-node.cjs";
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("..", import.meta.url));

const installStamp = join(root, "node_modules/.quorumfs-install");
const buildStamp = join(root, "node_modules/.quorumfs-build");

/** The folders of all workspace packages. */
const workspace = () => [
  ...readdirSync(join(root, "packages")).map((name) => join("packages", name)),
  ...["bench", "deploy", "scripts"],
];

/** Installs and builds what is missing or stale. Ends the process with code 1 when that fails.
 *  @param options.quiet print nothing unless a step fails. */
export async function setUp({ quiet = false } = {}) {
  const install = installFingerprint();
  if (read(installStamp) !== install) {
    rmSync(installStamp, { force: true });
    const { packageManager } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
    // Reporter lines instead of a redrawn screen: they are shown one at a time, or kept for the case of a failure.
    const args = ["--yes", packageManager, "install", "--frozen-lockfile", "--prod=false", "--reporter=append-only"];
    await run("installing packages", "npx", args, {
      advice: "check the network and the npm registry setting, then try again",
      quiet,
    });
    writeFileSync(installStamp, install);
  }

  await buildIfStale({ quiet });
}

/** Builds with the packages that are there, whoever has installed them, unless the sources are as they were last time. */
export async function buildIfStale({ quiet = false } = {}) {
  const build = buildFingerprint(installFingerprint());
  if (read(buildStamp) === build) return;
  rmSync(buildStamp, { force: true });
  await run("building", process.execPath, [join(root, "scripts/build.mjs")], {
    advice: "fix the errors above, then try again",
    quiet,
  });
  mkdirSync(dirname(buildStamp), { recursive: true });
  writeFileSync(buildStamp, build);
}

function read(path) {
  return existsSync(path) ? readFileSync(path, "utf8") : undefined;
}

/** Hashes contents, because a checkout changes modification times and there are few of these files. */
function installFingerprint() {
  const hash = createHash("sha256").update(`${process.platform} ${process.arch}\n`);
  const manifests = workspace().map((folder) => join(folder, "package.json"));
  for (const file of ["pnpm-lock.yaml", "pnpm-workspace.yaml", "package.json", ...manifests]) {
    const path = join(root, file);
    if (existsSync(path)) hash.update(`${file}\n`).update(readFileSync(path));
  }
  return hash.digest("hex");
}

/** Hashes sizes and modification times: a few hundred `stat` calls are much cheaper than compiling again. */
function buildFingerprint(install) {
  const hash = createHash("sha256").update(install);
  for (const folder of [
    "scripts",
    "types",
    "packages/console/web",
    ...workspace().map((folder) => join(folder, "src")),
  ]) {
    if (!existsSync(join(root, folder))) continue;
    for (const path of readdirSync(join(root, folder), { recursive: true }).map(String).sort()) {
      if (/^(dist|node_modules)\b/.test(path)) continue;
      // A copy that keeps the times of files, in milliseconds, needs no new build.
      const stats = statSync(join(root, folder, path));
      if (stats.isFile()) hash.update(`${folder} ${path} ${stats.size} ${Math.round(stats.mtimeMs)}\n`);
    }
  }
  return hash.digest("hex");
}

/** Runs a command and keeps what it prints: shown as one live line on a terminal, in full when the command fails. */
async function run(title, command, args, { advice, quiet }) {
  const startedAt = performance.now();
  const elapsed = () => `${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
  const live = process.stderr.isTTY === true && !quiet;
  if (!quiet && !live) console.error(`${title} ...`);

  const child = spawn(command, args, {
    cwd: root,
    stdio: ["ignore", "pipe", "pipe"],
    shell: process.platform === "win32" && command === "npx",
    // CI disables prompts. A production NODE_ENV would leave out the compiler.
    env: { ...process.env, CI: "true", NODE_ENV: "development" },
  });
  const stop = (signal) => {
    child.kill(signal);
    process.exit(128 + constants.signals[signal]);
  };
  process.on("SIGINT", stop).on("SIGTERM", stop);

  let output = "";
  const collect = (data) => (output += data);
  child.stdout.setEncoding("utf8").on("data", collect);
  child.stderr.setEncoding("utf8").on("data", collect);
  const draw = () => {
    const last = output.trimEnd().split("\n").at(-1) ?? "";
    const line = `${title} ... ${elapsed()}  ${last}`.slice(0, (process.stderr.columns ?? 80) - 1);
    process.stderr.write(`\r\x1b[K${line}`);
  };
  const timer = live ? setInterval(draw, 200) : undefined;

  const failure = await new Promise((resolve) => {
    child.on("error", (error) => resolve(error.message));
    child.on("close", (code, signal) => resolve(code === 0 ? undefined : `ended with ${signal ?? `code ${code}`}`));
  });

  clearInterval(timer);
  process.off("SIGINT", stop).off("SIGTERM", stop);
  if (live) process.stderr.write("\r\x1b[K");
  if (failure !== undefined) {
    process.stderr.write(output);
    console.error(`${title} failed (${failure}): ${advice}.`);
    process.exit(1);
  }
  if (!quiet) console.error(`${title}: done in ${elapsed()}`);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await setUp();
