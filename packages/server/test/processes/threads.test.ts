/** A gateway on several threads is still one gateway. Only the image's Node.js can have them. */
import { execFileSync } from "node:child_process";
import { randomBytes, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { fileURLToPath } from "node:url";
import { S3Client } from "@aws-sdk/client-s3";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "@jest/globals";
import { binary, Program, startCluster, waitUntil } from "@quorumfs/test-support";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { awsCredentials, send } from "@quorumfs/test-support/s3";

const key = { accessKey: "app", secretKey: "change-this-secret" };
const Bucket = "files";
const scratch = mkdtempSync(join(tmpdir(), "quorumfs-test-"));
const at = (name: string) => join(scratch, name);
const environment = {
  TEST_BUSY: at("busy"),
  NODE_OPTIONS: `--require=${fileURLToPath(new URL("../support/five-cores.cjs", import.meta.url))}`,
  QUORUMFS_S3_THREADS: "4",
  QUORUMFS_ACCESS_KEY: key.accessKey,
  QUORUMFS_SECRET_KEY: key.secretKey,
  QUORUMFS_BUCKETS: `${Bucket},open`,
  QUORUMFS_KMS_SECRET_KEY: `main:${randomBytes(32).toString("base64")}`,
  QUORUMFS_MAX_TRANSFERS: "16",
  QUORUMFS_TLS_CERT: at("cert.pem"),
  QUORUMFS_TLS_KEY: at("key.pem"),
};
const agents: Agent[] = [];
let cluster, fs, renewed: X509Certificate;

afterAll(() => rmSync(scratch, { recursive: true }));

async function writeCertificate() {
  const { chain, privateKey } = await (await TestAuthority.create()).issue({ role: "gateway", id: "g" });
  writeFileSync(at("key.pem"), privateKey, { mode: 0o600 });
  writeFileSync(at("cert.pem"), chain);
  return new X509Certificate(chain);
}

/** One lasting connection, which repeats no request. */
function connection() {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  agents.push(agent);
  const settings = { endpoint: cluster.s3Url, region: "us-east-1", forcePathStyle: true, maxAttempts: 1 };
  const begin = (path: string, options = {}) => request(cluster.s3Url + path, { agent, ...options });
  return {
    begin,
    ask: async (path = "/minio/health/live", headers = {}) => {
      const [response] = await once(begin(path, { headers }).end(), "response");
      await response.toArray();
      return { status: response.statusCode, thread: Number(response.headers["x-thread"]) };
    },
    send: (operation: string, input: object, signer = key) => {
      const client = new S3Client({
        ...settings,
        credentials: awsCredentials(signer),
        requestHandler: { httpAgent: agent },
      });
      return send(client, operation, { Bucket, ...input });
    },
  };
}

async function oneToEachThread() {
  const byThread = new Map();
  await waitUntil("four threads have answered", async () => {
    const one = connection();
    const { thread } = await one.ask();
    if (thread !== 0) byThread.set(thread, one);
    return byThread.size === 4;
  });
  return [...byThread.values()];
}

async function metric(series: string): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${Number(new URL(cluster.s3Url).port) - 1}/metrics`)).text();
  const lines = page.split("\n").filter((line) => line.startsWith(`quorumfs_s3_${series} `));
  expect(lines.length).toBeLessThan(2);
  return Number(lines[0]?.split(" ")[1] ?? 0);
}

function allowAnybody(bucket: string) {
  const Statement = [
    { Effect: "Allow", Principal: "*", Action: ["s3:GetObject", "s3:PutObject"], Resource: `arn:aws:s3:::${bucket}/*` },
  ];
  return { Bucket: bucket, Policy: JSON.stringify({ Version: "2012-10-17", Statement }) };
}

/** Resolves when the gateway has admitted or refused it. The result sends its last byte. */
async function beginUpload(one) {
  const sent = one.begin("/open/slow", { method: "PUT", headers: { "Content-Length": 1, Expect: "100-continue" } });
  const status = once(sent, "response").then(
    ([response]) => response.resume().statusCode,
    () => "cut",
  );
  await Promise.race([once(sent, "continue"), status]);
  return () => (sent.end("x"), status);
}

/** Checks that a change is not answered while one thread is blocked. */
async function changeBesideBlocked(blocked, change: () => Promise<unknown>) {
  writeFileSync(at("blocked"), "");
  await blocked.ask(undefined, { "x-block-while": at("blocked") });
  const changing = change();
  const first = await Promise.race([changing.then(() => "answered"), sleep(500, "waiting")]);
  rmSync(at("blocked"));
  expect(first).toBe("waiting");
  await changing;
}

describe("a gateway's threads", () => {
  beforeAll(async () => {
    await writeCertificate();
    cluster = await startCluster({ kind: "machine", environment });
    fs = await cluster.client();
    await (await oneToEachThread())[0].send("PutBucketPolicy", allowAnybody("open"));
    // The server takes ten seconds to notice.
    renewed = await writeCertificate();
  });
  afterEach(() => agents.splice(0).forEach((agent) => agent.destroy()));
  afterAll(() => cluster?.close());

  test("read what another has encrypted, and count in one set of metrics", async () => {
    const all = await oneToEachThread();
    const Body = randomBytes(5_000_000);
    await all[0].send("PutObject", { Key: "large", Body, ServerSideEncryption: "aws:kms" });
    for (const one of all) {
      const got = await one.send("GetObject", { Key: "large" });
      expect(Body.equals(await got.Body.transformToByteArray())).toBe(true);
    }
    const unknownKey = { Key: "a", Body: "a", ServerSideEncryption: "aws:kms", SSEKMSKeyId: "other" };
    await expect(all[1].send("PutObject", unknownKey)).rejects.toMatchObject({ name: "KMS.NotFoundException" });
    expect(await all[2].ask("/minio/health/ready")).toMatchObject({ status: 200 });

    const requests = 'requests_total{operation="GetObject",status="2xx"}';
    await waitUntil("four reads are counted", async () => (await metric(requests)) === 4);
    expect(await metric('request_seconds_count{operation="GetObject"}')).toBe(4);
    expect(Math.round((await metric("sent_bytes_total")) / Body.length)).toBe(4);
    expect(await metric("threads")).toBe(4);
    expect(await fs.gateways.list()).toHaveLength(1);
  });

  test("never serve a damaged block, and let the DataNode know of it", async () => {
    const one = connection();
    const Body = randomBytes(3_000_000);
    await one.send("PutObject", { Key: "damaged", Body });
    const files = readdirSync(`${cluster.directory}/data/datanode/chunks`, { recursive: true, withFileTypes: true });
    const paths = files.filter((file) => file.isFile()).map((file) => join(file.parentPath, file.name));
    const path = paths.find((candidate) => readFileSync(candidate).includes(Body.subarray(0, 32)));
    writeFileSync(path, readFileSync(path).fill(0, 2_500_000, 2_500_100));

    const fragments = [];
    const { Body: stream } = await one.send("GetObject", { Key: "damaged" });
    await expect(stream.forEach((fragment) => void fragments.push(fragment))).rejects.toThrow("aborted");
    const received = Buffer.concat(fragments);
    expect(received.equals(Body.subarray(0, received.length))).toBe(true);
    await cluster.server.said(/chunk.damaged/);
  });

  test("all know of a deleted key before that is confirmed, and their refusals are audited", async () => {
    const all = await oneToEachThread();
    await fs.buckets.create("audited", { audit: "all" });
    const alice = await fs.keys.create("alice", { allow: ["all:*"] });
    await fs.keys.confirm();
    const list = (one) => one.send("ListObjectsV2", { Bucket: "audited" }, alice);
    for (const one of all) await list(one);
    await changeBesideBlocked(all[3], () => fs.keys.delete("alice").then(() => fs.keys.confirm()));
    for (const one of all) await expect(list(one)).rejects.toMatchObject({ name: "InvalidAccessKeyId" });
    const reasons = [];
    await waitUntil("the audit log has four refusals", async () => {
      reasons.length = 0;
      for await (const { reason } of fs.audit.entries({ bucket: "audited" })) if (reason) reasons.push(reason);
      return reasons.length >= 4;
    });
    expect(reasons).toEqual(all.map(() => "InvalidAccessKeyId"));
  });

  test("all know of a new bucket, policy or lifecycle rule before that is answered", async () => {
    const all = await oneToEachThread();
    await changeBesideBlocked(all[3], () => all[0].send("CreateBucket", { Bucket: "fresh" }));
    await all[3].send("PutObject", { Bucket: "fresh", Key: "a", Body: "a" });
    await changeBesideBlocked(all[3], () => all[0].send("PutBucketPolicy", allowAnybody("fresh")));
    for (const one of all) expect(await one.ask("/fresh/a")).toMatchObject({ status: 200 });
    const Rules = [{ ID: "old", Status: "Enabled", Filter: { Prefix: "" }, Expiration: { Days: 9 } }];
    await all[0].send("PutBucketLifecycleConfiguration", { Bucket: "fresh", LifecycleConfiguration: { Rules } });
    for (const one of all)
      expect((await one.send("HeadObject", { Bucket: "fresh", Key: "a" })).Expiration).toContain("old");
  });

  test("tell a listener of what another has written", async () => {
    const [listener, writer] = await oneToEachThread();
    const Statement = [
      { Effect: "Allow", Principal: "*", Action: "s3:ListenBucketNotification", Resource: "arn:aws:s3:::files" },
    ];
    await writer.send("PutBucketPolicy", { Policy: JSON.stringify({ Version: "2012-10-17", Statement }) });
    const [events] = await once(listener.begin("/files?events=s3:ObjectCreated:*").end(), "response");
    expect(events.statusCode).toBe(200);
    let text = "";
    events.on("data", (bytes) => (text += bytes));
    await writer.send("PutObject", { Key: "news", Body: "a" });
    await waitUntil("the event has come", () => text.includes('"key":"news"'));
  });

  test("are linearizable together", async () => {
    const flags = `--s3 ${cluster.s3Url} --bucket files --mode balanced --ops 500 --files 4 --concurrency 12 --verify -o json`;
    await using workload = new Program(binary("workload"), flags.split(" "), {
      AWS_ACCESS_KEY_ID: key.accessKey,
      AWS_SECRET_ACCESS_KEY: key.secretKey,
    });
    await workload.said("linearizable");
    await workload.ended;
    const { errors, verification } = JSON.parse(workload.stdout);
    expect([errors, verification.linearizable]).toEqual([{}, true]);
  });

  test("go on beside one that hangs in a system call, which is replaced when it holds up a change of keys", async () => {
    const [hung, other] = await oneToEachThread();
    execFileSync("mkfifo", [at("hung")]);
    await hung.ask(undefined, { "x-read": at("hung") });
    await other.send("CreateBucket", { Bucket: "meanwhile" });
    await Promise.all(Array.from({ length: 12 }, () => connection().ask()));
    await fs.keys.create("bob", { allow: ["all:*"] });
    await cluster.server.said(/s3.thread-failed.*does not take the new keys/);
    await oneToEachThread();
    writeFileSync(at("hung"), "");
  });

  test("all present a renewed certificate", async () => {
    await waitUntil("eight connections at once get it", async () => {
      const where = { host: "127.0.0.1", port: Number(new URL(cluster.s3Url).port), rejectUnauthorized: false };
      const sockets = Array.from({ length: 8 }, () => connectTls(where));
      await Promise.all([...sockets.map((socket) => once(socket, "secureConnect")), sleep(300)]);
      const serials = sockets.map((socket) => socket.getPeerX509Certificate().serialNumber);
      for (const socket of sockets) socket.destroy();
      return serials.every((serial) => serial === renewed.serialNumber);
    });
  });

  test("share the limit on uploads; a crash cuts one thread's, frees their places, and is logged", async () => {
    const [victim] = await oneToEachThread();
    const { thread: crashed } = await victim.ask();
    const uploads = [];
    for (const one of [...(await oneToEachThread()), ...Array.from({ length: 12 }, connection)]) {
      uploads.push({ ...(await one.ask()), finish: await beginUpload(one) });
    }
    expect(await (await beginUpload(connection()))()).toBe(503);

    await expect(victim.ask(undefined, { "x-crash": "1" })).rejects.toThrow("socket hang up");
    await cluster.server.said(/s3.thread-failed.*a crash on purpose/);
    expect(await (await beginUpload(connection()))()).toBe(200);
    for (const { thread, finish } of uploads) expect(await finish()).toBe(thread === crashed ? "cut" : 200);
    await oneToEachThread();
  });

  test("finish their requests when the server stops", async () => {
    const uploads = await Promise.all((await oneToEachThread()).map(beginUpload));
    cluster.server.signal("SIGTERM");
    await waitUntil("the port is closed", () =>
      connection()
        .ask()
        .then(
          () => false,
          () => true,
        ),
    );
    expect(await Promise.all(uploads.map((finish) => finish()))).toEqual([200, 200, 200, 200]);
    expect(await cluster.server.ended).toMatchObject({ code: 0 });
  });

  test("do not keep a stopped server alive by hanging in a system call", async () => {
    await cluster.restart();
    const [hung] = await oneToEachThread();
    execFileSync("mkfifo", [at("stuck")]);
    await hung.ask(undefined, { "x-read": at("stuck") });
    cluster.server.signal("SIGTERM");
    expect(await cluster.server.ended).toMatchObject({ signal: "SIGKILL" });
  });

  test("come and go with the load, and lasting connections follow them without a failed request", async () => {
    delete environment.QUORUMFS_S3_THREADS;
    await cluster.restart();
    const clients = Array.from({ length: 8 }, connection);
    const untilServedBy = async (isWanted: (threads: Set<number>) => boolean) => {
      for (;;) {
        const answers = await Promise.all(clients.map((one) => one.ask("/open/slow")));
        expect(answers.filter(({ status }) => status !== 200)).toEqual([]);
        if (isWanted(new Set(answers.map(({ thread }) => thread)))) return;
        await sleep(100);
      }
    };
    const tasks = `/proc/${cluster.server.pid}/task`;
    const running = () =>
      readdirSync(tasks).filter((id) => readFileSync(`${tasks}/${id}/comm`, "utf8").startsWith("s3-"));
    expect(await clients[0].ask()).toMatchObject({ thread: 0 });

    writeFileSync(at("busy"), "");
    await untilServedBy((threads) => threads.size === 4 && !threads.has(0));
    if (process.platform === "linux") expect(running()).toHaveLength(4);
    rmSync(at("busy"));
    await untilServedBy((threads) => threads.size === 1 && threads.has(0));
    if (process.platform === "linux") await waitUntil("the threads have ended", () => running().length === 0);
    expect(cluster.server.stderr).not.toContain("s3.thread-failed");
  });
});
