/**
 * A store of release 0.2.0: versions, locks, bucket settings, shards, a changed N, a recovery, a backup and a
 * replication. `make-later-store.ts` says what is in it.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { buildOnce } from "@quorumfs/test-support";
import { ChangeLogTrimmer } from "@quorumfs/test-support/datanode-internals";
import { compatDirectory, patienceMs } from "./clone.js";
import { contentsOf, laterNodes, makeLaterStore, replicate, resultOf, untilOnlyShards } from "./make-later-store.js";
import { readExpected, unpackStore } from "./old-store.js";
import { recording } from "./recorded.js";
import { ServerCluster } from "./server-cluster.js";

jest.setTimeout(patienceMs);

const folder = "0.2.0";
if (recording === folder && !existsSync(join(compatDirectory, folder, "store.tar.gz"))) {
  buildOnce();
  await makeLaterStore(folder);
}

const old = readExpected(folder);
const directory = unpackStore(folder);
let cluster: ServerCluster;

beforeAll(async () => {
  buildOnce();
  // The store's feed keeps its changes for a week, which has long passed. Its replication needs them.
  jest.spyOn(ChangeLogTrimmer.prototype, "trim").mockResolvedValue();
  cluster = await ServerCluster.start({ directory, nodes: laterNodes });
});

afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true });
});

test("it has the same quorums, settings, versions, locks and report of losses", async () => {
  expect(await contentsOf(cluster.client)).toMatchObject(old);
});

test("its coded file is read from the stored shards", async () => {
  await untilOnlyShards(cluster.client);
  const { content } = await cluster.client.get("coded/large");
  expect(Buffer.alloc(300_001, "in shards ").equals(content)).toBe(true);
});

test("locks still protect their versions", async () => {
  for (const name of ["locked/retained", "locked/held"]) {
    const { versionId } = old.versions.find((version) => version.name === name);
    await expect(cluster.client.delete(name, { versionId })).rejects.toMatchObject({ details: { locked: true } });
  }
});

test("a new version is above those that the recovery may have lost, and keeps the older ones", async () => {
  const { file } = await cluster.client.put("history/notes", "fourth");
  expect(file.version).toBeGreaterThan(10 ** 12);
  const { versions } = await contentsOf(cluster.client);
  expect(versions).toHaveLength(old.versions.length + 1);
});

test("its replication continues from the state file", async () => {
  await cluster.client.put("files/from/a", "changed");
  await cluster.client.delete("files/from/b");
  expect(await resultOf(cluster, directory, replicate)).toMatchObject({ state: "in sync", copied: 1, deleted: 1 });
});

test("its backup is restored, continued and pruned", async () => {
  // The ids from after its recovery are too large to be kept, and a copy gets no rules.
  const losses = "--allow-loss version-ids,lifecycle,settings";
  const restoredNotes = async (bucket: string) => {
    await resultOf(cluster, directory, `backup restore ./backup history --to ${bucket} ${losses}`);
    return Buffer.from((await cluster.client.get(`${bucket}/notes`)).content).toString();
  };
  expect(await restoredNotes("before")).toBe("third");
  expect((await resultOf(cluster, directory, "backup create ./backup history")).live).toEqual([]);
  await resultOf(cluster, directory, "backup prune ./backup --keep-last 1");
  expect(await restoredNotes("after")).toBe("fourth");
});
