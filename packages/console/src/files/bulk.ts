/** Changes many files. A failure does not stop the others. */
import type { QuorumFs } from "@quorumfs/client";
import { ignore, missingLock, QuorumError, Semaphore } from "@quorumfs/core";
import type { BulkReport, DeleteRequest, MoveRequest, RestoreRequest } from "../api/index.js";

/** Enough for the SDK to batch small changes well, but not enough to crowd out other clients. */
const changesAtOnce = 64;
/** Fewer, because each copy may keep the DataNodes busy with several chunks. */
const copiesAtOnce = 8;

/** Deletes each file that still has the given version. */
export function deleteFiles(client: QuorumFs, request: DeleteRequest, signal: AbortSignal): Promise<BulkReport> {
  return changeEach(request.files, changesAtOnce, ({ path, version }) =>
    client.delete(`${request.bucket}/${path}`, { ifVersion: version, signal }).catch(ignore("not_found")),
  );
}

/** Deletes each version for good, unless it is locked or its file has changed. Both count as `precondition_failed`. */
export function purgeVersions(
  client: QuorumFs,
  request: RestoreRequest & { readonly bypassGovernance: boolean },
  signal: AbortSignal,
): Promise<BulkReport> {
  const { bucket, bypassGovernance } = request;
  return changeEach(request.files, changesAtOnce, ({ path, versionId, currentVersion }) => {
    // Without a condition, the id "null" could name a version that has been written since.
    const options = { versionId, ...conditionOn(currentVersion), bypassGovernance, signal };
    return client.delete(`${bucket}/${path}`, options).catch((thrown: unknown) => {
      const { code, message, details } = QuorumError.from(thrown);
      if (details.locked) throw new QuorumError({ code: "precondition_failed", message, cause: thrown });
      if (code !== "not_found") throw thrown;
    });
  });
}

export function restoreFiles(client: QuorumFs, request: RestoreRequest, signal: AbortSignal): Promise<BulkReport> {
  return changeEach(request.files, changesAtOnce, ({ path, versionId, currentVersion }) =>
    client.restore(`${request.bucket}/${path}`, { versionId, ...conditionOn(currentVersion), signal }),
  );
}

function conditionOn(currentVersion: number) {
  return currentVersion === 0 ? { ifAbsent: true } : { ifVersion: currentVersion };
}

/** Copies and then deletes, as `quorumfs mv` does: a file can end up under both names, but never under neither. */
export function moveFiles(client: QuorumFs, request: MoveRequest, signal: AbortSignal): Promise<BulkReport> {
  return changeEach(request.files, copiesAtOnce, async ({ path, to }) => {
    const name = `${request.bucket}/${path}`;
    const { file } = await client.stat(name, { signal });
    const { file: copy } = await client.copy(name, `${request.bucket}/${to}`, { ifAbsent: true, signal });
    const lock = missingLock({ original: file.lock, copy: copy.lock }, copy.modifiedAt.getTime());
    if (lock) await client.lock(copy.name, { ...lock, versionId: copy.versionId, signal });
    await client.delete(name, { ifVersion: file.version, signal });
  });
}

export async function changeEach<File extends { readonly path: string }>(
  files: readonly File[],
  concurrency: number,
  change: (file: File) => Promise<unknown>,
): Promise<BulkReport> {
  const slots = new Semaphore({ unitsMax: concurrency });
  const outcomes = files.map(async (file) => {
    try {
      await slots.run(() => change(file));
      return [];
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      return [{ path: file.path, code, message }];
    }
  });
  return { failures: (await Promise.all(outcomes)).flat() };
}
