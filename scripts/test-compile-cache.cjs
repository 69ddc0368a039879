// Runs our commands from cached bytecode, as NODE_COMPILE_CACHE does on Node.js 22 and later. Compiling its bundle is almost a
// third of what a command or a server spends on starting. TEST_PACKAGES names the folder `packages` of an installation.
const { createHash } = require("node:crypto");
const { chmodSync, mkdirSync, readFileSync, realpathSync, renameSync, writeFileSync } = require("node:fs");
const Module = require("node:module");
const { join } = require("node:path");
const { pathToFileURL } = require("node:url");
const v8 = require("node:v8");
const { SourceTextModule, SyntheticModule } = require("node:vm");
const { isMainThread } = require("node:worker_threads");

const packages = process.env.TEST_PACKAGES ?? join(__dirname, "../packages");
const cache = join(__dirname, "../node_modules/.cache/test-bytecode");
/** By URL, or by name for libraries. */
const modules = new Map();
let linking = Promise.resolve();

const { runMain } = Module;
Module.runMain = (main) => {
  // An installed command is a link.
  const path = /\/bin\/quorumfs[\w-]*$/.test(main) ? realpathSync(main) : main;
  // `quorumfs` has a cache of its own.
  const isBundled = path?.startsWith(packages) && /\/bin\/quorumfs-(?!catalog)\w+\.js$/.test(path);
  // Only Node.js itself can load what a test has asked for with --import.
  if (isBundled && !process.env.NODE_OPTIONS?.includes("--import")) void run(moduleFor(pathToFileURL(path).href));
  else runMain(main);
};

/** @returns the module's exports */
async function run(module) {
  // One at a time, because two dynamic imports may need the same module.
  const linked = linking.then(async () => {
    if (module.status === "unlinked")
      await module.link((specifier, { identifier }) => moduleFor(specifier, identifier));
  });
  linking = linked.catch(() => undefined);
  await linked;
  await module.evaluate();
  return module.namespace;
}

function moduleFor(specifier, parentUrl) {
  const isOwn = /^(\.|file:)/.test(specifier);
  const key = isOwn ? new URL(specifier, parentUrl).href : specifier;
  if (!modules.has(key)) modules.set(key, isOwn ? compile(key) : wrap(Module.createRequire(parentUrl)(specifier)));
  return modules.get(key);
}

function wrap(library) {
  const names = Object.keys(library).filter((name) => name !== "default");
  return new SyntheticModule([...names, "default"], function () {
    for (const name of names) this.setExport(name, library[name]);
    this.setExport("default", library);
  });
}

function compile(url) {
  // `import()` fails in a module that is made from cached bytecode.
  const source = readFileSync(new URL(url), "utf8").replaceAll(/\bimport\((?=\s*")/g, "import.meta.load(");
  const options = {
    identifier: url,
    initializeImportMeta: (meta) => Object.assign(meta, { url, load: (specifier) => run(moduleFor(specifier, url)) }),
  };
  const path = join(cache, `${createHash("sha1").update(source).digest("hex")}-${v8.cachedDataVersionTag()}`);
  try {
    return new SourceTextModule(source, { ...options, cachedData: readFileSync(path) });
  } catch {
    // It is not cached yet, or another thread has just changed a flag. All threads share the flags.
    if (!isMainThread) return new SourceTextModule(source, options);
  }
  // V8 would leave each function uncompiled until its first call, and so out of the cache.
  v8.setFlagsFromString("--no-lazy");
  const module = new SourceTextModule(source, options);
  v8.setFlagsFromString("--lazy");
  try {
    mkdirSync(cache, { recursive: true });
    writeFileSync(`${path}.${process.pid}`, module.createCachedData());
    // Whatever the umask, since some tests run commands as several users.
    chmodSync(`${path}.${process.pid}`, 0o644);
    renameSync(`${path}.${process.pid}`, path);
  } catch {
    // Some tests limit what the process may write.
  }
  return module;
}
