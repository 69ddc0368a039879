import { isDeepStrictEqual } from "node:util";
import {
  comparePaths,
  gapOfFile,
  gapWithin,
  ignore,
  inlineBytesMax,
  type ListingGap,
  ListingGaps,
  QuorumError,
} from "@quorumfs/core";
import type { FileCalls } from "../files/file-calls.js";
import type { FileInfo } from "../model/file.js";
import type { DiffSnapshotOptions, SnapshotDifference } from "../model/snapshot.js";
import type { ListOptions, OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";

/** The files of a snapshot in `where`, which is `bucket`, `bucket/directory` or `bucket/file`. */
export interface SnapshotPart {
  readonly where: string;
  readonly name: string;
}

export interface DiffDeps {
  readonly fs: QuorumFs;
  readonly calls: FileCalls;
}

/** Walks two listings side by side. */
export async function* diffSnapshot(
  { fs, calls }: DiffDeps,
  { where, name }: SnapshotPart,
  { to, onlyDeleted, onGap, ...call }: DiffSnapshotOptions,
): AsyncGenerator<SnapshotDifference, void, undefined> {
  const [bucket = ""] = where.split("/", 1);
  const { snapshots } = await fs.buckets.info(bucket, call);
  const readAs = (wanted: string): string => {
    const snapshot = snapshots?.find((one) => one.name === wanted);
    if (snapshot) return snapshot.readAs;
    throw new QuorumError({ code: "not_found", message: `bucket ${bucket} has no snapshot ${wanted}` });
  };
  const gaps = new ListingGaps(onGap);
  const options = { ...call, prefix: where.slice(bucket.length + 1), onGap: gaps.add };
  const older = filesOf(fs, readAs(name), options);
  const newer = filesOf(fs, to === undefined ? bucket : readAs(to), options);
  const isAdded = ({ path }: FileInfo) => !onlyDeleted && !gaps.mayHide(path);
  let after = (await newer.next()).value;
  for await (const before of older) {
    const { path } = before;
    for (; after && comparePaths(after.path, path) < 0; after = (await newer.next()).value)
      if (isAdded(after)) yield { kind: "added", path: after.path, after };
    if (after?.path === path) {
      if (!onlyDeleted && !(await areEqual(calls, [before, after], call)))
        yield { kind: "changed", path, before, after };
      after = (await newer.next()).value;
    } else if (!gaps.has(gapOfFile(path))) {
      // Both sides come from the same heads, so a lost range hides a file from both.
      yield { kind: "deleted", path, before };
    }
  }
  for (; after && !onlyDeleted; after = (await newer.next()).value)
    if (isAdded(after)) yield { kind: "added", path: after.path, after };
  if (!onGap) gaps.requireNone(bucket);
}

async function* filesOf(fs: QuorumFs, bucket: string, options: ListOptions): AsyncGenerator<FileInfo, undefined> {
  const { prefix = "" } = options;
  // A restore of `site` must not touch `site2`.
  const directory = prefix.replace(/[^/]$/, "$&/");
  const onGap = (gap: ListingGap): void => {
    if (gap.from === prefix || gapWithin(gap, directory)) options.onGap?.(gap);
  };
  for await (const entry of fs.list(bucket, { ...options, onGap }))
    if (entry.kind === "file" && (entry.path === prefix || entry.path.startsWith(directory))) yield entry;
}

/** The hash of a large file is only what its writer claims. A stolen key could hide garbage behind the old one. */
async function areEqual(calls: FileCalls, [a, b]: [FileInfo, FileInfo], call: OperationOptions): Promise<boolean> {
  if (a.etag !== b.etag || a.size !== b.size || !isDeepStrictEqual({ ...a.attributes }, { ...b.attributes }))
    return false;
  if (a.version === b.version || a.size <= inlineBytesMax) return true;
  const read = ({ name }: FileInfo) => calls.get(name, { ...call, ciphertext: true });
  const both = await Promise.all([read(a), read(b)]).catch(ignore("not_found", "permission_denied", "corrupt"));
  if (!both) return false;
  const [one, other] = both;
  return "manifest" in one && "manifest" in other && isDeepStrictEqual(one.manifest, other.manifest);
}
