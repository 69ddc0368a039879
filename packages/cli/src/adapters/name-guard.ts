import { lstat, realpath } from "node:fs/promises";
import { basename } from "node:path";
import { invalidArgument, KeyedQueue } from "@quorumfs/core";
import { isMissing, localError } from "@quorumfs/platform";

/** Keeps files such as `Readme` and `README` from overwriting each other on a case-insensitive file system. */
export class NameGuard {
  /** Files whose names differ only in case are written one at a time, so that each write sees the previous one. */
  readonly #queue = new KeyedQueue();
  readonly #nameOnDisk: (path: string) => Promise<string | undefined>;

  /** @param nameOnDisk returns the actual name of the entry at a path; for tests */
  constructor(nameOnDisk = entryName) {
    this.#nameOnDisk = nameOnDisk;
  }

  /** @throws QuorumError `invalid_argument` if another file already has that name, and any error of `write` */
  write<T>(path: string, write: () => Promise<T>): Promise<T> {
    return this.#queue.run(path.normalize().toLowerCase(), async () => {
      const existingName = await this.#nameOnDisk(path);
      // Some file systems store accents in a different Unicode normal form; that is still the same name.
      if (existingName !== undefined && existingName.normalize() !== basename(path).normalize()) {
        throw invalidArgument(
          `cannot write ${path}: ${existingName} is already there, and this file system ignores case`,
        );
      }
      return write();
    });
  }
}

async function entryName(path: string): Promise<string | undefined> {
  try {
    // A symbolic link resolves to its target, whose name may be anything, so do not compare it.
    return (await lstat(path)).isSymbolicLink() ? undefined : basename(await realpath(path));
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw localError(`cannot write ${path}`, error);
  }
}
