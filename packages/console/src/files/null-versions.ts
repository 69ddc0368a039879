/**
 * A file's null version is the one that was written while versioning was off or suspended. While it is suspended, each
 * write and each delete removes that version for good, even if it is not the current one. That is S3's rule.
 */
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { ignore, QuorumError } from "@quorumfs/core";
import type { NullVersionReport, NullVersionRequest } from "../api/index.js";
import { fileView } from "../views/file-view.js";
import { changeEach } from "./bulk.js";

const readsAtOnce = 64;
/** Files can be changed without a SuperNode, so do not wait long for one. */
const superNodeTimeoutMs = 2_000;

/** Without a SuperNode, this goes by what the client has last heard. */
async function isVersioningSuspended({ buckets }: QuorumFs, bucket: string, signal: AbortSignal) {
  const info = await buckets
    .info(bucket, { timeoutMs: superNodeTimeoutMs, signal })
    .catch(() => buckets.known().find(({ name }) => name === bucket));
  return info?.versioning === "suspended";
}

/** Whether a new version of this file would remove an older one, or might for all that the caller can see. */
export async function risksOlderVersion(client: QuorumFs, { bucket, path, versionId }: FileInfo, signal: AbortSignal) {
  if (versionId === undefined || versionId === "null") return false;
  const { versions, failures } = await nullVersionsAtRisk(client, { bucket, paths: [path] }, signal);
  return versions.length + failures.length > 0;
}

/** What writing or deleting these files would remove for good, although the bucket has versions. */
export async function nullVersionsAtRisk(
  client: QuorumFs,
  { bucket, paths }: NullVersionRequest,
  signal: AbortSignal,
): Promise<NullVersionReport> {
  if (!(await isVersioningSuspended(client, bucket, signal))) return { isSuspended: false, versions: [], failures: [] };
  const versions: NullVersionReport["versions"][number][] = [];
  const files = paths.map((path) => ({ path }));
  const { failures } = await changeEach(files, readsAtOnce, async ({ path }) => {
    const stat = (versionId?: string) =>
      client.stat(`${bucket}/${path}`, { versionId, signal }).catch(ignore("not_found"));
    const found = await stat("null").catch(async (thrown: unknown) => {
      const error = QuorumError.from(thrown);
      if (error.code !== "permission_denied") throw error;
      // The caller may not read versions. The current one still tells, unless it has a number and may hide a null one.
      const current = await client.stat(`${bucket}/${path}`, { signal }).catch((failure: unknown) => {
        const { code, details } = QuorumError.from(failure);
        if (code !== "not_found" || (details.deleteMarker ?? "null") !== "null") throw error;
      });
      if (current && current.file.versionId !== "null") throw error;
      return current;
    });
    if (found) versions.push({ ...fileView(found.file), isLatest: (await stat())?.file.versionId === "null" });
  });
  return { isSuspended: true, versions, failures };
}
