import { afterEach, beforeEach, expect, jest, test } from "@jest/globals";
import { bucketId, twinBucketId } from "@quorumfs/core";
import { Bucket } from "@quorumfs/proto";
import { encodePromise } from "../../../src/store/records/promise-row.js";
import { recordKey } from "../../../src/store/records/record-key.js";
import { askNode } from "../../support/node-records.js";
import { SmallCluster } from "../../support/small-cluster.js";
import { ballot, files, prepare } from "../../vote/replica/fixture.js";

const other = bucketId(files + 1);
const tombstones = { buckets: [{ first: files, last: files }], certificates: [] };

let cluster: SmallCluster;
let kept: Bucket;

beforeEach(async () => {
  cluster = await SmallCluster.start();
  const [bucket] = cluster.superNode.cluster.buckets;
  kept = Bucket.fromPartial({ ...bucket, id: other, name: "other" });
  cluster.superNode.publish({ buckets: [bucket, kept] });
  await cluster.clock.advance(1000);
  await cluster.files(0).put("kept", "x".repeat(5000), { bucket: "other" });
  await cluster.files(0).put("missed its delete", "x".repeat(5000));
  await askNode(cluster, 0, { path: "only promised", request: prepare(5) });
});

afterEach(() => cluster.close());

/** The number of rows of a bucket on a node. */
function rowsOf(bucket: number, index = 0): number {
  return ["records", "contents", "promises"]
    .flatMap((table) => [...cluster.disks[index].table(table).range({ start: Buffer.of(0) })])
    .filter(({ key }) => Buffer.from(key).readUInt32BE() === bucket).length;
}

/** Removes bucket `files` from the view, as releases do that write no tombstones. */
async function removeBucket(): Promise<void> {
  const buckets = cluster.superNode.cluster.buckets.map((bucket) => ({ ...bucket, deleting: bucket.id === files }));
  cluster.superNode.publish({ buckets });
  await cluster.clock.advance(1000);
  cluster.superNode.publish({ buckets: [kept] });
  await cluster.clock.advance(1000);
}

test("the rows of a bucket go once the view has its tombstone, and not for its absence", async () => {
  const paths = Array.from({ length: 300 }, (_, index) => `file-${index}`);
  await Promise.all(paths.map((path, index) => cluster.files(index % 3).put(path, "x")));
  await Promise.all(paths.map((path, index) => cluster.files(index % 3).delete(path)));
  const [rows, otherRows] = [rowsOf(files), rowsOf(other)];
  await removeBucket();
  expect(rowsOf(files)).toBe(rows);

  cluster.superNode.publish({ tombstones });
  await cluster.clock.advance(1000);
  expect([0, 1, 2].map((index) => rowsOf(files, index))).toEqual([0, 0, 0]);
  expect(rowsOf(other)).toBe(otherRows);
  expect(cluster.fatal).toEqual([]);
});

test("on a full volume, the rows wait until there is room", async () => {
  const rows = rowsOf(files);
  await removeBucket();
  const space = jest.spyOn(cluster.disks[0], "space").mockReturnValue({ freeBytes: 0, totalBytes: 2 ** 40 });
  cluster.superNode.publish({ tombstones });
  await cluster.clock.advance(1000);
  expect(rowsOf(files)).toBe(rows);
  space.mockRestore();
  await cluster.clock.advance(10_000);
  expect(rowsOf(files)).toBe(0);
});

test("a start removes what an earlier run has left, also of older versions, but no row with a damaged key", async () => {
  const [disk, twin] = [cluster.disks[0], twinBucketId(files)];
  cluster.superNode.publish({ buckets: [kept], tombstones });
  await cluster.clock.advance(1000);
  await cluster.nodes[0].close();
  const promiseKey = recordKey(twin, "old version");
  const records = disk.table("records");
  await disk.commit([
    { table: disk.table("promises"), key: promiseKey.bytes, value: encodePromise(promiseKey, ballot(5)) },
    { table: records, key: recordKey(files, "kept").bytes, value: records.get(recordKey(other, "kept").bytes) },
  ]);
  await cluster.startNode(0, disk);
  await cluster.clock.advance(1000);
  expect([rowsOf(twin), rowsOf(files)]).toEqual([0, 1]);
});
