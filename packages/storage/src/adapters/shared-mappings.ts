/** LMDB needs shared memory mappings of its files. Some file systems have them only with certain mount options. */
import { statfsSync } from "node:fs";
import { constants } from "node:os";
import { invalidArgument } from "@quorumfs/core";

/** By the magic number of the file system. */
const remedies: ReadonlyMap<number, string> = new Map([
  [0x65735546, "mount mergerfs with cache.files=partial, and any other FUSE file system without direct_io"],
  [0x01021997, "mount 9p with cache=mmap"],
]);

/** What `mmap` answers on these. */
const refusals: ReadonlySet<unknown> = new Set([constants.errno.ENODEV, constants.errno.EINVAL]);

/**
 * @param cause why LMDB could not open the store in this directory
 * @returns an `invalid_argument` with the remedy if the file system is to blame, and otherwise `cause`
 */
export function explainOpenFailure(directory: string, cause: unknown): unknown {
  const isRefused = cause instanceof Error && "code" in cause && refusals.has(cause.code);
  const remedy = isRefused ? remedies.get(statfsSync(directory).type) : undefined;
  if (remedy === undefined) return cause;
  return invalidArgument(
    `the file system of ${directory} has no shared memory mappings (mmap), which the store needs; ${remedy}`,
  );
}
