import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs, SyncInfo } from "@quorumfs/client";
import { type Cluster, mebibyte, sample, startCluster } from "@quorumfs/test-support";

// 10,000 files take too long for a test; docs/design/RELIABILITY.md has those figures.
const files = Number(process.env["QUORUMFS_TEST_SYNC_FILES"] ?? 100);
const atOnce = 64;
const patienceMs = 120_000;

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 }, dataNode: { compareEveryMs: 1000 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

const name = (index: number) => `files/dir-${index % 100}/file-${index}`;

async function each(first: number, end: number, action: (index: number) => Promise<unknown>): Promise<void> {
  let next = first;
  const work = async () => {
    while (next < end) await action(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, work));
}

async function syncOf(id: number): Promise<SyncInfo | undefined> {
  return (await client.nodes()).find((node) => node.id === id)?.load?.sync;
}

/** Counts files that are under-replicated or have a stale replica. */
async function incomplete(): Promise<{ readonly files: number; readonly incomplete: number }> {
  const counts = { files: 0, incomplete: 0 };
  for await (const { holders, behind } of client.state({ bucket: "files" })) {
    counts.files += 1;
    if (holders.length < 3 || behind.length > 0) counts.incomplete += 1;
  }
  return counts;
}

describe("a DataNode that was down", () => {
  test("catches up on its own after many files, small and large, were changed, created and deleted", async () => {
    const quarter = files / 4;
    await each(0, 3 * quarter, (index) => client.put(name(index), `first ${index}`));
    await client.put("files/large", sample(mebibyte, 1));
    await cluster.kill(3);
    await each(0, 2 * quarter, (index) => client.put(name(index), `second ${index}`));
    await each(2 * quarter, 3 * quarter, (index) => client.delete(name(index)));
    await each(3 * quarter, files, (index) => client.put(name(index), `new ${index}`));
    await client.put("files/large", sample(5 * mebibyte, 2));
    await client.put("files/large-new", sample(mebibyte, 3));

    await cluster.restart(3);
    await cluster.waitUntil(
      "node 3 reports that it is in sync",
      async () => (await syncOf(3))?.state === "in_sync" && (await syncOf(3))?.inSyncAt !== undefined,
      patienceMs,
    );
    expect(await incomplete()).toEqual({ files: 3 * quarter + 2, incomplete: 0 });
    expect(await syncOf(3)).toMatchObject({ state: "in_sync", behindRecords: 0, behindBytes: 0, behindChunks: 0 });

    // With the other nodes down, only this node's own data can answer.
    await cluster.kill(1);
    await cluster.kill(2);
    const read = async (path: string) =>
      new TextDecoder().decode((await client.get(path, { consistency: "relaxed", timeoutMs: 20_000 })).content);
    expect(await read(name(0))).toBe("second 0");
    expect(await read(name(3 * quarter))).toBe(`new ${3 * quarter}`);
    await expect(read(name(2 * quarter))).rejects.toMatchObject({ code: "not_found" });
  });
});
