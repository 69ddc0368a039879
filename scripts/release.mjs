// `npm run release`: makes what people download. The archive and the image are for the system that this runs on.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { root, setUp } from "./setup.mjs";
import { manifest, platform, stage } from "./stage.mjs";
import { isInstalled } from "./test-programs.mjs";

const name = `quorumfs-${manifest.version}-${platform}`;
const engine = ["docker", "podman"].find(isInstalled);
// Some installations keep only the binary.
const nodeLicense = [process.env.NODE_LICENSE ?? "LICENSE", "share/doc/nodejs/LICENSE", "share/doc/node/LICENSE"]
  .map((path) => resolve(process.execPath, "../..", path))
  .find((path) => existsSync(path));
const isNodeWhole = !Object.entries(process.config.variables).some(
  ([variable, value]) => variable.startsWith("node_shared") && value === true,
);

/** `lacks`: why this machine cannot make the part. */
const parts = {
  npm: { make: () => run(process.execPath, [join(root, "scripts/pack.mjs"), destination]) },
  chart: {
    lacks: !isInstalled("helm") && "helm",
    make: makeChart,
  },
  image: {
    lacks: process.platform === "linux" ? !engine && "docker or podman" : "Linux",
    make: makeImage,
  },
  archive: {
    lacks:
      !(isNodeWhole && nodeLicense) &&
      "a Node.js without shared libraries, like the official one, and its LICENSE beside it or at the absolute path in NODE_LICENSE",
    make: makeArchive,
  },
};

const usage = `npm run release -- [--only PART,PART...] [FOLDER]\nparts: ${Object.keys(parts).join(", ")}`;
const { values, positionals } = parseCommand();
const destination = resolve(process.env.INIT_CWD ?? ".", positionals[0] ?? join(root, "release"));
const chosen = values.only?.split(",") ?? Object.keys(parts);
if (values.help) {
  console.log(usage);
  process.exit(0);
}
for (const part of chosen) {
  if (!Object.hasOwn(parts, part)) fail(`there is no part "${part}"\n${usage}`, 2);
  if (parts[part].lacks) fail(`the ${part} needs ${parts[part].lacks}; choose the other parts with --only`, 2);
}
// A file of an earlier run would be published with this one's.
if (existsSync(destination) && readdirSync(destination).length > 0) fail(`${destination} is not empty`, 2);

await setUp();
mkdirSync(destination, { recursive: true });
const scratch = mkdtempSync(join(tmpdir(), "quorumfs-release-"));
process.on("exit", () => rmSync(scratch, { recursive: true, force: true }));
for (const part of chosen) {
  console.error(`making the ${part} ...`);
  await parts[part].make();
}
const sums = readdirSync(destination).map(
  (file) =>
    `${createHash("sha256")
      .update(readFileSync(join(destination, file)))
      .digest("hex")}  ${file}\n`,
);
writeFileSync(join(destination, "SHA256SUMS"), sums.join(""));
console.log(`${destination}:\n${sums.join("")}`.trim());

function makeChart() {
  run("helm", ["package", join(root, "deploy/helm/quorumfs"), "--destination", scratch]);
  // Helm gives it the same name as npm gives its tarball.
  cpSync(
    join(scratch, `quorumfs-${manifest.version}.tgz`),
    join(destination, `quorumfs-chart-${manifest.version}.tgz`),
  );
}

async function makeImage() {
  const context = join(scratch, "image");
  await stage(context);
  const tag = `quorumfs:${manifest.version}`;
  run(engine, ["build", "--file", join(context, "deploy/docker/Dockerfile"), "--tag", tag, context]);
  run(engine, ["save", "--output", join(destination, `${name}.image.tar`), tag]);
}

async function makeArchive() {
  const folder = join(scratch, name);
  await stage(folder);
  rmSync(join(folder, "deploy/docker"), { recursive: true });
  // The manual and the files that it refers to, as in the npm package.
  for (const path of ["README.md", ...manifest.files.filter((path) => /^docs$|^deploy\/|\.md$/.test(path))]) {
    cpSync(join(root, path), join(folder, path), { recursive: true });
  }
  cpSync(process.execPath, join(folder, "libexec/node"));
  const notice = `\n== node ${process.versions.node}: MIT ==\n\n${readFileSync(nodeLicense, "utf8")}`;
  writeFileSync(join(folder, "LICENSES.txt"), notice, { flag: "a" });
  for (const [command, script] of Object.entries(manifest.bin)) {
    const path = join(folder, "bin", command);
    mkdirSync(dirname(path), { recursive: true });
    const launcher = [
      "#!/bin/sh",
      'root=$(readlink -f "$0") && root=${root%/bin/*}',
      `PATH="$root/libexec:$PATH" exec "$root/${script}" "$@"`,
    ];
    writeFileSync(path, `${launcher.join("\n")}\n`, { mode: 0o755 });
  }
  // Otherwise, root would unpack the files as those of whichever user has the builder's number.
  const owner = process.platform === "darwin" ? ["--uid=0", "--gid=0"] : ["--owner=0", "--group=0"];
  run("tar", ["-czf", join(destination, `${name}.tar.gz`), ...owner, "--numeric-owner", "-C", scratch, name]);
  writeFileSync(
    join(destination, `${name}.cdx.json`),
    componentsOf(readFileSync(join(folder, "LICENSES.txt"), "utf8")),
  );
}

/** The components and their licenses, in the format CycloneDX. */
function componentsOf(notices) {
  const components = Array.from(notices.matchAll(/^== (\S+) (\S+): (.*) ==$/gm), ([, name, version, expression]) => ({
    type: name === "node" ? "platform" : "library",
    name,
    version,
    purl: `pkg:${name === "node" ? "generic" : "npm"}/${name.replace("@", "%40")}@${version}`,
    licenses: [{ expression }],
  }));
  const { version, license } = manifest;
  const component = { type: "application", name: "quorumfs", version, licenses: [{ expression: license }] };
  const list = { bomFormat: "CycloneDX", specVersion: "1.5", version: 1, metadata: { component }, components };
  return `${JSON.stringify(list, undefined, 2)}\n`;
}

function parseCommand() {
  try {
    return parseArgs({ options: { only: { type: "string" }, help: { type: "boolean" } }, allowPositionals: true });
  } catch ({ message }) {
    return fail(`${message}\n${usage}`, 2);
  }
}

function run(command, args) {
  // Podman's own format has no health check. The tar of macOS would add a file with the attributes of each.
  const env = { ...process.env, BUILDAH_FORMAT: "docker", COPYFILE_DISABLE: "1" };
  const { status, error } = spawnSync(command, args, { env, stdio: ["ignore", 2, 2] });
  if (status !== 0) fail(`${command} ${args[0]} failed${error ? `: ${error.message}` : ""}`, 1);
}

function fail(message, code) {
  console.error(message);
  process.exit(code);
}
