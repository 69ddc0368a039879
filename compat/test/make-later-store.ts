/** Writes `store.tar.gz` and `expected.json` for `later-store.test.ts`: see compat/README.md. */
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { QuorumFs } from "@quorumfs/client";
import { quorumfs } from "./command-line.js";
import { packStore, told } from "./old-store.js";
import { writeRecorded } from "./recorded.js";
import { ServerCluster } from "./server-cluster.js";
import { allOf } from "./store-checks.js";
import { until, untilInSync } from "./until.js";

/** Nodes 2 and 3 were lost. N fell to 1, and was raised to 2. */
export const laterNodes = [1, 4, 5];

export const replicate = "replicate files/from files/to --once --state-file replication.json";

/** Runs a command that must succeed. @returns its last line of JSON */
export async function resultOf({ endpoint }: ServerCluster, directory: string, line: string): Promise<unknown> {
  const { stdout } = await quorumfs(`${line} -e ${endpoint} -o jsonl`, { directory });
  return JSON.parse(stdout.trim().split("\n").at(-1));
}

export async function makeLaterStore(folder: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-store-"));
  const cluster = await ServerCluster.start({ directory, nodes: [1, 2, 3] });
  const { client } = cluster;
  const moved = () => until("the layout change is done", async () => !(await client.layout.show()).change);
  try {
    await fill(client);
    await until("every file has all its copies", async () => {
      return (await client.state({ totalsOnly: true }).totals()).underReplicated === 0;
    });
    for (const id of [2, 3]) await cluster.stopNode(id);
    await client.recovery.start(await client.recovery.plan([2, 3]));
    await moved();
    for (const id of [4, 5]) await cluster.startNode(id);
    await client.layout.apply([], { replicas: 2 });
    await moved();
    await client.put("history/after-recovery", "above the counter base");
    await client.buckets.create("coded", { store: { scheme: "2+1", afterMs: 0 } });
    await client.put("coded/large", Buffer.alloc(300_001, "in shards "));
    await untilOnlyShards(client);
    await resultOf(cluster, directory, "backup create ./backup history");
    await client.put("history/after-backup", "only in the second snapshot");
    await resultOf(cluster, directory, "backup create ./backup history");
    for (const path of ["a", "b"]) await client.put(`files/from/${path}`, path);
    await resultOf(cluster, directory, replicate);
    await untilInSync(client);
    writeRecorded(folder, "expected.json", await contentsOf(client));
  } finally {
    await cluster.close();
  }
  for (const id of [2, 3]) rmSync(join(directory, `datanode-${id}`), { recursive: true });
  packStore(directory, folder);
}

/** Resolves when the nodes have the three shards of `coded/large`, and none of its copies. */
export function untilOnlyShards(client: QuorumFs): Promise<void> {
  return until("the coded file is stored as shards only", async () => {
    const { coding } = await client.status();
    return coding?.shards === 3 && coding.waitingBytes + coding.convertingBytes + coding.leavingBytes === 0;
  });
}

export async function contentsOf(client: QuorumFs) {
  const { replicas, buckets } = await client.status();
  const settings = {};
  const versions = [];
  for (const { name: bucket } of buckets) {
    settings[bucket] = await client.buckets.settings(bucket);
    for await (const version of client.versions(bucket)) {
      const { name, versionId, isDeleteMarker } = version;
      const read = isDeleteMarker ? undefined : await client.get(name, { versionId });
      const sha256 = read && createHash("sha256").update(read.content).digest("hex");
      versions.push({ ...version, ...read?.file, sha256 });
    }
  }
  const losses = await allOf(client.recovery.report());
  return told({ replicas, buckets, settings, versions, atRisk: await client.recovery.status(), losses });
}

async function fill(client: QuorumFs): Promise<void> {
  await client.buckets.create("history", { readQuorum: 1, writeQuorum: 3, quotaBytes: 2 ** 30 });
  await client.put("history/notes", "the null version, from before versioning");
  // The rules match no file, so the store stays the same on any day.
  const lifecycle = [{ id: "scratch", prefix: "scratch/", expireDays: 7, expireOlderDays: 30, keepOlder: 2 }];
  await client.buckets.setSettings("history", { versioning: "enabled", lifecycle });
  const { file } = await client.put("history/notes", "purged");
  await client.put("history/notes", "third", { attributes: { author: "editor" } });
  await client.delete("history/notes", { versionId: file.versionId });
  await client.put("history/large", Buffer.alloc(128 * 1024 + 1, "large "));
  await client.append("history/large", "and more");
  await client.put("history/deleted", "behind a marker");
  await client.delete("history/deleted");

  await client.buckets.create("locked", { versioning: "enabled", objectLock: {} });
  await client.put("locked/retained", "kept for two centuries");
  await client.lock("locked/retained", { retention: { mode: "compliance", until: new Date("2226-01-01") } });
  await client.put("locked/held", "under a legal hold");
  await client.lock("locked/held", { legalHold: true });
}
