import type { QuorumFs } from "@quorumfs/client";
import { QuorumError, Semaphore } from "@quorumfs/core";
import type { DeleteReport, DeleteRequest } from "../api/index.js";

/** Enough for the SDK to batch the deletes well, but not enough to crowd out other clients. */
const deletesAtOnce = 64;

/** Deletes each file that still has the given version. A failure does not stop the others. */
export async function deleteFiles(
  client: QuorumFs,
  { bucket, files }: DeleteRequest,
  signal: AbortSignal,
): Promise<DeleteReport> {
  const turns = new Semaphore({ unitsMax: deletesAtOnce });
  const outcomes = files.map(async ({ path, version }) => {
    try {
      await turns.run(() => client.delete(`${bucket}/${path}`, { ifVersion: version, signal }));
      return [];
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      return code === "not_found" ? [] : [{ path, code, message }];
    }
  });
  const failures = (await Promise.all(outcomes)).flat();
  return { deleted: files.length - failures.length, failures };
}
