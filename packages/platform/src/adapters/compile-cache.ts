/**
 * Importing this makes Node.js 22 and later cache the bytecode of what is loaded afterwards. The scripts in `bin/` do so first.
 *
 * The cache is code, so it lies in the installation. In Node.js's default place, /tmp, another user could supply it. For
 * the same reason, and to leave no files that the owner cannot delete, only the installation's owner uses it.
 */
const { statSync } = process.getBuiltinModule("node:fs");
const { fileURLToPath } = process.getBuiltinModule("node:url");

interface CompileCache {
  readonly enableCompileCache?: (directory: string) => unknown;
  readonly getCompileCacheDir?: () => string | undefined;
  readonly flushCompileCache?: () => void;
}

/** Node.js would keep the bytecode in memory and write it at the exit, which a killed server never reaches. */
const flushAfterMs = 10_000;

const cache = process.getBuiltinModule("node:module") as CompileCache;
const root = new URL("../../../../", import.meta.url);

// The image brings a cache of its own, and NODE_COMPILE_CACHE may name one.
if (cache.enableCompileCache && !cache.getCompileCacheDir?.() && statSync(root).uid === process.getuid?.()) {
  cache.enableCompileCache(fileURLToPath(new URL("node_modules/.cache/quorumfs-bytecode", root)));
  setTimeout(() => cache.flushCompileCache?.(), flushAfterMs).unref();
}
