import type { ObjectIdentifier } from "@aws-sdk/client-s3";
import { expectEqual } from "../expect.js";
import type { User } from "../user.js";
import { createBucket, deleteBucket, switchVersioning } from "./buckets.js";
import { put } from "./objects.js";

const batchesAtOnce = 24;

/**
 * Clears a table as a query engine does: with many DeleteObjects at once, through one gateway. To save time, only one
 * key of each batch has a file. The others get a delete marker all the same, which a second burst purges.
 */
export async function deleteInBatches(user: User): Promise<void> {
  const { s3, isBrief, servers } = user;
  // The machines share one host, so fewer keys give several of them the same load.
  const keysPerBatch = isBrief ? 10 : Math.floor(1000 / servers.length);
  const bucket = await createBucket(user, "table");
  await switchVersioning(user, bucket);
  const batches = Array.from({ length: batchesAtOnce }, (_batch, folder) =>
    Array.from({ length: keysPerBatch }, (_key, row) => ({ Key: `${folder}/${row}` })),
  );
  for (const folder of batches.keys()) await put(user, { bucket, key: `${folder}/0`, size: 100 });
  const remove = async (Objects: ObjectIdentifier[]): Promise<ObjectIdentifier[]> => {
    const { Deleted = [], Errors = [] } = await s3.deleteObjects({ Bucket: bucket.name, Delete: { Objects } });
    expectEqual("the first errors of DeleteObjects", Errors.slice(0, 3), []);
    expectEqual("the number of deleted keys", Deleted.length, Objects.length);
    return Deleted.map(({ Key, DeleteMarkerVersionId }) => ({ Key, VersionId: DeleteMarkerVersionId }));
  };
  const markers = await Promise.all(batches.map(remove));
  expectEqual("the files that are left", (await s3.listObjectsV2({ Bucket: bucket.name })).KeyCount, 0);
  await Promise.all(markers.map(remove));
  // This fails if a marker has stayed.
  await deleteBucket(user, bucket);
}
