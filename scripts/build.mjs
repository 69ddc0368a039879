// Compiles every package's src/ to its dist/ with esbuild, in a second or two; `npm run types` checks types.
//
// Imports between our packages become relative (`@quorumfs/core` → `../../core/dist/index.js`). So packages/ runs as it is:
// in a clone, and inside the one package `quorumfs` that people install.
//
// There is a second copy below cjs/, as CommonJS, because Jest can `require()` ES modules only with a flag. Node.js itself always takes the
// first one, even for `require("quorumfs")`, so a process never has two copies of a class.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { bundleCommands, licenses } from "./bundle-command.mjs";

export const root = fileURLToPath(new URL("..", import.meta.url));

const folders = () => [
  ...readdirSync(join(root, "packages")).map((name) => join("packages", name)),
  ...["bench", "deploy"],
];

/** @returns each package's folder relative to the root, by name: `@quorumfs/core` → `packages/core` */
export function workspacePackages() {
  // The installed package omits the sources of development-only packages.
  const compiled = folders().filter(
    (folder) => existsSync(join(root, folder, "src")) && existsSync(join(root, folder, "package.json")),
  );
  return new Map(compiled.map((folder) => [manifestOf(folder).name, folder]));
}

function manifestOf(folder) {
  return JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));
}

/** Options shared by both module formats. */
const common = { platform: "node", target: "node26", write: false, logLevel: "warning", sourcemap: true };

// The time and memory that esbuild needs grow with the square of its entry points.
const sourcesPerBuild = 64;

// The URL of this file's ES module twin. Paths to binaries, workers and the console's page are relative to it.
const importMetaUrl = `const importMetaUrl = require("node:url").pathToFileURL(__filename).href.replace(/(.*)\\/cjs\\//, "$1/");`;

// Their libraries are only ES modules, so their CommonJS twins include what they use of them.
const withLibraries = [
  join("packages", "platform", "src", "adapters", "decode-text.ts"),
  join("packages", "connectors", "src", "s3", "xml.ts"),
];

export async function buildPackages() {
  const packages = workspacePackages();
  // Tests load it from source.
  packages.delete("@quorumfs/test-support");
  const written = await Promise.all([
    compile({
      packages,
      sources: [...packages.values()].flatMap(sourcesOf),
      home: "",
      options: { format: "esm" },
    }),
    compile({
      packages,
      // Binaries use top-level await, which CommonJS lacks, and nothing requires them.
      sources: neededBy("@quorumfs/local-cluster", packages)
        .flatMap(sourcesOf)
        .filter((path) => !path.endsWith(join("src", "bin.ts")) && !withLibraries.includes(path)),
      home: "cjs",
      options: {
        format: "cjs",
        supported: { "dynamic-import": false },
        define: { "import.meta.url": "importMetaUrl" },
        banner: { js: importMetaUrl },
      },
    }),
    compile({
      packages,
      sources: withLibraries,
      home: "cjs",
      options: { format: "cjs", bundle: true, external: ["@quorumfs/*"] },
    }),
  ]);
  writeFileSync(join(root, "cjs/package.json"), '{ "type": "commonjs" }\n');
  writeFileSync(join(root, "cjs/.npmignore"), "*.map\n");
  cpSync(join(root, "types"), join(root, "cjs/types"), { recursive: true });
  const bundled = await bundleCommands(root);
  for (const { path, contents } of bundled) {
    mkdirSync(dirname(path), { recursive: true });
    writeIfChanged(path, contents);
  }
  const kept = new Set([...written.flat(), ...bundled.map(({ path }) => path)]);
  for (const folder of packages.values()) {
    for (const output of [join(folder, "dist"), join("cjs", folder, "dist")]) removeOthers(output, kept);
  }
  // Bundled files are named after their content, so the bytecode of earlier builds would pile up.
  rmSync(join(root, "node_modules/.cache/quorumfs-bytecode"), { recursive: true, force: true });
}

/** Removes stale output whose sources no longer exist. */
function removeOthers(folder, kept) {
  if (!existsSync(join(root, folder))) return;
  for (const entry of readdirSync(join(root, folder), { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && !kept.has(path)) rmSync(path);
  }
}

function sourcesOf(folder) {
  return readdirSync(join(root, folder, "src"), { recursive: true })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => join(folder, "src", name));
}

/** @returns the folders of a package and of all our packages that it depends on */
export function neededBy(first, packages) {
  const needed = new Set([first]);
  for (const name of needed) {
    const { dependencies = {} } = manifestOf(packages.get(name));
    for (const dependency of Object.keys(dependencies)) if (packages.has(dependency)) needed.add(dependency);
  }
  return [...needed].map((name) => packages.get(name));
}

/**
 * Rewrites only changed files, since a cluster may be running from here and loads some files lazily.
 *
 * @returns all output files
 */
async function compile({ packages, sources, home, options }) {
  const outputFiles = [];
  for (let at = 0; at < sources.length; at += sourcesPerBuild) {
    const entryPoints = sources.slice(at, at + sourcesPerBuild);
    const where = { absWorkingDir: root, outbase: ".", outdir: join(root, home) };
    outputFiles.push(...(await build({ ...common, ...options, ...where, entryPoints })).outputFiles);
  }
  const made = new Set();
  return outputFiles.map(({ path, text }) => {
    const target = path.replace(`${sep}src${sep}`, `${sep}dist${sep}`);
    const folder = dirname(target);
    if (!made.has(folder)) mkdirSync(folder, { recursive: true });
    made.add(folder);
    const content = path.endsWith(".js") ? withRelativeImports(text, { target, home, packages }) : text;
    writeIfChanged(target, content);
    return target;
  });
}

function writeIfChanged(path, contents) {
  if (!existsSync(path) || !readFileSync(path).equals(Buffer.from(contents))) writeFileSync(path, contents);
}

/** Rewrites imports of our packages from names to relative paths. */
function withRelativeImports(text, { target, home, packages }) {
  return text.replace(
    /(?<=(?:from |import\(|require\(|^import ))"(@quorumfs\/[\w-]+)(?:\/([\w-]+))?"/gm,
    (_, name, entry) => {
      const folder = packages.get(name);
      const { exports } = manifestOf(folder);
      const { default: file } = exports[entry === undefined ? "." : `./${entry}`];
      const path = relative(dirname(target), join(root, home, folder, file))
        .split(sep)
        .join("/");
      return JSON.stringify(path.startsWith(".") ? path : `./${path}`);
    },
  );
}

const web = "packages/console/web";

/**
 * Builds the console's page as plain files: no inline script or style, so that the strict content security policy of its
 * server holds, and nothing that comes from another host.
 */
export async function buildPage(directory = join(root, web, "dist")) {
  rmSync(directory, { recursive: true, force: true });
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: { index: `${web}/src/main.ts`, style: `${web}/src/style/index.css` },
    outdir: join(directory, "assets"),
    entryNames: "[name]-[hash]",
    bundle: true,
    minify: true,
    format: "esm",
    // The first versions that support light-dark() in CSS.
    target: ["chrome123", "edge123", "firefox120", "safari17.5"],
    logLevel: "warning",
    metafile: true,
  });
  const built = new Map(
    Object.entries(metafile.outputs).map(([path, { entryPoint }]) => [
      `/${relative(web, entryPoint).split(sep).join("/")}`,
      `./${relative(directory, join(root, path)).split(sep).join("/")}`,
    ]),
  );
  const html = readFileSync(join(root, web, "index.html"), "utf8");
  cpSync(join(root, web, "public"), directory, { recursive: true });
  writeFileSync(join(directory, "LICENSES.txt"), licenses(root, Object.keys(metafile.inputs)));
  writeFileSync(
    join(directory, "index.html"),
    html.replace(/(?<=(?:src|href)=")\/[^"]+/g, (path) => built.get(path) ?? `.${path}`),
  );
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await Promise.all([buildPackages(), buildPage()]);
