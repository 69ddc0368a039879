// `quorumfs` runs for a moment, and again for every press of Tab. Finding and loading 600 modules took most of that time, so it
// runs from a bundle that includes its libraries. So do the other commands; it saves each server about 25 MiB.
import { readdirSync, readFileSync } from "node:fs";
import { join, posix, relative } from "node:path";
import { build } from "esbuild";
import { asCommonJs, quickStart } from "./quick-start.mjs";
import { sourceLines } from "./source-lines.mjs";

// Each version of string-width takes about 10 ms to set up its Unicode tables, and yargs alone brings two. So it loads
// only for a text that is not plain ASCII.
const lazyWidth = (root) => ({
  name: "lazy-width",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^string-width$/ }, ({ kind, resolveDir }) =>
      kind === "import-statement" ? { path: relative(root, resolveDir), namespace: "lazy-width" } : undefined,
    );
    onLoad({ filter: /^/, namespace: "lazy-width" }, ({ path }) => ({
      contents: `export default (text, options) =>
        typeof text === "string" && /^[ -~]*$/.test(text) ? text.length : require("string-width").default(text, options);`,
      resolveDir: join(root, path),
    }));
  },
});

// Our use of OpenTelemetry is optional. prom-client has its own copy of the API, which is bundled with it.
const optionalTracing = {
  name: "optional-tracing",
  setup({ onResolve }) {
    onResolve({ filter: /^@opentelemetry\// }, ({ importer }) =>
      /[\\/]prom-client[\\/]lib[\\/]/.test(importer) ? undefined : { external: true },
    );
  },
};

// These are cheaper to require than to import. To import one of its own modules, Node.js reads all its exports, and
// those of node:http load all of fetch.
const required = {
  name: "required",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(node:http|@node-rs\/crc32)$/ }, ({ path, kind }) =>
      kind === "import-statement" ? { path, namespace: "required" } : undefined,
    );
    onLoad({ filter: /^/, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = require("${path}");`,
    }));
  },
};

/** Native, or loaded only on demand. */
export const unbundled = [
  "@node-rs/crc32",
  "@grpc/proto-loader",
  "@grpc/reflection",
  "grpc-health-check",
  "hash-wasm",
  "lmdb",
  "pg",
];

/** A module of its own, because it has to run before Node.js compiles the others. */
const compileCache = { "compile-cache": "../../platform/dist/adapters/compile-cache.js" };

/**
 * - `forks`: the modules that a command starts as processes, or instead of itself. It looks for them beside its own code.
 * - `isCommonJs`: it starts faster that way; see quick-start.mjs.
 */
const commands = [
  { name: "quorumfs", home: "packages/cli", isCommonJs: true, forks: { mc: "mc.js", ...compileCache } },
  { name: "quorumfs-catalog", home: "packages/catalog", isServer: true },
  { name: "quorumfs-local", home: "packages/local-cluster", forks: compileCache },
  {
    name: "quorumfs-server",
    home: "packages/server",
    isServer: true,
    // It can run these in its own process, so they share its files.
    forks: {
      "quorumfs-storage": "storage/bin.js",
      "quorumfs-supernode": "supernode/bin.js",
      "quorumfs-datanode": "../../datanode/dist/bin.js",
      "quorumfs-s3": "../../s3-gateway/dist/bin.js",
      "quorumfs-s3-thread": "../../s3-gateway/dist/threads/adapters/bin.js",
      ...compileCache,
    },
  },
  { name: "quorumfs-workload", home: "packages/workload-generator", forks: { worker: "adapters/worker.js" } },
];

const ownRequire = 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);';

// Identifiers are not minified, to keep stack traces readable.
const compact = { minifyWhitespace: true, minifySyntax: true, lineLimit: 200 };

/** Bundles the compiled commands. @returns the files to write, each with `path` and `contents` */
export async function bundleCommands(root) {
  return (await Promise.all(commands.map((command) => bundleCommand(root, command)))).flat();
}

async function bundleCommand(root, { name, home, isServer = false, isCommonJs = false, forks = {} }) {
  // As deep as platform/dist/adapters, whose code finds the root of the installation relative to itself.
  const folder = `${home}/dist/bundle`;
  const further = isCommonJs ? quickStart(root) : { entryPoints: [], plugins: [] };
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: [
      ...Object.entries({ [name]: "bin.js", ...forks }).map(([out, file]) => ({ in: `${home}/dist/${file}`, out })),
      ...further.entryPoints,
    ],
    outdir: folder,
    bundle: true,
    splitting: true,
    platform: "node",
    target: "node26",
    format: "esm",
    external: unbundled,
    // The CommonJS libraries require Node's own modules.
    banner: { js: isCommonJs ? "" : ownRequire },
    ...compact,
    sourcemap: isServer && "external",
    sourcesContent: false,
    plugins: [lazyWidth(root), optionalTracing, required, ...further.plugins],
    legalComments: "none",
    logLevel: "warning",
    metafile: true,
    write: false,
  });
  const notices = { path: join(root, folder, "LICENSES.txt"), contents: licenses(root, Object.keys(metafile.inputs)) };
  if (isCommonJs) {
    const manifest = { path: join(root, folder, "package.json"), contents: '{ "type": "commonjs" }\n' };
    return [...(await asCommonJs(outputFiles, compact)), manifest, notices];
  }
  const ownPath = (source) =>
    source.includes("node_modules/") ? undefined : posix.join(folder, source).replace("/dist/", "/src/");
  return [
    ...outputFiles.flatMap((file) => {
      if (!file.path.endsWith(".map")) return file;
      const contents = sourceLines(JSON.parse(file.text), ownPath);
      return contents ? { path: file.path.replace(/map$/, "lines"), contents } : [];
    }),
    notices,
  ];
}

export function licenses(root, inputs) {
  const libraries = new Set(inputs.flatMap((path) => /^[^:]*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []));
  const notices = [...libraries].sort().map((library) => noticeOf(join(root, library)));
  return `The files in this directory include the following libraries.\n\n${notices.join("\n\n")}\n`;
}

/** A library's license files, below the line `== NAME VERSION: LICENSE ==`. */
export function noticeOf(library) {
  const read = (file) => readFileSync(join(library, file), "utf8");
  const { name, version, license } = JSON.parse(read("package.json"));
  const files = readdirSync(library).filter((file) => /^(licen[cs]e|notice)/i.test(file));
  return [`== ${name} ${version}: ${license} ==`, ...files.map(read)].join("\n\n");
}
