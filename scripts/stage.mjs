// `node scripts/stage.mjs FOLDER`: collects what the commands need to run, for the image and the archive. That is their
// bundles, and the few libraries that are not in them, in the versions of the lock file and for this platform only.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { root, setUp } from "./setup.mjs";

export const manifest = manifestOf(root);
export const platform = `${process.platform}-${process.arch}`;

/** Libraries that our code finds by name while it runs, so that the bundler does not see them. */
const required = ["@node-rs/crc32-sse42", "fs-native-extensions", "uplot", "@grpc/grpc-js"];
/** Types, and the parts of libraries that are only for the runtime Bare. */
const unusedLibrary = /^(@types\/|node-addon-api$|bare-(fs|events|os|path|stream|url|buffer)$)/;
const usedFile = /\.([cm]?js|json|node|proto|css)$/;
const unusedPath = new RegExp(
  [
    "(^|/)(node_modules|tests?|benchmarks?|examples?|build/es(m|next))/",
    "\\.musl\\.node$",
    `/prebuilds/(?!${platform}/)`,
    // Builds for browsers, and C sources.
    "^(protobufjs|msgpackr)/dist/.*(?<!node\\.cjs|pack-no-eval\\.cjs)$",
    "^hash-wasm/dist/.*\\.min\\.js$",
    "^uplot/(src/|dist/uPlot\\.(cjs|esm|iife)\\.js)",
    "^lmdb/dependencies/",
    // Three megabytes of names that nothing uses.
    "^@opentelemetry/semantic-conventions/.*(experimental_|incubating)",
  ].join("|"),
);

/** The clone must be built. LICENSES.txt in the folder names every library, and has its license. */
export async function stage(folder) {
  // Imported late because it needs esbuild, which a fresh clone lacks until setup has run.
  const { noticeOf, unbundled } = await import("./bundle-command.mjs");
  const notices = new Set();
  const copy = (path) => cpSync(join(root, path), join(folder, path), { recursive: true, filter: takeNotices });
  const takeNotices = (path) => {
    if (!path.endsWith("LICENSES.txt")) return true;
    const [, ...ofLibraries] = readFileSync(path, "utf8").split(/^(?=== \S+ \S+: .* ==$)/m);
    for (const notice of ofLibraries) notices.add(notice.trim());
    return false;
  };
  for (const home of new Set(Object.values(manifest.bin).map((script) => dirname(dirname(script))))) {
    copy(`${home}/bin`);
    if (existsSync(join(root, home, "dist/bundle"))) copy(`${home}/dist/bundle`);
  }
  ["LICENSE", "packages/platform/bin", "packages/console/web/dist", "deploy/docker"].forEach(copy);
  const { name, version, license, type, bin, peerDependencies } = manifest;
  writeFileSync(
    join(folder, "package.json"),
    `${JSON.stringify({ name, version, license, type, bin }, undefined, 2)}\n`,
  );
  // With OpenTelemetry, which cannot be added later.
  for (const library of copyLibraries([...unbundled, ...required, ...Object.keys(peerDependencies)], folder)) {
    notices.add(noticeOf(library).trim());
  }
  await stripComments(join(folder, "node_modules/@opentelemetry"));
  const text = ["QuorumFS includes the following components.", ...[...notices].sort()].join("\n\n");
  writeFileSync(join(folder, "LICENSES.txt"), `${text}\n`);
}

/** Large generated files are mostly comments and indentation. */
async function stripComments(folder) {
  const { transform } = await import("esbuild");
  for (const file of readdirSync(folder, { recursive: true }).filter((name) => /\.[cm]?js$/.test(name))) {
    const text = readFileSync(join(folder, file), "utf8");
    if (text.length > 30_000)
      writeFileSync(join(folder, file), (await transform(text, { minifyWhitespace: true })).code);
  }
}

/**
 * Copies libraries and their dependencies out of pnpm's links, into the layout that npm would give them.
 *
 * @returns the folders that they came from
 */
function copyLibraries(names, folder) {
  const top = { folder, sources: new Map() };
  const queue = names.map((name) => ({ name, from: root, scopes: [top] }));
  const copied = [];
  for (const { name, from, scopes } of queue) {
    const source = findLibrary(name, from);
    // One that is not installed is for another platform.
    if (source === undefined || unusedLibrary.test(name)) continue;
    const visible = scopes.findLast(({ sources }) => sources.has(name))?.sources.get(name);
    if (visible === source) continue;
    const parents = visible === undefined ? [top] : scopes;
    parents.at(-1).sources.set(name, source);
    const target = join(parents.at(-1).folder, "node_modules", name);
    for (const entry of readdirSync(source, { recursive: true, withFileTypes: true })) {
      const file = relative(source, join(entry.parentPath, entry.name));
      if (!entry.isFile() || !usedFile.test(file) || unusedPath.test(`${name}/${file}`)) continue;
      mkdirSync(dirname(join(target, file)), { recursive: true });
      cpSync(join(source, file), join(target, file));
    }
    copied.push(source);
    const { dependencies, optionalDependencies } = manifestOf(source);
    const within = [...parents, { folder: target, sources: new Map() }];
    for (const needed of Object.keys({ ...dependencies, ...optionalDependencies })) {
      queue.push({ name: needed, from: source, scopes: within });
    }
  }
  return copied;
}

function findLibrary(name, from) {
  const path = join(from, "node_modules", name);
  if (existsSync(path)) return realpathSync(path);
  return relative(root, from) === "" || from === dirname(from) ? undefined : findLibrary(name, dirname(from));
}

function manifestOf(folder) {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await setUp();
  await stage(process.argv[2]);
}
