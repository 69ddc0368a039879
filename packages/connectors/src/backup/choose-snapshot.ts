/**
 * Chooses the snapshot for a command that names none. The newest is not always the one that is meant: it may have a
 * single bucket, or be the first backup of the empty server that has replaced the lost one.
 */
import { corrupt, countText, formatBytes, QuorumError, refused } from "@quorumfs/core";
import type { Snapshot } from "./format.js";
import { notFoundError, type Repository, rethrowUnlessCorrupt, summaryOf } from "./repository.js";

interface Candidate {
  readonly id: string;
  readonly snapshot: Snapshot;
}

/**
 * @param wanted.bucket undefined for everything
 * @returns the snapshot with that id, or else the newest, if that makes all older ones needless
 * @throws QuorumError `not_found`, `corrupt`, or `precondition_failed` with a list of the candidates
 */
export async function chooseSnapshot(
  repository: Repository,
  { id, bucket }: { readonly id: string | undefined; readonly bucket: string | undefined },
): Promise<Candidate> {
  const candidates: Candidate[] = [];
  const damaged: string[] = [];
  for (const name of id === undefined ? await repository.snapshots() : [await repository.findSnapshot(id)]) {
    const snapshot = await repository.readSnapshot(name).catch(rethrowUnlessCorrupt);
    if (snapshot instanceof QuorumError) {
      if (candidates.length === 0) throw corrupt(`${snapshot.message}; choose another with --snapshot`);
      damaged.push(`${name.id} is damaged`);
    } else if (bucket === undefined || snapshot.buckets.some((one) => one.name === bucket)) {
      if (!candidates.some((newer) => supersedes(newer.snapshot, snapshot, bucket)))
        candidates.push({ id: name.id, snapshot });
    }
  }
  const [newest] = candidates;
  if (!newest) {
    if (bucket === undefined) throw notFoundError("the backup has no snapshot yet");
    throw notFoundError(`${id === undefined ? "the backup" : `snapshot ${id}`} has no bucket ${bucket}`);
  }
  if (candidates.length + damaged.length === 1) return newest;
  const list = [...candidates.map((one) => describe(one, bucket)), ...damaged].join("; ");
  throw refused(`the newest snapshot may not be the one that you want, so choose one with --snapshot ID: ${list}`);
}

function supersedes(newer: Snapshot, older: Snapshot, bucket: string | undefined): boolean {
  if (newer.clusterId !== older.clusterId) return false;
  if (bucket !== undefined) return true;
  const hasBuckets = newer.selection.length === 0 || older.buckets.every(({ name }) => newer.selection.includes(name));
  return hasBuckets && (newer.keys !== undefined || older.keys === undefined);
}

function describe({ id, snapshot }: Candidate, bucket: string | undefined): string {
  const buckets = snapshot.buckets.filter(({ name }) => bucket === undefined || name === bucket);
  const { startedAt, clusterId, selection, files, bytes } = summaryOf(id, { ...snapshot, buckets });
  const where = bucket ?? `${selection.join(", ") || "all buckets"}, and ${snapshot.keys ? "the" : "no"} access keys`;
  return `${id} of ${startedAt} and cluster ${clusterId.slice(0, 8)} has ${countText(files, "file")} (${formatBytes(bytes)}) in ${where}`;
}
