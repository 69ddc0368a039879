import { createRequire } from "node:module";
import { QuorumError } from "@quorumfs/core";
import type * as Lmdb from "lmdb";

/**
 * Loads lmdb-js. An `import` would end the process with a stack trace on a system that is too old for its binary.
 *
 * @throws QuorumError `invalid_argument` on such a system
 */
export function loadLmdb(): typeof Lmdb {
  const load: (name: "lmdb") => typeof Lmdb = createRequire(import.meta.url);
  try {
    return load("lmdb");
  } catch (cause) {
    // Only the linker's text tells this apart from other failures.
    const missing = /\b(GLIBC|GLIBCXX|CXXABI)_[\d.]+/.exec(String(cause))?.[0];
    if (missing === undefined) throw cause;
    const message =
      `this system lacks ${missing}: a QuorumFS server needs glibc 2.34 or later, as in Debian 12, Ubuntu 22.04 and ` +
      "RHEL 9; upgrade the system, or run the container image";
    throw new QuorumError({ code: "invalid_argument", message, cause });
  }
}
