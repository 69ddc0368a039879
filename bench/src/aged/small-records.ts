/** Writes small objects into the store of a stopped server, with the DataNode's own code but without requests or votes. */
import { hash } from "node:crypto";
import { nodeId, type TableWrite, type Value } from "@quorumfs/core";
import { encodeRecord, recordKey } from "@quorumfs/datanode";
import { attributesOf, contentOf, keyOf } from "./objects.js";
import { withStore } from "./stopped-store.js";

const writesPerCommit = 256;
const progressEvery = 100_000;
const version = { counter: 1, node: nodeId(1), incarnation: 1 };

/** The objects go into the bucket that has object 0. The next start counts them. */
export function writeSmallRecords(volume: string, objects: readonly number[]): Promise<void> {
  return withStore(volume, async (disk, bucket) => {
    const [records, contents, digests] = [disk.table("records"), disk.table("contents"), disk.table("digests")];
    const outdated = [...digests.range({ start: Buffer.of(0) })];
    let writes: TableWrite[] = outdated.map(({ key }) => ({ table: digests, key, value: undefined }));
    for (const [done, object] of objects.entries()) {
      if (done % progressEvery === 0) process.stdout.write(`  ${done} objects at ${process.uptime().toFixed(0)} s\n`);
      const key = recordKey(bucket, keyOf(object));
      const { record, tableContent } = encodeRecord(key, {
        promised: version,
        accepted: version,
        value: valueOf(object),
      });
      writes.push({ table: records, key: key.bytes, value: record.bytes });
      if (tableContent) writes.push({ table: contents, key: key.bytes, value: tableContent });
      if (writes.length < writesPerCommit) continue;
      await disk.commit(writes);
      writes = [];
    }
    await disk.commit(writes);
  });
}

function valueOf(object: number): Value {
  const bytes = contentOf(object);
  const etag = hash("sha256", bytes, "buffer");
  return {
    kind: "live",
    version,
    size: bytes.length,
    etag,
    modifiedAtMs: Date.now(),
    content: { kind: "inline", bytes },
    attributes: new Map(Object.entries(attributesOf(bytes, etag))),
    ring: [{ requestId: etag.subarray(0, 16), counter: version.counter }],
  };
}
