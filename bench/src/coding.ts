/** `npm run bench -- coding`: what erasure coding costs in CPU time, disk space, download speed and time to repair. */
import { readdir, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { CodingInfo, QuorumFs } from "@quorumfs/client";
import { computeShards } from "@quorumfs/platform";
import { BenchCluster } from "./bench-cluster.js";
import { median } from "./comparison.js";
import { checkRoom } from "./disk-room.js";
import { content } from "./large/content.js";
import { timed } from "./large/timed.js";
import { describeMachine } from "./machine.js";
import { writeResults } from "./results-file.js";

const usage = `npm run bench -- coding [options]

Measures the codec. Then, for 2+1 and for 4+2, it starts a cluster with one more DataNode than the scheme has shards,
and measures disk space, downloads, and the repair after one DataNode is lost.

  --size MIB           how much is downloaded and repaired (default 512)
  --name NAME          write bench/results/NAME.json (default: coding)
`;

const mebibyte = 2 ** 20;
const chunkBytes = 4 * mebibyte;
const schemes = [
  { name: "2+1", data: 2, parity: 1 },
  { name: "4+2", data: 4, parity: 2 },
] as const;
type Scheme = (typeof schemes)[number];

/** Shards that are not whole disk blocks; a last chunk that is too small to be coded; and whole chunks. */
const spaceSizes = [mebibyte + 1, 1_500_000, chunkBytes + 60_000, 4 * chunkBytes];
const filesAtOnce = 4;
const rounds = 5;
const pollMs = 100;
/** Longer than the DataNodes take to report, and to delete what they have dropped. */
const quietMs = 1_500;
const patienceMs = 300_000;

export async function benchCoding(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      size: { type: "string", default: "512" },
      name: { type: "string", default: "coding" },
      help: { type: "boolean", default: false },
    },
  });
  const bytes = Number(values.size) * mebibyte;
  if (values.help || !(Number.isInteger(bytes) && bytes >= filesAtOnce * chunkBytes)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  await checkRoom(tmpdir(), 8 * bytes, "take a smaller --size");
  const about = { benchmark: "coding", startedAt: new Date().toISOString(), machine: describeMachine() };
  const codec = schemes.map((scheme) => measureCodec(scheme, bytes));
  console.table(codec);
  const clusters = [];
  for (const scheme of schemes) {
    await using cluster = await BenchCluster.start({ nodes: scheme.data + scheme.parity + 1 });
    await using client = await cluster.connect();
    await client.buckets.create("coded", { store: { scheme: scheme.name, afterMs: 0 } });
    const space = [];
    for (const fileBytes of spaceSizes) {
      space.push(await measureSpace({ cluster, client, scheme }, fileBytes, Math.ceil(bytes / 16 / fileBytes)));
    }
    console.table(space);
    const speed = await measureSpeed({ cluster, client, scheme }, bytes);
    console.table(speed);
    clusters.push({ scheme: scheme.name, space, speed });
  }
  await writeResults(values.name, { ...about, bytes, codec, clusters });
}

/** CPU seconds per GiB of chunks, including the copies into and out of the codec's memory. */
function measureCodec(scheme: Scheme, bytes: number): object {
  const shards = Array.from({ length: scheme.data + scheme.parity }, (_, number) => {
    return [number, Buffer.concat([...content(chunkBytes / scheme.data)])] as const;
  });
  const chunks = Math.ceil(bytes / chunkBytes);
  const cost = (have: typeof shards, want: typeof shards): number => {
    const samples = Array.from({ length: rounds }, () => {
      const before = process.cpuUsage();
      for (let chunk = 0; chunk < chunks; chunk += 1) computeShards(scheme, new Map(have), new Map(want));
      const { user, system } = process.cpuUsage(before);
      return (user + system) / 1e6 / ((chunks * chunkBytes) / 2 ** 30);
    });
    return rounded(median(samples));
  };
  return {
    scheme: scheme.name,
    codeSecondsPerGiB: cost(shards.slice(0, scheme.data), shards.slice(scheme.data)),
    // The worst case: as many data shards are missing as there are parity shards.
    rebuildSecondsPerGiB: cost(shards.slice(scheme.parity), shards.slice(0, scheme.parity)),
  };
}

interface Setting {
  readonly cluster: BenchCluster;
  readonly client: QuorumFs;
  readonly scheme: Scheme;
}

async function measureSpace(setting: Setting, fileBytes: number, files: number): Promise<object> {
  const { cluster, client, scheme } = setting;
  const before = await chunkFileBytes(cluster);
  const names = Array.from({ length: files }, (_, index) => `coded/space/${fileBytes}/${index}`);
  await storeCoded(setting, names, fileBytes);
  const after = await until("the dropped copies are deleted", async () => {
    const bytes = await chunkFileBytes(cluster);
    await sleep(quietMs);
    return bytes === (await chunkFileBytes(cluster)) && isIdle(await codingOf(client)) && bytes;
  });
  const diskBytesPerByte = rounded((after - before) / (files * fileBytes), 3);
  return { scheme: scheme.name, fileBytes, files, diskBytesPerByte };
}

/** The disk blocks of all copies and shards. The records' store grows in large steps, so it is left out. */
async function chunkFileBytes({ directory, dataNodes }: BenchCluster): Promise<number> {
  let bytes = 0;
  for (const { name } of dataNodes) {
    for (const entry of await readdir(join(directory, name), { recursive: true, withFileTypes: true })) {
      if (!entry.isFile() || entry.parentPath.startsWith(join(directory, name, "records"))) continue;
      bytes += 512 * ((await stat(join(entry.parentPath, entry.name)).catch(() => undefined))?.blocks ?? 0);
    }
  }
  return bytes;
}

/** Rates are MiB of file content per second. */
async function measureSpeed(setting: Setting, bytes: number): Promise<Record<string, number>> {
  const { cluster, client, scheme } = setting;
  const fileBytes = Math.floor(bytes / filesAtOnce);
  const namesIn = (bucket: string) => Array.from({ length: filesAtOnce }, (_, index) => `${bucket}/speed/${index}`);
  const download = (bucket: string) =>
    rateOf(namesIn(bucket), fileBytes, async (name) => (await client.read(name)).writeTo(() => undefined));

  const upload = await rateOf(namesIn("files"), fileBytes, (name) => client.put(name, content(fileBytes)));
  const uploadAndCode = await storeCoded(setting, namesIn("coded"), fileBytes);
  // Not measured: V8 compiles the code of both kinds of reads.
  for (const bucket of ["files", "coded"]) await download(bucket);
  // The buckets take turns, since the machine's speed drifts.
  const pairs = [];
  for (let round = 0; round < rounds; round += 1) {
    pairs.push({ copies: await download("files"), coded: await download("coded") });
  }
  const copies = median(pairs.map((pair) => pair.copies));

  const { shardBytes } = await codingOf(client);
  const [victim] = await client.nodes();
  const lostBytes = victim?.load?.coding?.shardBytes;
  if (!victim || !lostBytes) throw new Error("the first DataNode holds no shards");
  await cluster.dataNodes.find(({ address }) => address === victim.address)?.stop();
  await until("the DataNode is down", async () => (await client.nodes()).some(({ state }) => state === "down"));
  const degraded = [];
  for (let round = 0; round < rounds; round += 1) degraded.push(await download("coded"));

  // Otherwise the copies would be restored too.
  for (const name of namesIn("files")) await client.delete(name);
  const startedMs = performance.now();
  await client.layout.apply([{ node: victim.id, role: "lost" }]);
  await until("the shards are rebuilt", async () => {
    const coding = await codingOf(client);
    return coding.shardBytes >= shardBytes && coding.degraded.length === 0;
  });
  // The node had at most one shard of each chunk.
  const repair = (scheme.data * lostBytes) / mebibyte / ((performance.now() - startedMs) / 1000);
  return {
    upload: rounded(upload, 0),
    uploadAndCode: rounded(uploadAndCode, 0),
    downloadCopies: rounded(copies, 0),
    codedToCopies: rounded(median(pairs.map((pair) => pair.coded / pair.copies))),
    nodeDownToCopies: rounded(median(degraded) / copies),
    repair: rounded(repair, 0),
    repairToUpload: rounded(repair / upload),
  };
}

/** Uploads files, and waits until their copies are gone. @returns MiB per second for both together */
async function storeCoded({ client, scheme }: Setting, names: readonly string[], fileBytes: number): Promise<number> {
  const startedMs = performance.now();
  const before = await codingOf(client);
  await rateOf(names, fileBytes, (name) => client.put(name, content(fileBytes)));
  // Each file may end in a chunk that is too small to be coded.
  const leastBytes = (names.length * (fileBytes - 64 * 1024) * (scheme.data + scheme.parity)) / scheme.data;
  await until("the files are coded", async () => {
    const coding = await codingOf(client);
    return coding.shardBytes - before.shardBytes >= leastBytes && isIdle(coding);
  });
  return (names.length * fileBytes) / mebibyte / ((performance.now() - startedMs) / 1000);
}

function isIdle({ scanning, waitingBytes, convertingBytes, leavingBytes }: CodingInfo): boolean {
  return !scanning && waitingBytes + convertingBytes + leavingBytes === 0;
}

async function rateOf(
  names: readonly string[],
  fileBytes: number,
  transfer: (name: string) => Promise<unknown>,
): Promise<number> {
  const { bytes, elapsedMs } = await timed(names, fileBytes, filesAtOnce, async (name) => void (await transfer(name)));
  return bytes / mebibyte / (elapsedMs / 1000);
}

/** Waits for the DataNodes' first report. */
async function codingOf(client: QuorumFs): Promise<CodingInfo> {
  return until("the DataNodes report their shards", async () => (await client.status()).coding);
}

async function until<Result>(what: string, look: () => Promise<Result | false | undefined>): Promise<Result> {
  for (const deadline = Date.now() + patienceMs; Date.now() < deadline; await sleep(pollMs)) {
    const result = await look();
    if (result) return result;
  }
  throw new Error(`timed out waiting until ${what}`);
}

function rounded(value: number, digits = 2): number {
  return Number(value.toFixed(digits));
}
