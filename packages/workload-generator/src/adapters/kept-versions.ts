/** The versions of a run's files, in a bucket that keeps them. A plain delete would only add another. */
import type { QuorumFs } from "@quorumfs/client";
import { ignore, QuorumError, refused } from "@quorumfs/core";
import type { FileSpace } from "../run/file-space.js";
import type { FileStore, KeptVersions, Version } from "../run/target.js";

const purgesAtOnce = 64;

/** @returns undefined if the bucket keeps no versions */
export async function keptVersionsOf(
  target: QuorumFs | FileStore,
  files: FileSpace,
  timeoutMs: number,
): Promise<KeptVersions | undefined> {
  if (!("versions" in target)) return target.keptVersions?.(files);
  const bucket = target.buckets.known().find(({ name }) => name === files.bucket);
  if (!bucket?.versioning) return undefined;
  return {
    areRetained: bucket.objectLock?.defaultRetention !== undefined,
    async *list() {
      for await (const entry of target.versions(bucket.name, { prefix: `${files.prefix}/`, timeoutMs }))
        if (entry.kind === "version") yield entry;
    },
    purge: ({ name, versionId }) => target.delete(name, { versionId, timeoutMs }).catch(ignore("not_found")),
  };
}

/** Call it before the run writes. @throws QuorumError `precondition_failed` if its files could not be deleted */
export async function requireDeletable(versions: KeptVersions, files: FileSpace): Promise<void> {
  const refusal = (reason: string) =>
    refused(`bucket ${files.bucket} ${reason}, so the files would stay; choose another bucket, or pass --keep`);
  if (versions.areRetained) throw refusal("locks each new file");
  try {
    // There is nothing yet, so these only try the rights.
    for await (const _ of versions.list()) break;
    await versions.purge({ name: files.name(0), versionId: "null" });
  } catch (thrown) {
    if (QuorumError.from(thrown).code === "permission_denied")
      throw refusal("keeps versions that this key may not list and purge");
  }
}

/** @throws QuorumError after the first batch in which a version could not be deleted */
export async function purgeAll(versions: KeptVersions): Promise<void> {
  const batch: Version[] = [];
  const flush = () => Promise.all(batch.splice(0).map((version) => versions.purge(version)));
  for await (const version of versions.list()) if (batch.push(version) === purgesAtOnce) await flush();
  await flush();
}
