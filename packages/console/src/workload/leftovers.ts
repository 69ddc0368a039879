import { ignore, QuorumError } from "@quorumfs/core";
import type { Connection } from "../connection.js";
import { changeEach } from "../files/bulk.js";

const filesPerBatch = 64;

/**
 * Deletes the files that a run has left, with their versions. The generator leaves them if it fails, and after a signal,
 * because it then has to exit soon.
 *
 * @returns a message for the user if some could not be deleted
 */
export async function deleteLeftovers(
  connection: Connection,
  { bucket = "files", runId }: { readonly bucket?: string; readonly runId: string },
  signal: AbortSignal,
): Promise<string | null> {
  const prefix = `workload/${runId}/`;
  using _held = connection.acquire();
  try {
    const client = await connection.client();
    const isVersioned = client.buckets.known().some(({ name, versioning }) => name === bucket && versioning);
    const batch: { readonly path: string; readonly versionId?: string }[] = [];
    const flush = async (): Promise<void> => {
      const { failures } = await changeEach(batch.splice(0), filesPerBatch, ({ path, ...version }) =>
        client.delete(`${bucket}/${path}`, { ...version, signal }).catch(ignore("not_found")),
      );
      if (failures[0]) throw new QuorumError(failures[0]);
    };
    for await (const entry of client[isVersioned ? "versions" : "list"](bucket, { prefix, signal })) {
      batch.push({ path: entry.path, ...(entry.kind === "version" && { versionId: entry.versionId }) });
      if (batch.length === filesPerBatch) await flush();
    }
    await flush();
    return null;
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    // Without the bucket, there are no files.
    return code === "not_found" ? null : `files may be left in ${bucket}/${prefix}: ${message}`;
  }
}
