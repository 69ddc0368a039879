/**
 * A `require` for the bundle of `quorumfs`, which loads a module only when one of its exports is first read. Until then
 * the caller has a stand-in, which afterwards inherits from the module.
 *
 * So a module of the bundle that is imported only for what it does as it loads would never run.
 */

type Require = (name: string) => object;

/** The files that the bundler has split off. */
const sharedFile = /^\.\/chunk-/;
/** Most commands use none of these, and each takes a few milliseconds to load. */
const rarelyUsed =
  /^(node:)?(child_process|dns|fs\/promises|readline(\/promises)?|stream\/web|worker_threads|zlib|@node-rs\/crc32)$/;

/** A command that runs for long then loads the remaining files, since an upgrade may remove them. */
const loadAllAfterMs = 10_000;

const standIns = new Map<string, object>();

setTimeout(() => {
  // The loop also meets the stand-ins that these files ask for.
  for (const [name, standIn] of standIns) {
    try {
      if (sharedFile.test(name)) Reflect.get(standIn, "any export");
    } catch {
      // The command may never need that file.
    }
  }
}, loadAllAfterMs).unref();

export function loadingOnUse(load: Require): Require {
  return (name) =>
    sharedFile.test(name) || rarelyUsed.test(name)
      ? standIns.getOrInsertComputed(name, () => standInFor(() => load(name)))
      : load(name);
}

function standInFor(load: () => object): object {
  const get = (_: object, key: string | symbol): unknown =>
    // The bundler's helpers ask each imported module for this.
    key === "__esModule" ? undefined : Reflect.get(Object.setPrototypeOf(standIn, load()) as object, key);
  const standIn = Object.create(new Proxy({}, { get })) as object;
  return standIn;
}
