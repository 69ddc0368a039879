/**
 * Keeps one file from damaging another in a store that treats keys as paths of a file system.
 *
 * SeaweedFS treats `a//b`, `a/./b` and `a\b` as `a/b`, and turns the file `a` into a directory when `a/b` arrives.
 * MinIO stores both `a` and `a/b`, but stops listing `a/b`. Neither reports an error, so such names are refused here,
 * before they are sent.
 */
import { invalidArgument, refused } from "@quorumfs/core";
import type { S3Client } from "../s3/s3-client.js";
import type { S3Probe } from "./s3-probe.js";

const unusualNames = [
  { pattern: /^\/|\/\//, sample: "a//b", description: "two slashes in a row, or one at the start" },
  { pattern: /(^|\/)\.(\/|$)/, sample: "a/./b", description: 'the segment "."' },
  { pattern: /(^|\/)\.\.(\/|$)/, sample: "a/../b", description: 'the segment ".."' },
  { pattern: /\\/, sample: "a\\b", description: "a backslash" },
  { pattern: /\/$/, sample: "a/", description: "a slash at the end" },
] as const;

const keyBytesMax = 1024;
// Files arrive mostly in name order, so a small cache saves nearly all lookups of parent directories.
const directoriesMax = 10_000;

export class S3Names {
  readonly #s3: S3Client;
  readonly #prefix: string;
  readonly #probe: S3Probe;
  /** The paths that workers are creating, each with whether it passed its conflict check. */
  readonly #claims = new Map<string, Promise<boolean>>();
  /** Paths at which the target is known to have no file. */
  readonly #directories = new Set<string>();

  constructor(s3: S3Client, prefix: string, probe: S3Probe) {
    this.#s3 = s3;
    this.#prefix = prefix;
    this.#probe = probe;
  }

  /** @throws QuorumError `invalid_argument` if the store cannot hold a file of this name */
  async check(path: string): Promise<void> {
    for (const { pattern, sample, description } of unusualNames) {
      if (pattern.test(path) && !(await this.#probe.keepsNames([sample])))
        throw invalidArgument(`the target cannot store names with ${description}`);
    }
  }

  /**
   * Runs `write`, which creates a new file, unless that would hide or destroy an existing one.
   *
   * @throws QuorumError `precondition_failed`
   */
  async create(path: string, write: () => Promise<void>): Promise<void> {
    const conflictingClaims = [...this.#claims].filter(
      ([other]) => other.startsWith(`${path}/`) || path.startsWith(`${other}/`),
    );
    const conflictCheck = this.#requireNoConflict(path, conflictingClaims);
    this.#claims.set(
      path,
      conflictCheck.then(
        () => true,
        () => false,
      ),
    );
    try {
      await conflictCheck;
      await write();
    } finally {
      this.#directories.delete(path);
      this.#claims.delete(path);
    }
  }

  async #requireNoConflict(
    path: string,
    conflictingClaims: readonly (readonly [string, Promise<boolean>])[],
  ): Promise<void> {
    let other: string | undefined;
    for (const [claimedPath, isAllowed] of conflictingClaims) if (await isAllowed) other ??= claimedPath;
    other ??= (await this.#fileAbove(path)) ?? (await this.#fileBelow(path));
    if (other === undefined || (await this.#probe.keepsNames(["a", "a/b"]))) return;
    throw refused(`the target has ${this.#prefix}${other}, and cannot store a file and a directory of the same name`);
  }

  async #fileAbove(path: string): Promise<string | undefined> {
    for (const { index } of path.matchAll(/(?<=[^/])\//g)) {
      const directory = path.slice(0, index);
      if (this.#directories.has(directory)) continue;
      if (await this.#s3.head(this.#prefix + directory)) return directory;
      if (this.#directories.size >= directoriesMax) this.#directories.clear();
      this.#directories.add(directory);
    }
    return undefined;
  }

  async #fileBelow(path: string): Promise<string | undefined> {
    const key = this.#prefix + path;
    // A store may refuse to list such a prefix.
    if (key.endsWith("/") || Buffer.byteLength(key) >= keyBytesMax) return undefined;
    return (await this.#s3.first(`${key}/`))?.key.slice(this.#prefix.length);
  }
}
