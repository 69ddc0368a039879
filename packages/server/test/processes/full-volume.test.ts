/** A server on a small volume that another program fills to the last byte. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, jest } from "@jest/globals";
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { connect, logIn } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom, volumeSpace } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { binary, buildOnce, buildTimeoutMs, Program, waitUpTo } from "@quorumfs/test-support";
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";

jest.setTimeout(600_000);

const mebibyte = 2 ** 20;
const volume = smallVolume({ bytes: 256 * mebibyte });
const pathOf = (...names: readonly string[]) => join(volume?.path ?? "", ...names);

const credentials = { accessKeyId: "app", secretAccessKey: "change-this-secret" };
const content = randomBytes(20 * mebibyte);
const largeKeys = ["1", "2", "3", "4"];
let port: number;
let server: Program | undefined;
let s3: S3Client;

beforeAll(async () => {
  buildOnce();
  port = await freePorts({ host: "127.0.0.1", count: 182, random: systemRandom() });
  const endpoint = `http://127.0.0.1:${port + 181}`;
  s3 = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials, maxAttempts: 1 });
}, buildTimeoutMs);

afterAll(async () => {
  s3.destroy();
  await server?.[Symbol.asyncDispose]();
  volume?.remove();
});

async function start(): Promise<Program> {
  const args = [`--port=${port}`, `--s3-port=${port + 181}`, `--data-dir=${pathOf("data")}`];
  server = new Program(binary("server"), [...args, "--buckets=plain,audited"], {
    QUORUMFS_ACCESS_KEY: credentials.accessKeyId,
    QUORUMFS_SECRET_KEY: credentials.secretAccessKey,
  });
  await server.said(/^ready /m);
  return server;
}

async function admin() {
  const logInOnce = () => logIn(`127.0.0.1:${port}`, ClusterSecret.read(pathOf("data/secret")).key);
  // A SuperNode that has met the full volume is restarted.
  await until("the SuperNode answers", succeeds(logInOnce));
  const login = await logInOnce();
  return connect({ endpoints: login.endpoints, login });
}

function fillVolume(): void {
  expect(() => {
    for (;;) appendFileSync(pathOf("other"), content);
  }).toThrow("ENOSPC");
}

function leaveFree(bytes: number): void {
  appendFileSync(pathOf("other"), content.subarray(0, Math.max(0, volumeSpace(pathOf()).freeBytes - bytes)));
}

const until = waitUpTo(240_000);
const succeeds = (request: () => Promise<unknown>) => () =>
  request().then(
    () => true,
    () => false,
  );
const put = (Key: string, Body: Buffer | string, Bucket = "plain") =>
  s3.send(new PutObjectCommand({ Bucket, Key, Body }));
const remove = (Key: string, Bucket = "plain") => s3.send(new DeleteObjectCommand({ Bucket, Key }));
const get = async (Key: string, Bucket = "plain") =>
  Buffer.from((await (await s3.send(new GetObjectCommand({ Bucket, Key }))).Body?.transformToByteArray()) ?? []);
const hasBallast = () => statSync(pathOf("data/ballast"), { throwIfNoEntry: false })?.size === 16 * mebibyte;

const small = content.subarray(0, 120_000);

/** Takes every byte that becomes free, like a runaway log. */
function keepFull(): Disposable {
  fillVolume();
  const timer = setInterval(fillVolume, 100);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

testOnVolume("a store with holes serves reads and deletes on a volume that stays full", async () => {
  const running = await start();
  await using cluster = await admin();
  const keys = Array.from({ length: 160 }, (_, index) => `plain/small/${index}`);
  await Promise.all(keys.map((key) => cluster.put(key, small, { timeoutMs: 240_000 })));
  await until("there is a ballast", hasBallast);
  await Promise.all(keys.splice(0, 60).map((key) => cluster.delete(key, { timeoutMs: 240_000 })));
  // With more room, the free pages would stay; with less, the store would be copied.
  while (volumeSpace(pathOf()).freeBytes > 36 * mebibyte) leaveFree(36 * mebibyte);
  await running.said("store.space-returned");
  await until("the store has a ballast", () => existsSync(pathOf("data/datanode/records/ballast")));
  {
    using _ = keepFull();
    await until("a checkpoint waits", async () => {
      await cluster.delete(keys.shift());
      await sleep(2000);
      return running.stderr.includes("store.waiting-for-room");
    });
    await cluster.delete(keys.shift());
    expect(small.equals(await get("small/159"))).toBe(true);
  }
  expect(running.stderr).not.toContain("process=datanode");
  rmSync(pathOf("other"));
  await Promise.all(keys.map((key) => cluster.delete(key, { timeoutMs: 240_000 })));
});

testOnVolume("a server starts on a volume without a free byte, serves reads and deletes, and recovers", async () => {
  for (const key of largeKeys) await put(key, content);
  await put("note", "Bring milk.");
  await until("there is a ballast", hasBallast);
  // Killed, so that the next start has a journal to replay.
  fillVolume();
  server?.signal("SIGKILL");
  await server?.ended;
  fillVolume();
  expect(volumeSpace(pathOf()).freeBytes).toBe(0);

  await start();
  expect(String(await get("note"))).toBe("Bring milk.");
  expect(content.equals(await get("1"))).toBe(true);
  expect(existsSync(pathOf("data/ballast"))).toBe(false);
  for (const key of largeKeys) await remove(key);
  await until(
    "it takes content again",
    succeeds(() => put("new", content)),
  );
  await until("there is a ballast again", hasBallast);
  await until(
    "all deleted chunks have given way",
    () => readdirSync(pathOf("data/datanode/chunks/000000")).length <= 5,
  );
  expect(content.equals(await get("new"))).toBe(true);
});

testOnVolume("when the volume fills up under a running server, even audited deletes go on", async () => {
  await using cluster = await admin();
  await cluster.buckets.setAudit("audited", "all");
  for (const key of ["a", "b", "c"]) await put(key, "x", "audited");
  fillVolume();
  await until("some of the ballast is given up", () => !hasBallast());
  await until(
    "a delete succeeds",
    succeeds(() => remove("b", "audited")),
  );
});

testOnVolume("logs and the audit log leave the last room to deletes, and go on when there is more", async () => {
  await using cluster = await admin();
  // A role that restarts after the full volume frees the rest of the ballast, perhaps only now.
  const whileNearlyFull = (what: string, condition: () => Promise<boolean>) =>
    until(what, () => {
      leaveFree(4 * mebibyte);
      return condition();
    });
  await whileNearlyFull("an audited read is refused", async () => {
    await expect(cluster.get("audited/a", { timeoutMs: 3000 })).rejects.toThrow(
      "cannot write its audit log (its volume is nearly full)",
    );
    return true;
  });
  await s3.send(new ListObjectsV2Command({ Bucket: "audited" }));
  await remove("c", "audited");
  const logText = () => readFileSync(pathOf(`data/logs/supernode-${port}.log`), "utf8");
  let count = 0;
  const logSomething = () => cluster.buckets.create(`bucket-${(count += 1)}`);
  await whileNearlyFull("a line is left out", async () => {
    await logSomething();
    return (
      server?.stderr.includes("logs: the volume is nearly full") === true && !logText().includes(`bucket-${count}`)
    );
  });

  rmSync(pathOf("other"));
  await until(
    "an audited read succeeds",
    succeeds(() => get("a", "audited")),
  );
  await expect(get("c", "audited")).rejects.toMatchObject({ name: "NoSuchKey" });
  await until("the log names its gap", () => logSomething().then(() => logText().includes("log.lines-left-out")));
});

testOnVolume("one key is overwritten with more than the volume holds, without a refusal", async () => {
  for (let round = 0; round < 14; round += 1) await put("new", content);
});

testOnVolume("without a free inode, a server answers 507, says that it is full, starts, and recovers", async () => {
  await until("it holds inodes", () => existsSync(pathOf("data/ballast.d/31")));
  execFileSync("mount", ["-o", "remount,nr_inodes=400", pathOf()]);
  let count = 0;
  const takeInodes = () =>
    expect(() => {
      for (;;) writeFileSync(pathOf(`empty-${(count += 1)}`), "");
    }).toThrow("ENOSPC");
  // Replaced content gives its inodes up first.
  await until("it says that it is full", async () => {
    takeInodes();
    const metrics = await (await fetch(`http://127.0.0.1:${port + 101}/metrics`)).text();
    return /^quorumfs_datanode_full\S* 1$/m.test(metrics);
  });
  await expect(put("more", content)).rejects.toMatchObject({
    name: "XMinioStorageFull",
    $metadata: { httpStatusCode: 507 },
  });

  server?.signal("SIGTERM");
  await server?.ended;
  takeInodes();
  await start();
  expect(content.equals(await get("new"))).toBe(true);
  await remove("new");
  await until(
    "it takes content again",
    succeeds(() => put("more", content.subarray(0, mebibyte))),
  );
});
