import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { commandScript, crc32c } from "@quorumfs/platform";
import {
  clone,
  type Cluster,
  mebibyte,
  moved,
  Program,
  sample,
  seededRandom,
  startCluster,
} from "@quorumfs/test-support";
import { destroyRecord } from "@quorumfs/test-support/disks";
import { describeWith } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import { checkConfig } from "../../src/config.js";
import { Postgres } from "./postgres.js";

const patienceMs = 120_000;
const outageMs = 1000 * Number(process.env["QUORUMFS_TEST_OUTAGE_SECONDS"] ?? 0);
const video = sample(5 * mebibyte, 1);
const total = video.length + 10;

let cluster: Cluster;
let client: QuorumFs;
let postgres: Postgres;

function catalog(...flags: readonly string[]): Program {
  const common = ["-e", cluster.endpoints[0] ?? "", "--log-dir", cluster.dataDir];
  return new Program(commandScript("quorumfs-catalog"), [...common, ...flags], { QUORUMFS_POSTGRES: postgres.url });
}

async function once(...flags: readonly string[]): Promise<{ readonly code: number | null; readonly stderr: string }> {
  const program = catalog("--once", ...flags);
  return { code: (await program.ended).code, stderr: program.stderr };
}

const ending = (code: number, text = "") => ({ code, stderr: expect.stringContaining(text) });

async function expectRows(select: string, expected: readonly unknown[]): Promise<void> {
  // Pause between polls, because each query starts a process in the server.
  const hasExpectedRows = async () =>
    JSON.stringify(await postgres.rows(select)) === JSON.stringify(expected) || sleep(200, false);
  // Ignore a timeout, because the assertion below shows the difference.
  await cluster.waitUntil(select, hasExpectedRows, patienceMs).catch(() => undefined);
  expect(await postgres.rows(select)).toEqual(expected);
}

async function expectEqualToCluster(): Promise<void> {
  const files = [];
  for await (const entry of client.list("files")) if (entry.kind === "file") files.push(entry);
  await expectRows(
    "SELECT path, version, size, etag, extract(epoch FROM modified_at) * 1000 FROM file ORDER BY path",
    files.map(({ path, version, size, etag, modifiedAt }) => [path, version, size, etag, modifiedAt.getTime()]),
  );
  await expectRows("SELECT files, bytes FROM bucket", [[files.length, files.reduce((sum, { size }) => sum + size, 0)]]);
}

describeWith("initdb")("quorumfs-catalog", () => {
  beforeAll(async () => {
    [cluster, postgres] = await Promise.all([
      startCluster({ superNode: { partitions: isSoak ? 64 : 8 }, dataNode: { tombstoneGraceMs: 500 } }),
      Postgres.create(),
    ]);
    client = await cluster.client();
    await client.put("files/video/intro.mp4", video, { attributes: { team: "video" } });
    for (const path of ["docs/a", "docs/b"]) await client.put(`files/${path}`, "hello");
    expect(await once()).toEqual(ending(0));
  });

  afterAll(() => Promise.all([cluster.close(), postgres.close()]));

  test("the ten queries of the manual give the right answers", async () => {
    const queries = [...readFileSync(`${clone}docs/guides/CATALOG.md`, "utf8").matchAll(/^```sql\n(.*?);\n```/gms)];
    expect(await Promise.all(queries.map(([, sql = ""]) => postgres.rows(sql)))).toEqual([
      [["files", 3, total, "15 MB"]],
      [
        ["files", "video/intro.mp4", video.length],
        ["files", "docs/a", 5],
        ["files", "docs/b", 5],
      ],
      [
        ["video", 1, video.length],
        ["docs", 2, 10],
      ],
      [[["files/docs/a", "files/docs/b"], 5]],
      [[0, 3, total]],
      [["files", "video/intro.mp4"]],
      [
        [0, 4 * mebibyte, [1, 2, 3]],
        [4 * mebibyte, mebibyte, [1, 2, 3]],
      ],
      [1, 2, 3].map((node) => [node, expect.any(String), total]),
      [["files", total, total]],
      [["files", expect.stringMatching(/^00:0/), false, null]],
    ]);
  });

  test("every panel of the dashboard finds rows", async () => {
    const { panels } = JSON.parse(readFileSync(`${clone}deploy/grafana/catalog.json`, "utf8")) as {
      panels: { targets: [{ rawSql: string }] }[];
    };
    for (const { targets } of panels) {
      const rows = await postgres.rows(targets[0].rawSql.replace("$__timeFilter(hour)", "hour <= now()"));
      expect(rows[0]?.[0]).toEqual(expect.anything());
    }
  });

  test("steps over lost files, and keeps their rows until the loss is accepted", async () => {
    await using single = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
    const fs = await single.client();
    for (let name = 10; name < 22; name += 1) await fs.put(`files/${name}`, "x".repeat(300));
    const flags = ["-e", single.endpoints[0] ?? "", "--log-dir", single.dataDir, "--schema", "damaged"];
    await using running = new Program(commandScript("quorumfs-catalog"), flags, { QUORUMFS_POSTGRES: postgres.url });
    await running.said("catalog.scanned");
    await destroyRecord(single, "files/13");
    await postgres.execute("DELETE FROM damaged.file WHERE path = '21'");
    await postgres.execute("UPDATE damaged.progress SET scanned_at = NULL, scan_after = ''");
    const state = `SELECT error LIKE '%may be missing%', array(SELECT path FROM damaged.file WHERE path IN ('13', '21') ORDER BY path)
                   FROM damaged.progress`;
    await expectRows(state, [[true, ["13", "21"]]]);
    await single.waitUntil("the status shows the loss", async () => !!(await fs.nodes())[0]?.load?.damage.lost);
    await fs.recovery.finish();
    await expectRows(state, [[null, ["21"]]]);
  });

  test("tracks odd names, attributes, appends, and the creation and deletion of buckets", async () => {
    await using running = catalog();
    await running.said("ready");
    for (const path of ["NULL", "a\\\"b',{}\n\t", "\uFEFF", "😀", "/..//", "x".repeat(1024)])
      await client.put(`files/${path}`, "");
    await client.setAttributes("files/docs/a", { note: "a\0b" });
    await client.put("files/video/intro.mp4", video.subarray(0, mebibyte));
    await expectEqualToCluster();
    await expectRows("SELECT attributes FROM file WHERE path = 'docs/a'", [[{ note: "a\uFFFDb" }]]);
    await expectRows("SELECT crc32c FROM chunk", [[crc32c(video.subarray(0, mebibyte))]]);
    await client.append("files/video/intro.mp4", "more");
    await expectRows("SELECT sum(size) FROM chunk", [[mebibyte + 4]]);

    await client.buckets.create("brief");
    await client.put("brief/a", "abc");
    await expectRows("SELECT max(bytes) FROM usage_hour WHERE bucket = 'brief'", [[3]]);
    await client.delete("brief/a");
    await cluster.waitUntil(
      "the bucket is deleted",
      () =>
        client.buckets.delete("brief").then(
          () => true,
          () => false,
        ),
      patienceMs,
    );
    await expectEqualToCluster();
    running.signal("SIGTERM");
    expect(await running.ended).toMatchObject({ code: 0 });
  });

  test(
    "matches the cluster without a rescan after each component crashes and the layout changes under load",
    async () => {
      const scanned = await postgres.rows("SELECT scanned_at FROM progress");
      await using first = catalog();
      await first.said("ready");
      await using standby = catalog();
      await standby.said("standing-by");

      const random = seededRandom(1);
      const sizes = new Map<string, number>();
      let [writes, isDone] = [0, false];
      const load = (async () => {
        for (; !isDone; writes += 1) {
          // The range of names keeps advancing, so that a later write cannot mask a missed one.
          const path = `load/${String(Math.floor(writes / 2 + random.fraction() * 5)).padStart(6, "0")}`;
          const isDelete = random.fraction() < 0.4 && sizes.delete(path);
          if (!isDelete) sizes.set(path, writes % 100);
          const write = () =>
            isDelete ? client.delete(`files/${path}`) : client.put(`files/${path}`, "x".repeat(writes % 100));
          await cluster.waitUntil(
            "a write succeeds",
            () =>
              write().then(
                () => true,
                ({ code }: { code: string }) => code === "not_found",
              ),
            patienceMs,
          );
          await sleep(isSoak && outageMs === 0 ? 20 : 200);
        }
      })();
      const someWrites = (target = writes + (isSoak ? 15 : 6)) =>
        cluster.waitUntil("more writes have completed", () => writes > target, patienceMs);
      try {
        await cluster.kill(2);
        await someWrites();
        first.signal("SIGKILL");
        await cluster.restart(2);
        await standby.said("ready");
        await cluster.addNode();
        await client.layout.apply();
        await cluster.kill("supernode");
        await someWrites();
        await cluster.restart("supernode");
        await moved(client);
        await postgres.crash();
        await someWrites();
        await client.layout.remove(1);
        await moved(client);
        await sleep(outageMs);
        await postgres.start();
        await someWrites();
      } finally {
        isDone = true;
        await load;
      }
      await expectRows(
        "SELECT path, size FROM file WHERE path LIKE 'load/%' ORDER BY path",
        [...sizes].sort(([a], [b]) => a.localeCompare(b)),
      );
      await expectEqualToCluster();
      await expectRows("SELECT DISTINCT node_id FROM partition_node ORDER BY 1", [[2], [3], [4]]);
      await expectRows("SELECT scanned_at FROM progress", scanned);
    },
    400_000 + outageMs,
  );

  test("scans again when its cursor has expired, or when a scan is due", async () => {
    await client.buckets.setFeed("files", 0);
    await client.delete("files/docs/b");
    await client.put("files/unlogged", "x");
    await client.buckets.setFeed("files", 3_600_000);
    await using running = catalog();
    await running.said(/cursor-expired[^]*catalog\.scanned/);
    await expectEqualToCluster();
    // After a restore of the cluster, a row can have the number of the current version, but other content.
    await postgres.execute("UPDATE file SET etag = 'other', size = 9 WHERE path = 'unlogged'");
    await postgres.execute(
      "UPDATE file SET path = 'wrong' WHERE path = 'docs/a'; UPDATE progress SET scanned_at = '2000-01-01'",
    );
    await expectEqualToCluster();
  });

  test("refuses an unusable setup and says why", async () => {
    await postgres.execute("CREATE SCHEMA other; CREATE TABLE other.catalog AS SELECT 'x' AS cluster_id");
    expect(await once("--schema", "other")).toEqual(ending(4, "another cluster"));
    expect(() => checkConfig({ schema: "a;b", buckets: [], rescanEveryMs: 1000 })).toThrow("--schema");
    expect(await once("--postgres", postgres.url.replace("test@", "stranger@"))).toEqual(ending(8, "stranger"));
    expect(await once("--bucket", "mistyped")).toEqual(ending(3, "mistyped"));
    await expectEqualToCluster();
  });
});
