/**
 * A restore compares two snapshots: the wanted one, and one that it takes first. Each change is on condition that the
 * file is still as the latter shows it, so everything that a restore replaces can be brought back. For the same reason,
 * a second attempt takes a snapshot of its own.
 */
import {
  fitsBucketName,
  gapOfFile,
  ignore,
  ListingGaps,
  QuorumError,
  siteWriteRefusal,
  snapshotBucketName,
} from "@quorumfs/core";
import { sha256 } from "../files/content-hash.js";
import type { Versions } from "../files/versions.js";
import type { RestoreSnapshotOptions, SnapshotDifference, SnapshotRestore } from "../model/snapshot.js";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";
import { type DiffDeps, diffSnapshot, type SnapshotPart } from "./diff.js";

export interface RestoreDeps extends DiffDeps {
  readonly versions: Versions;
}

// Enough to fill the DataNodes' batches.
const changesAtOnce = 32;
const undoNumberMax = 999;

export async function restoreSnapshot(
  deps: RestoreDeps,
  part: SnapshotPart,
  options: RestoreSnapshotOptions,
): Promise<SnapshotRestore> {
  const gaps = new ListingGaps(options.onGap);
  const result = await restoreIntact(deps, part, { ...options, onGap: gaps.add });
  if (!options.onGap) gaps.requireNone(part.where.replace(/\/.*/s, ""));
  return result;
}

async function restoreIntact(
  deps: RestoreDeps,
  part: SnapshotPart,
  { undoName, onlyDeleted, onUndo, onFile, onGap, ...call }: RestoreSnapshotOptions,
): Promise<SnapshotRestore> {
  const { fs } = deps;
  const [bucket = ""] = part.where.split("/", 1);
  const counts = { restored: 0, deleted: 0, skipped: 0 };
  const { done: isEqual } = await diffSnapshot(deps, part, { ...call, onlyDeleted, onGap }).next();
  const { earlierUndos, nextName } = await undosOf(fs, { bucket, name: part.name }, call);
  if (isEqual) return { earlierUndos, ...counts };
  const refusal = siteWriteRefusal(await fs.buckets.info(bucket, call), undefined);
  if (refusal) throw refusal;
  const undo = await fs.snapshots.create(bucket, { ...call, name: undoName ?? nextName });
  await onUndo?.(undo, earlierUndos);

  // The loops share this generator. One that fails closes it, which ends the others.
  const differences = diffSnapshot(deps, part, { ...call, onlyDeleted, onGap, to: undo.name });
  const loops = Array.from({ length: changesAtOnce }, async () => {
    for await (const difference of differences) {
      const outcome = await revert(deps, difference, { bucket, snapshot: part.name, call });
      const { path } = difference;
      if (outcome === "lost") onGap?.(gapOfFile(path));
      else {
        counts[outcome] += 1;
        onFile?.(path, outcome);
      }
    }
  });
  await Promise.allSettled(loops);
  await Promise.all(loops);
  return { undo, earlierUndos, ...counts };
}

async function undosOf(fs: QuorumFs, { bucket, name }: { bucket: string; name: string }, call: OperationOptions) {
  const fits = fitsBucketName({ bucket, snapshot: `undo${undoNumberMax}-${name}` });
  const suffix = fits ? name : sha256(Buffer.from(name)).toHex().slice(0, 6);
  const numberOf = (one: { readonly name: string }): number => {
    const [, number, rest] = /^undo(\d+)-(.+)$/.exec(one.name) ?? [];
    return rest === suffix ? Number(number) : 0;
  };
  const earlierUndos = (await fs.snapshots.list(bucket, call)).filter((one) => numberOf(one) > 0);
  // Another site can send snapshots and buckets with any name, and must not be able to prevent a restore.
  const taken = new Set([...earlierUndos.map(({ readAs }) => readAs), ...fs.buckets.known().map((one) => one.name)]);
  const last = Math.max(0, ...earlierUndos.map(numberOf));
  const nameOf = (number: number) => `undo${number}-${suffix}`;
  const isTaken = (number: number) => taken.has(snapshotBucketName({ bucket, snapshot: nameOf(number) }));
  let next = last < undoNumberMax && !isTaken(last + 1) ? last + 1 : 1;
  while (isTaken(next)) next += 1;
  return { earlierUndos, nextName: nameOf(next) };
}

async function revert(
  { fs, versions }: RestoreDeps,
  difference: SnapshotDifference,
  { bucket, snapshot, call }: { readonly bucket: string; readonly snapshot: string; readonly call: OperationOptions },
): Promise<"restored" | "deleted" | "skipped" | "lost"> {
  const name = `${bucket}/${difference.path}`;
  try {
    if (difference.kind === "added") {
      await fs.delete(name, { ...call, ifVersion: difference.after.version });
      return "deleted";
    }
    const condition = difference.kind === "changed" ? { ifVersion: difference.after.version } : { ifAbsent: true };
    await versions.restoreFromSnapshot(name, { ...call, ...condition, snapshot });
    return "restored";
  } catch (thrown) {
    const { code } = QuorumError.from(thrown);
    if (code === "corrupt") return "lost";
    if (code !== "precondition_failed" && code !== "not_found") throw thrown;
    // These codes have other causes too, such as a deleted snapshot. Only the file can tell.
    const version = await currentVersion(fs, name, call);
    if (version === (difference.kind === "deleted" ? undefined : difference.after.version)) throw thrown;
    return difference.kind === "added" && version === undefined ? "deleted" : "skipped";
  }
}

async function currentVersion(fs: QuorumFs, name: string, call: OperationOptions): Promise<number | undefined> {
  return (await fs.stat(name, call).catch(ignore("not_found")))?.file.version;
}
