/** Damage to the key of a file's only record, which leaves the keys in order (PROTOCOL.md, "Lost records"). */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { assignmentAt, bucketId, filePartition, firstLayout } from "@quorumfs/core";
import { moved, startCluster } from "@quorumfs/test-support";
import { inMemory, pathTo } from "@quorumfs/test-support/disks";
import { bucketOfKey, pathOfKey, recordKey } from "../../src/store/records/record-key.js";
import { all, codeOf } from "../support/bad-sectors.js";

const settings = { nodes: 2, replicas: 1, superNode: { partitions: 16 } };
const layout = firstLayout(
  [1, 2].map((id) => ({ id, zone: "", weight: 1 })),
  1,
  16,
);
const holderOf = (key: Buffer) =>
  assignmentAt(layout, filePartition(layout, bucketOfKey(key), pathOfKey(key))).nodes[0];
const nodeHeaderBytes = 8;
const large = "large ".repeat(50_000);

/** Writes one file, and changes its key on the disk. */
async function damageKey(cluster, garble, content = "the only copy") {
  const client = await cluster.client();
  await client.put("files/plan-of-the-year", content);
  const key = recordKey(bucketId((await client.buckets.info("files")).id), "plan-of-the-year").bytes;
  const garbled = Buffer.from(key);
  garble(garbled);
  const holder = holderOf(key);
  await cluster.stop(holder);
  const path = join(cluster.nodes[holder - 1].dataDir, "records/data.mdb");
  const bytes = readFileSync(path);
  garbled.copy(bytes, pathTo(inMemory(bytes), "records", key).at(-1).node + nodeHeaderBytes);
  writeFileSync(path, bytes);
  await cluster.restart(holder);
  const hasRowsOnDisk = () => pathTo(inMemory(readFileSync(path)), "records", Buffer.alloc(1)).length > 0;
  return { client, holder, hasRowsOnDisk };
}

const garbleBucket = (key: Buffer) => key.fill(0x5a, 2, 3);

/** Applies one of the masks to one letter, so that the name belongs on the other node or not. */
const flip = (masks: number[], wantsOtherNode: boolean) => (key: Buffer) => {
  const holder = holderOf(key);
  for (let at = 4; at < key.length; at += 1) {
    for (const mask of masks) {
      key[at] ^= mask;
      if ((holderOf(key) !== holder) === wantsOtherNode) return;
      key[at] ^= mask;
    }
  }
  throw new Error("no mask gives such a name");
};

test.each([
  ["an unknown bucket", garbleBucket],
  ["a path that is not UTF-8", flip([0x83], false)],
  ["a file of another node", flip([3, 5, 6], true)],
])(
  "a record whose key now names %s is reported, and holds up a drain until the loss is accepted",
  async (_, garble) => {
    await using cluster = await startCluster(settings);
    const { client, holder } = await damageKey(cluster, garble);
    const load = async (id: number) => (await client.nodes())[id - 1]?.load;
    await client.layout.drain(holder);
    await cluster.waitUntil("the drain is held up", async () =>
      /has lost records/.test((await load(3 - holder))?.sync?.obstacle ?? ""),
    );
    await cluster.waitUntil("the status shows the loss", async () => (await load(holder))?.damage.lost === 1);
    expect(await all(client.recovery.report())).toMatchObject([{ kind: "missing" }]);

    await client.recovery.finish();
    expect(await all(client.recovery.report())).toEqual([]);
    await moved(client);
    expect(await codeOf(client.get("files/plan-of-the-year"))).toBe("not_found");
    expect((await client.put("files/plan-of-the-year", "again")).file.version).toBeGreaterThan(1);
  },
  120_000,
);

test.each([
  ["a flipped bit has given it a name of another node", flip([1, 2, 4], true), "small"],
  ["a flipped bit has made its bucket 0", (key: Buffer) => key.fill(0, 0, 4), "small"],
  ["its bucket is garbled, if it is large", garbleBucket, large],
  ["its path is garbled, if it is large", (key: Buffer) => key.fill("a", 4), large],
])(
  "a file survives a drain although %s",
  async (_, garble, content) => {
    await using cluster = await startCluster(settings);
    const { client, holder } = await damageKey(cluster, garble, content);
    await client.layout.drain(holder);
    await moved(client);
    await cluster.stop(holder);
    expect(Buffer.from((await client.get("files/plan-of-the-year")).content).toString()).toBe(content);
  },
  120_000,
);

test("the file of a stray record can be read by its name until the loss is accepted", async () => {
  await using cluster = await startCluster(settings);
  const { client, hasRowsOnDisk } = await damageKey(cluster, garbleBucket);
  expect(await all(client.recovery.report())).toMatchObject([{ name: expect.stringMatching(/^#\d+\/plan-of/) }]);
  expect(await codeOf(client.get("files/plan-of-the-year"))).toBe("ok");
  await cluster.waitUntil("the status shows the loss", async () =>
    (await client.nodes()).some(({ load }) => load?.damage.lost),
  );
  await client.recovery.finish();
  await cluster.waitUntil("the removal has reached the tables", () => !hasRowsOnDisk());
  // Lookups find the row until that checkpoint has ended, which the next one proves.
  for (const name of "abcdefgh") await client.put(`files/${name}`, "x");
  await cluster.waitUntil("the next checkpoint has begun", hasRowsOnDisk);
  expect(await codeOf(client.get("files/plan-of-the-year"))).toBe("not_found");
});
