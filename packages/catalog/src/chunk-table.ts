/**
 * Fills the table `chunk`. This takes a read for each large file, so it runs separately and does not delay the table
 * `file`.
 */
import type { ChunkInfo, FileChunks } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import type { Query } from "./database.js";
import type { SyncContext } from "./context.js";

interface PendingFile {
  readonly bucketId: number;
  readonly bucket: string;
  readonly path: string;
}

const filesAtOnce = 64;
const chunksPerInsert = 5000;

/** Makes one pass over the files whose chunks are missing. @throws the first failure, once the other files are done */
export async function fillChunks({ fs, database, signal }: SyncContext): Promise<void> {
  let failure: QuorumError | undefined;
  for (let after = { bucketId: 0, path: "" }; !signal.aborted;) {
    const pending = await database.query<PendingFile>(
      `SELECT bucket_id AS "bucketId", (SELECT name FROM bucket WHERE id = bucket_id) AS bucket, path FROM file
       WHERE chunks IS NULL AND (bucket_id, path) > ($1, $2) ORDER BY bucket_id, path LIMIT $3`,
      [after.bucketId, after.path, filesAtOnce],
    );
    const lastFile = pending.at(-1);
    if (!lastFile) break;
    after = lastFile;
    const reads = pending.map(async ({ bucketId, bucket, path }) => {
      try {
        return [{ bucketId, ...(await fs.chunks(`${bucket}/${path}`, { signal })) }];
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        // A file that is not found was deleted, and its row will be removed soon.
        if (error.code !== "not_found") failure ??= error;
        // Skip the rest of a bucket that we have no permission to read.
        if (error.code === "permission_denied" && bucketId === lastFile.bucketId)
          after = { bucketId: bucketId + 1, path: "" };
        return [];
      }
    });
    const chunkedFiles = (await Promise.all(reads)).flat();
    await database.transaction(async (query) => {
      for (const file of chunkedFiles) await storeChunks(query, file);
    });
  }
  if (failure) throw failure;
}

async function storeChunks(
  query: Query,
  { bucketId, file, count, chunks }: FileChunks & { readonly bucketId: number },
): Promise<void> {
  const updated = await query(
    "UPDATE file SET chunks = $4 WHERE bucket_id = $1 AND path = $2 AND version = $3 AND chunks IS NULL RETURNING 1",
    [bucketId, file.path, file.version, count],
  );
  // The row has changed to another version, so leave it to a later pass.
  if (updated.length === 0) return;
  const insert = (rows: readonly ChunkInfo[]) =>
    query(
      `INSERT INTO chunk (bucket_id, path, file_offset, size, crc32c, partition)
       SELECT $1, $2, * FROM json_to_recordset($3) AS ("offset" bigint, size integer, crc32c bigint, partition integer)`,
      [bucketId, file.path, JSON.stringify(rows)],
    );
  const rows: ChunkInfo[] = [];
  for (const chunk of chunks) if (rows.push(chunk) === chunksPerInsert) await insert(rows.splice(0));
  await insert(rows);
}
