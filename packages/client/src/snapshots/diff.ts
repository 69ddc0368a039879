import { comparePaths, QuorumError, s3EnvelopeAttribute } from "@quorumfs/core";
import type { FileInfo } from "../model/file.js";
import type { DiffSnapshotOptions, SnapshotDifference } from "../model/snapshot.js";
import type { ListOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";

/** The files of a snapshot in `where`, which is `bucket`, `bucket/directory` or `bucket/file`. */
export interface SnapshotPart {
  readonly where: string;
  readonly name: string;
}

/** Walks two listings side by side. */
export async function* diffSnapshot(
  fs: QuorumFs,
  { where, name }: SnapshotPart,
  { to, ...call }: DiffSnapshotOptions,
): AsyncGenerator<SnapshotDifference, void, undefined> {
  const [bucket = ""] = where.split("/", 1);
  const { snapshots } = await fs.buckets.info(bucket, call);
  const readAs = (wanted: string): string => {
    const snapshot = snapshots?.find((one) => one.name === wanted);
    if (snapshot) return snapshot.readAs;
    throw new QuorumError({ code: "not_found", message: `bucket ${bucket} has no snapshot ${wanted}` });
  };
  const options = { ...call, prefix: where.slice(bucket.length + 1) };
  const older = filesOf(fs, readAs(name), options);
  const newer = filesOf(fs, to === undefined ? bucket : readAs(to), options);
  let after = (await newer.next()).value;
  for await (const before of older) {
    const { path } = before;
    for (; after && comparePaths(after.path, path) < 0; after = (await newer.next()).value)
      yield { kind: "added", path: after.path, after };
    if (after?.path === path) {
      if (!areEqual(before, after)) yield { kind: "changed", path, before, after };
      after = (await newer.next()).value;
    } else yield { kind: "deleted", path, before };
  }
  for (; after; after = (await newer.next()).value) yield { kind: "added", path: after.path, after };
}

async function* filesOf(fs: QuorumFs, bucket: string, options: ListOptions): AsyncGenerator<FileInfo, undefined> {
  const { prefix = "" } = options;
  // A restore of `site` must not touch `site2`.
  const directory = prefix.replace(/[^/]$/, "$&/");
  for await (const entry of fs.list(bucket, options))
    if (entry.kind === "file" && (entry.path === prefix || entry.path.startsWith(directory))) yield entry;
}

/** A rewrapped data key is no difference: a restore would make the file depend on the retired key again. */
function areEqual(a: FileInfo, b: FileInfo): boolean {
  const names = Object.keys(a.attributes);
  if (a.etag !== b.etag || a.size !== b.size || names.length !== Object.keys(b.attributes).length) return false;
  return names.every((name) =>
    name === s3EnvelopeAttribute ? name in b.attributes : a.attributes[name] === b.attributes[name],
  );
}
