import type { FileInfo } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import type { Connection } from "../connection.js";
import { deleteFiles } from "../files/bulk.js";

const filesPerBatch = 256;

/**
 * Deletes the files of a run that was stopped. The generator leaves them, because it has to exit soon after a signal.
 *
 * @returns a message for the user if some could not be deleted
 */
export async function deleteLeftovers(
  connection: Connection,
  { bucket = "files", runId }: { readonly bucket?: string; readonly runId: string },
  signal: AbortSignal,
): Promise<string | null> {
  const prefix = `workload/${runId}/`;
  const release = connection.acquire();
  try {
    const client = await connection.client();
    const batch: FileInfo[] = [];
    const flush = async (): Promise<void> => {
      const [failure] = (await deleteFiles(client, { bucket, files: batch.splice(0) }, signal)).failures;
      if (failure) throw new QuorumError(failure);
    };
    for await (const entry of client.list(bucket, { prefix, signal })) {
      if (entry.kind === "file") batch.push(entry);
      if (batch.length === filesPerBatch) await flush();
    }
    await flush();
    return null;
  } catch (thrown) {
    return `some files are left in ${bucket}/${prefix}: ${QuorumError.from(thrown).message}`;
  } finally {
    release();
  }
}
