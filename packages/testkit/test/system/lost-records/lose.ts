import { Buffer } from "node:buffer";
import { twinBucketId } from "@quorumfs/core";
import { LostRanges, recordKey } from "@quorumfs/test-support/datanode-internals";

/**
 * Makes a node lose the records of the bucket `box` from one path to before another.
 *
 * @param options.inTwin loses older versions and preserved files instead
 * @param options.keepsNames leaves unreadable rows instead of a lost range
 */
export async function lose(disaster, [from, to], { node = 1, inTwin = false, keepsNames = false } = {}): Promise<void> {
  const { id } = await disaster.fs.buckets.info("box");
  const bucket = inTwin ? twinBucketId(id) : id;
  const range = { start: recordKey(bucket, from).bytes, end: recordKey(bucket, to).bytes };
  await disaster.world.sleep(2000);
  await disaster.node(node).stop();
  const { volume } = disaster.node(node);
  const set = (table, key, value) => volume.rows(table).set(Buffer.from(key).toString("latin1"), value);
  const keys = Array.from(volume.rows("records").range(range), ({ key }) => key);
  for (const key of keys) set("records", key, keepsNames ? Buffer.alloc(0) : undefined);
  const disk = { table: (name) => ({ name, range: (part) => volume.rows(name).range(part) }) };
  for (const { table, key, value } of keepsNames ? [] : new LostRanges(disk).add([range], [bucket]))
    set(table.name, key, value);
  await disaster.restart(node);
}

export async function acceptLoss({ fs, world }): Promise<void> {
  // The SuperNode hears of a loss with a heartbeat.
  await world.sleep(3000);
  await fs.recovery.finish();
}
