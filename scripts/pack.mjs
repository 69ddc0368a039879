// `npm run pack [-- FOLDER]`: writes what people install, quorumfs-VERSION.tgz, and the SDK alone for programs that need
// nothing else, quorumfs-client-VERSION.tgz.
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { root, setUp } from "./setup.mjs";

await setUp({ quiet: true });
// Imported late because it needs esbuild, which a fresh clone lacks until setup has run.
const { neededBy, workspacePackages } = await import("./build.mjs");
const destination = process.argv[2] ?? process.cwd();
mkdirSync(destination, { recursive: true });
pack(root);
const folder = mkdtempSync(join(tmpdir(), "quorumfs-client-"));
try {
  stageClient(folder);
  pack(folder);
} finally {
  rmSync(folder, { recursive: true, force: true });
}

function pack(folder) {
  const args = ["pack", "--ignore-scripts", "--loglevel=error", `--pack-destination=${destination}`, folder];
  const { status, stdout } = spawnSync("npm", args, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
    shell: process.platform === "win32",
  });
  if (status !== 0) process.exit(1);
  process.stdout.write(stdout);
}

/** The same files as in the whole package, but only those of `client` and what it depends on. */
function stageClient(folder) {
  const { version, license, repository, type, engines, exports, main, types } = manifestOf(".");
  const parts = neededBy("@quorumfs/client", workspacePackages());
  for (const part of parts) {
    for (const path of [`${part}/dist`, `cjs/${part}/dist`]) {
      cpSync(join(root, path), join(folder, path), { recursive: true, filter: (file) => !file.endsWith(".map") });
    }
  }
  for (const path of ["types/index.d.ts", "types/shared.d.ts"]) {
    cpSync(join(root, path), join(folder, path));
    cpSync(join(root, path), join(folder, "cjs", path));
  }
  cpSync(join(root, "cjs/package.json"), join(folder, "cjs/package.json"));
  cpSync(join(root, "LICENSE"), join(folder, "LICENSE"));
  // The pages that the guide links to are only in the whole package.
  const guide = readFileSync(join(root, "packages/client/README.md"), "utf8").replaceAll(
    /\[([^\]]+)\]\((\.\.\/[^)#]+)[^)]*\)/g,
    (_, text, path) => `${text} (\`${posix.join("packages/client", path)}\` in the package \`quorumfs\`)`,
  );
  writeFileSync(join(folder, "README.md"), guide);
  const thirdParty = (field) => {
    const all = parts.flatMap((part) => Object.entries(manifestOf(part)[field] ?? {}));
    return Object.fromEntries(all.filter(([name]) => !name.startsWith("@quorumfs/")));
  };
  const manifest = {
    name: "@quorumfs/client",
    version,
    description: manifestOf("packages/client").description,
    ...{ license, repository, type, engines, main, types },
    exports: { ".": exports["."], "./package.json": "./package.json" },
    dependencies: thirdParty("dependencies"),
    optionalDependencies: thirdParty("optionalDependencies"),
  };
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);
}

function manifestOf(folder) {
  return JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));
}
