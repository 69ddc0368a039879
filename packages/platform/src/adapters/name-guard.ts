/**
 * Keeps two stored files from becoming one local file. Some file systems take `Readme` and `README` for the same name,
 * or the two Unicode forms of `é`, or `a.` and `a`. Only a directory's listing tells how an entry is really spelled:
 * `realpath` repeats the spelling that it is given, and inode numbers differ between spellings under FUSE.
 */
import { readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { invalidArgument, KeyedQueue, noop, Semaphore } from "@quorumfs/core";
import { isMissing, localError } from "./local-error.js";
import { quickFs } from "./quick-fs.js";

/** Files come in the order of their paths, so few directories are in use at a time. */
const directoriesMax = 64;

export class NameGuard {
  readonly #root: string;
  /** Paths that may be the same are written one at a time, so that each write sees the previous one. */
  readonly #queue = new KeyedQueue();
  /** Otherwise another spelling of a directory could appear between a check and its write. */
  readonly #claims = new Semaphore({ unitsMax: 1 });
  /** The names that are known to be spelled so on the disk, by directory. */
  readonly #names = new Map<string, Set<string>>();

  constructor(root: string) {
    this.#root = root;
  }

  /**
   * @param relative the path below the root, with slashes
   * @throws QuorumError `invalid_argument` if the file or one of its directories is there under another spelling
   */
  write<T>(relative: string, write: () => Promise<T>): Promise<T> {
    const segments = relative.split("/").filter((name) => name !== "" && name !== ".");
    return this.#queue.run(segments.map(folded).join("/"), async () => {
      await this.#claims.run(() => this.#claim(segments));
      return write();
    });
  }

  /** Checks the path, and creates the directories that it lacks. */
  async #claim(segments: readonly string[]): Promise<void> {
    const path = join(this.#root, ...segments);
    try {
      await this.#check(segments);
    } catch (error) {
      if (!isMissing(error)) throw localError(`cannot write ${path}`, error);
      // The write meets the same obstacle, and reports it.
      await quickFs.makeDirectories(dirname(path)).catch(noop);
    }
  }

  /** Ends with the system's error at the first segment that does not exist yet. */
  async #check(segments: readonly string[]): Promise<void> {
    let directory = this.#root;
    for (const name of segments) {
      if (!this.#names.get(directory)?.has(name)) {
        await quickFs.lstat(join(directory, name));
        // Listing is slow for a large directory, and needless where other spellings are other files.
        const names = (await hasAny(directory, otherSpellings(name))) ? await readdir(directory) : [name];
        this.#remember(directory, names);
        if (!names.includes(name)) throw this.#collision(segments, join(directory, sameIn(names, name)));
      }
      directory = join(directory, name);
    }
  }

  #remember(directory: string, names: readonly string[]): void {
    if (!this.#names.has(directory) && this.#names.size >= directoriesMax) this.#names.clear();
    const known = this.#names.getOrInsertComputed(directory, () => new Set());
    for (const name of names) known.add(name);
  }

  #collision(segments: readonly string[], existing: string): Error {
    return invalidArgument(
      `cannot write ${join(this.#root, ...segments)}: ${existing} is already there, ` +
        "and this file system cannot tell the two names apart; download it alone, under another name",
    );
  }
}

function folded(name: string): string {
  return withoutEnding(name).toUpperCase().normalize();
}

/** Windows, FAT and exFAT drop dots and spaces from the end of a name. */
function withoutEnding(name: string): string {
  return name.replace(/(?<=[^. ])[. ]+$/, "");
}

function otherSpellings(name: string): readonly string[] {
  const forms = [name.normalize("NFC"), name.normalize("NFD"), withoutEnding(name)];
  return [...new Set([name.toUpperCase(), name.toLowerCase(), ...forms])].filter((other) => other !== name);
}

async function hasAny(directory: string, names: readonly string[]): Promise<boolean> {
  const results = await Promise.allSettled(names.map((name) => quickFs.lstat(join(directory, name))));
  return results.some(({ status }) => status === "fulfilled");
}

function sameIn(names: readonly string[], name: string): string {
  return names.find((other) => folded(other) === folded(name)) ?? name;
}
