import { parseFileName, QuorumError } from "@quorumfs/core";
import type { Lifetime } from "./lifetime.js";
import type { TransferContext } from "./transfer-context.js";

/** The file that chunks belong to. */
export interface ChunkOwner {
  readonly bucket: number;
  readonly path: string;
  /** For reading back one small chunk without the `read` right; see `ContentProof`. */
  readonly contentProof?: string | undefined;
}

// The caller may learn of a new bucket from the SuperNode before this client's view has it.
const bucketWaitMs = 2_000;
const pollEveryMs = 20;

/**
 * Resolves a file name to its bucket id and path.
 * @throws QuorumError `not_found` if the bucket does not exist
 */
export async function ownerOf(context: TransferContext, name: string, lifetime: Lifetime): Promise<ChunkOwner> {
  const { clock, view } = context;
  const { bucket, path } = parseFileName(name);
  for (const startedAtMs = clock.nowMs(); ;) {
    const id = view().bucketId(bucket);
    if (id !== undefined) return { bucket: id, path };
    if (clock.nowMs() - startedAtMs >= bucketWaitMs) break;
    await lifetime.race(new Promise<void>((resolve) => clock.after(pollEveryMs, resolve)));
  }
  throw new QuorumError({ code: "not_found", message: `bucket ${bucket} does not exist` });
}
