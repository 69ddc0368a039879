/** `quorumfs-server` on one machine, which has the only copy: bad sectors in its small files, and `tar` or `rsync` of it. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { afterEach, beforeAll, beforeEach, expect, test } from "@jest/globals";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { type FileLoss, type QuorumFs } from "@quorumfs/client";
import { type KeyPair, noop } from "@quorumfs/core";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { adminKeyIn, binary, buildOnce, buildTimeoutMs, connectAs, Program, waitUpTo } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { testWith } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import { covers } from "../support/losses.js";

const timeoutMs = 900_000;
const sectorBytes = 512;
const policy = JSON.stringify({
  Statement: [
    { Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::*" },
    { Effect: "Deny", Action: "s3:*", Resource: "arn:aws:s3:::data/secret" },
  ],
});
let root: string;
let port: number;
let server: Program | undefined;
let app: KeyPair;
let revoked: KeyPair;

beforeAll(buildOnce, buildTimeoutMs);
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "quorumfs-only-copy-"));
  port = await freePorts({ host: "127.0.0.1", count: 182, random: systemRandom() });
});
afterEach(async () => {
  await stop();
  rmSync(root, { recursive: true, force: true });
}, 60_000);

const machine = (...names: string[]) => join(root, "machine", ...names);
const bytesOf = (seed: string, length: number) =>
  createHash("shake256", { outputLength: length }).update(seed).digest();
/** Every second file is stored in chunks. */
const contentOf = (name: string) => bytesOf(name, name.charCodeAt(name.length - 1) % 2 === 0 ? 200_000 : 2000);
const until = waitUpTo(300_000);

function launch(args: readonly string[]): Program {
  const own = [`--port=${port}`, `--s3-port=${port + 181}`, `--data-dir=${machine("data")}`];
  return (server = new Program(binary("server"), [...own, ...args]));
}

async function start(args: readonly string[]): Promise<QuorumFs> {
  const program = launch(args);
  await until("the server is ready", async () => /^ready /m.test(program.stdout)).catch((cause: unknown) => {
    throw new Error(program.stderr, { cause });
  });
  return connectAs(`127.0.0.1:${port}`, await adminKeyIn(machine("data", "secret"), join(root, "key")));
}

async function stop(): Promise<void> {
  await server?.[Symbol.asyncDispose]();
}

async function withS3<Result>(pair: KeyPair, use: (client: S3Client) => Promise<Result>): Promise<Result> {
  const credentials = { accessKeyId: pair.accessKey, secretAccessKey: pair.secretKey };
  const endpoint = `http://127.0.0.1:${port + 181}`;
  const client = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials, maxAttempts: 1 });
  return use(client).finally(() => client.destroy());
}

/** @returns "whole", "wrong", or the status of the failure */
function read(name: string, pair = app): Promise<string | number> {
  return withS3(pair, async (client) => {
    const { Body } = await client.send(new GetObjectCommand({ Bucket: "data", Key: name }));
    return contentOf(name).equals((await Body?.transformToByteArray()) ?? Buffer.of()) ? "whole" : "wrong";
  }).catch((error) => error.$metadata?.httpStatusCode ?? 500);
}

async function fill(admin: QuorumFs): Promise<void> {
  await admin.buckets.create("data");
  await admin.buckets.setAudit("data", "all");
  await admin.access.setPolicy("most", policy);
  app = await admin.keys.create("app", { policies: ["most"] });
  revoked = await admin.keys.create("revoked", { allow: ["all:*"] });
  await admin.keys.revoke("revoked");
  for (const name of ["secret", "old-0", "old-1"]) await admin.put(`data/${name}`, contentOf(name));
  await until("the gateway knows the key", async () => (await read("old-0")) === "whole");
}

async function expectAllKept(): Promise<void> {
  // Clients retry a 503, which a slow machine may answer.
  for (const name of ["old-0", "old-1"]) await until(`${name} is served`, async () => (await read(name)) !== 503);
  const reads = [await read("old-0"), await read("old-1"), await read("secret"), await read("old-1", revoked)];
  expect(reads).toEqual(["whole", "whole", 403, 403]);
  await withS3(app, (client) => client.send(new PutObjectCommand({ Bucket: "data", Key: "new", Body: "x" })));
}

async function eventKinds(admin: QuorumFs): Promise<string[]> {
  return (await admin.events({ limit: 1000 })).events.map(({ kind }) => kind);
}

function filesIn(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return names.filter((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.isFile()).sort();
}

const faults: Record<string, (path: string) => void> = {
  removed: (path) => rmSync(path),
  garbled: (path) => overwriteSector(path, bytesOf(path, sectorBytes)),
  zeroed: (path) => overwriteSector(path, Buffer.of(0)),
};

function overwriteSector(path: string, fill: Buffer): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(fill, 0, Math.min(sectorBytes, bytes.length)));
}

test(
  "nothing is lost with a bad sector in every small file and in the SuperNode's store, or without them",
  async () => {
    writeFileSync(join(root, "key"), bytesOf("key", 32).toString("hex"), { mode: 0o600 });
    const args = [`--encrypt-with=${join(root, "key")}`, "--machine=only"];
    await using first = await start(args);
    await fill(first);
    await stop();
    const isCopy = (name: string) => /\.copy\b|^supernode\/control-copy\//.test(name);
    const names = filesIn(machine("data")).filter((name) => !/^datanode\/(records|chunks)\//.test(name));
    expect(names).toEqual(expect.arrayContaining(["secret", "datanode/data-keys.json", "datanode/audit/key"]));
    const auditKey = readFileSync(machine("data", "datanode/audit/key"));
    // The copies come between the rounds of the originals, which shows that each was repaired.
    const rounds = isSoak
      ? [
          ...Object.keys(faults).flatMap((fault) => [false, true].map((copies) => ({ fault, copies }))),
          { fault: "removed", copies: false },
        ]
      : [
          { fault: "garbled", copies: false },
          { fault: "zeroed", copies: true },
        ];
    for (const { fault, copies } of rounds) {
      const present = new Set(filesIn(machine("data")));
      for (const name of names) if (isCopy(name) === copies && present.has(name)) faults[fault](machine("data", name));
      await using admin = await start(args);
      await expectAllKept();
      expect(await eventKinds(admin)).not.toContain("supernode.reseeded");
      if (!copies) expect(await eventKinds(admin)).toContain("supernode.repaired");
      expect(readFileSync(machine("data", "s3/tls/authority.pem"), "utf8")).toContain("BEGIN CERTIFICATE");
      expect(readFileSync(machine("data", "datanode/audit/key"))).toEqual(auditKey);
      await stop();
    }

    // Without the store and its copy, it stops instead of founding a new cluster, and its advice works.
    for (const name of ["control", "control-copy"]) rmSync(machine("data", "supernode", name), { recursive: true });
    await launch(args).said("start once with --reseed-from");
    expect(server?.stderr).toContain("needs its tls/ deleted");
    await stop();
    rmSync(machine("data", "s3", "tls"), { recursive: true });
    await using admin = await start([...args, `--reseed-from=127.0.0.1:${port + 1}`]);
    await until("the files are back", async () => contentOf("old-0").equals((await admin.get("data/old-0")).content));
  },
  timeoutMs,
);

/** Copies parts of the running machine in this order. Both tools report files that change or vanish, and go on. */
const tools: Record<string, (part: string, to: string) => Promise<unknown>> = {
  tar: (part, to) => run("sh", ["-c", 'tar -C "$1" -cf - "$2" | tar -C "$3" -xf -', "sh", machine(), part, to]),
  rsync: (part, to) =>
    run("rsync", ["-aR", `${machine()}/./${part}`, to]).catch((error) => {
      if (![23, 24].includes(error.code)) throw error;
    }),
};
const run = promisify(execFile);

/** The SuperNode stores how far its DataNode is every ten seconds. Only then can it tell that a copy is older. */
async function untilCommitsAreStored(): Promise<void> {
  const count = () => readFileSync(machine("data/supernode/control-copy/rows"), "utf8").split(" members:").length;
  const before = count();
  await until("the SuperNode has stored the DataNode's commits", async () => count() > before);
}

/**
 * Waits until the files written so far are in the tables. Before that, a copy can miss them: it may read `data.mdb` too
 * early, and the journal after its space was reused.
 *
 * @param written grows meanwhile
 */
async function untilInTables(written: readonly string[]): Promise<void> {
  const stores = filesIn(machine()).filter((name) => name.endsWith("/records/data.mdb"));
  // A later name shows that a checkpoint has begun, and the next one begins only when that has ended.
  for (const checkpoint of ["a checkpoint", "the next checkpoint"]) {
    const next = written.length + 1;
    const hasLaterName = (bytes: Buffer) => written.slice(next).some((name) => bytes.includes(name));
    await until(`${checkpoint} has begun`, async () =>
      stores.every((name) => hasLaterName(readFileSync(machine(name)))),
    );
  }
}

interface Backup {
  readonly tool: string;
  readonly args: () => string[];
  /** What is copied, in order. */
  readonly parts: () => string[];
  readonly seed?: number;
  readonly events?: string[];
}

const small = () => readdirSync(machine("data")).filter((name) => !["datanode", "supernode"].includes(name));
const inData = (...names: string[]) => names.map((name) => `data/${name}`);
const nodeParts = () => ["chunks", ...readdirSync(machine("data/datanode")).filter((name) => name !== "chunks")];
const disks = ["disk1", "disk2", "disk3"];

/** Every file by itself, except for the chunks, in an order that the seed decides. */
function shuffled(seed: number): string[] {
  const parts = new Set(filesIn(machine()).map((name) => name.replace(/(\/chunks|\/logs)\/.*/, "$1")));
  return [...parts].sort((a, b) => Buffer.compare(bytesOf(`${seed} ${a}`, 8), bytesOf(`${seed} ${b}`, 8)));
}

const backups: Record<string, Backup> = {
  "rsync, the SuperNode first and the chunks before their records": {
    tool: "rsync",
    args: () => [],
    parts: () => inData("supernode", ...nodeParts().map((name) => `datanode/${name}`), ...small()),
    events: ["supernode.reseeded", "node.chunks-lost"],
  },
};
for (let seed = 1; isSoak && seed <= 3; seed += 1) {
  const shapes = [[], ["--processes=2"], [], [`--disks=${disks.map((disk) => `ROOT/${disk}`).join(",")}`]];
  const shape = shapes[seed % shapes.length];
  backups[`seed ${seed} ${shape.join(" ")}`] = {
    tool: seed % 3 === 0 ? "tar" : "rsync",
    args: () => shape.map((arg) => arg.replaceAll("ROOT", machine())),
    parts: () => shuffled(seed),
    seed,
  };
}
if (isSoak) {
  // The simulator's stories of witnesses start a single machine with an old copy of its DataNode.
  backups["tar, the DataNode first"] = {
    tool: "tar",
    args: () => [],
    parts: () => inData("datanode", ...small(), "supernode"),
    events: ["node.restored"],
  };
  const rank = (part: string) => (part.endsWith("/records/data.mdb") ? 0 : part.includes("/records/journal-") ? 2 : 1);
  backups["the records' tables first, and their journal last"] = {
    tool: "rsync",
    args: () => [],
    parts: () => shuffled(0).sort((a, b) => rank(a) - rank(b)),
    seed: 0,
    events: ["node.restored"],
  };
}

testWith("rsync").each(Object.entries(backups))(
  "a copy of a machine under load starts by itself, and serves or reports each file: %s",
  async (_name, { tool, args, parts, seed, events = [] }) => {
    const copy = join(root, "copy");
    for (const disk of disks) {
      for (const directory of [machine(), copy]) mkdirSync(join(directory, disk), { recursive: true });
      // It allows a disk that is no mount point.
      writeFileSync(machine(disk, "join"), "");
    }
    await using original = await start(args());
    await fill(original);
    const written: string[] = [];
    let isCopying = true;
    const load = withS3(app, async (client) => {
      for (let count = 0; isCopying; count += 1) {
        const name = `load-${count}`;
        await client.send(new PutObjectCommand({ Bucket: "data", Key: name, Body: contentOf(name) }));
        written.push(name);
        await sleep(20);
      }
    });
    load.catch(noop);
    await until("files are written", async () => written.length >= 10);
    const before = [...written];
    await untilInTables(written);
    for (const [index, part] of parts().entries()) {
      await tools[tool](part, copy);
      if (seed !== undefined) await sleep(bytesOf(`${seed} ${index}`, 1).readUInt8() / 2);
      if (seed === undefined ? index > 1 : index % 8 > 0) continue;
      const count = written.length;
      await original.buckets.create(`later-${index}`);
      await original.keys.create(`later-${index}`, { allow: ["read:*"] });
      await until("more files are written", async () => written.length >= count + 4);
      if (index === 0 && events.includes("node.restored")) await untilCommitsAreStored();
    }
    isCopying = false;
    await load;
    await stop();
    rmSync(machine(), { recursive: true });
    renameSync(copy, machine());

    await using admin = await start(args());
    await expectAllKept();
    await until(`it reports ${events.join()}`, async () => {
      const kinds = await eventKinds(admin);
      return events.every((kind) => kinds.includes(kind));
    });
    let report: FileLoss[] = [];
    // Two of three disks are enough to serve, but the report needs them all.
    await until("every DataNode reports its losses", async () => {
      report = [];
      for await (const loss of admin.recovery.report()) report.push(loss);
      return true;
    });
    if (events.includes("node.chunks-lost")) {
      expect(report.length).toBeGreaterThan(0);
      const quorumfs = (...line: string[]) => runAsUser(root, line);
      await quorumfs("login", `127.0.0.1:${port}`, "--secret-file", machine("data", "secret"));
      await until("doctor tells of the loss", async () =>
        (await quorumfs("doctor", "--no-disk")).stdout.includes("lacks the only copy of"),
      );
    }
    // Side by side, since a read without its chunk takes long to give up.
    const results = await Promise.all(written.map((name) => read(name)));
    const unexpected = written.flatMap((name, index) => {
      const result = results[index];
      const isNew = !before.includes(name);
      // A gap in the copied journal takes the names with it, so only a range can report what was written meanwhile.
      const isReported = report.some((loss) => covers(loss, `data/${name}`) && (isNew || !loss.range));
      const isAsExpected = isReported ? result !== "wrong" : result === 404 && isNew;
      return result === "whole" || isAsExpected ? [] : `${name}: ${result}`;
    });
    expect(unexpected).toEqual([]);
  },
  timeoutMs,
);
