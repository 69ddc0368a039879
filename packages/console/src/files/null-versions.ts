/**
 * A file's null version is the one that was written while versioning was off or suspended. While it is suspended, each
 * write and each delete removes that version for good, even if it is not the current one. That is S3's rule.
 */
import type { QuorumFs } from "@quorumfs/client";
import { ignore } from "@quorumfs/core";
import type { NullVersionReport, NullVersionRequest } from "../api/index.js";
import { fileView } from "../views/file-view.js";
import { changeEach } from "./bulk.js";

const readsAtOnce = 64;
/** Files can be changed without a SuperNode, so do not wait long for one. */
const superNodeTimeoutMs = 2_000;

/** Without a SuperNode, this goes by what the client has last heard. */
export async function isVersioningSuspended({ buckets }: QuorumFs, bucket: string, signal: AbortSignal) {
  const info = await buckets
    .info(bucket, { timeoutMs: superNodeTimeoutMs, signal })
    .catch(() => buckets.known().find(({ name }) => name === bucket));
  return info?.versioning === "suspended";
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
    const found = await stat("null");
    if (found) versions.push({ ...fileView(found.file), isLatest: (await stat())?.file.versionId === "null" });
  });
  return { isSuspended: true, versions, failures };
}
