/**
 * Importing this makes Node.js cache the bytecode of what is loaded afterwards. The scripts in `bin/` do so first.
 *
 * The cache is code, so it lies in the installation. In Node.js's default place, /tmp, another user could supply it. For
 * the same reason, and to leave no files that the owner cannot delete, only the installation's owner writes to it.
 */
const fs = process.getBuiltinModule("node:fs");
const { createRequire, enableCompileCache, flushCompileCache, getCompileCacheDir } =
  process.getBuiltinModule("node:module");
const { fileURLToPath } = process.getBuiltinModule("node:url");

/** Node.js would keep the bytecode in memory and write it at the exit, which a killed server never reaches. */
const flushAfterMs = 10_000;

const root = new URL("../../../../", import.meta.url);
const folder = fileURLToPath(new URL("node_modules/.cache/quorumfs-bytecode", root));
const isOwner = fs.statSync(root).uid === process.getuid?.();

// The image brings a cache of its own, and NODE_COMPILE_CACHE may name one.
const isCacheGiven = getCompileCacheDir() !== undefined;
if (!isCacheGiven && isOwner) {
  enableCompileCache(folder);
  setTimeout(flushCompileCache, flushAfterMs).unref();
}

const ownFolder = fileURLToPath(new URL(".", import.meta.url));
const modules = new Map<string, { exports: unknown }>();
const requireUncached = createRequire(import.meta.url);

/**
 * A `require` for the files beside this one in a CommonJS bundle. It caches the bytecode of all their functions, where
 * Node.js caches only what runs while a file loads.
 */
export function requireCached(name: string): unknown {
  if (isCacheGiven || !name.startsWith("./")) return requireUncached(name);
  let module = modules.get(name);
  if (!module) {
    modules.set(name, (module = { exports: {} }));
    const path = ownFolder + name.slice("./".length);
    try {
      (compile(path).runInThisContext() as (...args: unknown[]) => void)(module, requireCached, path);
    } catch (thrown) {
      // As in Node.js, the next caller gets the error too, and not half a module.
      modules.delete(name);
      throw thrown;
    }
  }
  return module.exports;
}

function compile(filename: string) {
  const { Script } = process.getBuiltinModule("node:vm");
  const v8 = process.getBuiltinModule("node:v8");
  const bytes = readOwnFile(filename);
  const source = `(function (module, require, __filename) {${bytes.toString()}\n})`;
  // V8 itself compares only the length of the source.
  const digest = process.getBuiltinModule("node:crypto").hash("sha1", bytes);
  // Node.js 26.10 and 26.15 have the same tag, and would keep removing each other's bytecode.
  const path = `${folder}/${digest}-${process.version}-${v8.cachedDataVersionTag()}`;
  const draft = `${path}.${process.pid}`;
  try {
    if (fs.existsSync(path) || !isOwner) {
      const cached = new Script(source, { filename, cachedData: fs.readFileSync(path) });
      // Two builds of one Node.js version have the same tag, but reject each other's bytecode. The next start writes anew.
      if (cached.cachedDataRejected && isOwner) fs.rmSync(path);
      return cached;
    }
    fs.mkdirSync(folder, { recursive: true, mode: 0o755 });
    fs.accessSync(folder, fs.constants.W_OK);
    // V8 would leave each function uncompiled until its first call, and so out of the cache.
    v8.setFlagsFromString("--no-lazy");
    const script = new Script(source, { filename });
    v8.setFlagsFromString("--lazy");
    try {
      fs.writeFileSync(draft, script.createCachedData(), { mode: 0o644, flush: true });
      fs.renameSync(draft, path);
    } finally {
      fs.rmSync(draft, { force: true });
    }
    return script;
  } catch {
    // Without the cache, the command only starts more slowly.
    return new Script(source, { filename });
  }
}

function readOwnFile(path: string): Buffer {
  try {
    return fs.readFileSync(path);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ENOENT") throw cause;
    // Files load on use, and their users would take this code to mean that a file of theirs is missing.
    throw new Error(`${path} is gone, probably because QuorumFS was upgraded; run the command again`, { cause });
  }
}
