/** A DataNode's start, and its catch-up, with ten times as many chunks. */
import { linkSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { bucketId } from "@quorumfs/core";
import { type Cost, generatePhotos, growth, measureRestarts, shared } from "@quorumfs/testkit";
import { open } from "lmdb";
import { BenchCluster } from "../bench-cluster.js";
import { sleep } from "../load.js";
import { cpuMicroseconds, residentMemory } from "../proc.js";
import { untilIdle, untilInSync } from "./in-sync.js";

const goal = 1.5;
const tablesMax = 32;
const mib = 2 ** 20;

export const restartCosts: readonly Cost[] = [
  ...linesOf("simulator, generated store", (chunks) => measureRestarts({ chunks, missedFiles: 1000, heldBytes }), {
    "simulated start: rows and names": ({ start }) => start.accesses,
    "simulated start: MiB": ({ start }) => start.heldBytes / mib,
    "simulated catch-up of 1,000 files: rows and names": ({ catchUp }) => catchUp.accesses,
    "simulated catch-up of 1,000 files: MiB": ({ catchUp }) => catchUp.heldBytes / mib,
  }),
  ...linesOf("real process, generated store", measureRealStart, {
    "real start: CPU ms": ({ start }) => start.cpuMs,
    "real start: MiB": ({ start }) => start.ownBytes / mib,
    "real start that has to count: CPU ms": ({ counting }) => counting.cpuMs,
    "real start that has to count: MiB": ({ counting }) => counting.ownBytes / mib,
  }).map((cost) => (cost.name.includes("has to count") ? { ...cost, goal: undefined } : cost)),
];

function linesOf<Result>(
  basis: string,
  measure: (chunks: number) => Promise<Result>,
  figures: Readonly<Record<string, (result: Result) => number>>,
): readonly Cost[] {
  const [small, large] = [shared(() => measure(100_000)), shared(() => measure(1_000_000))];
  return Object.entries(figures).flatMap(([name, figureOf]) =>
    growth({ name, basis, goal }, [
      { label: "100,000 chunks", measure: () => small().then(figureOf) },
      { label: "1,000,000 chunks", measure: () => large().then(figureOf) },
    ]),
  );
}

function heldBytes(): number {
  setFlagsFromString("--expose-gc");
  // The second collection waits until the first has freed its buffers.
  runInNewContext("gc(); gc()");
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** One DataNode, until it is in sync. Its first start on the generated rows counts them, as after an upgrade. */
async function measureRealStart(chunks: number) {
  await using cluster = await BenchCluster.start({ replicas: 1 });
  await using client = await cluster.connect();
  const { id } = await client.buckets.create("box");
  const restart = async (meanwhile?: (directory: string) => Promise<void>) => {
    const { pid } = await cluster.restart(0, meanwhile);
    // The SuperNode reports the load of the previous run until the first heartbeat.
    await sleep(1000);
    await untilInSync(client, chunks);
    return { cpuMs: (cpuMicroseconds([pid]) ?? NaN) / 1000, ownBytes: residentMemory(pid)?.ownBytes ?? NaN };
  };
  const counting = await restart((directory) => writeStore(directory, generatePhotos(bucketId(id), chunks)));
  // That start also owes the digests of the records. The next one must not inherit this work.
  await untilIdle(client, "digests");
  return { counting, start: await restart() };
}

async function writeStore(
  directory: string,
  { tables, subdirectories }: ReturnType<typeof generatePhotos>,
): Promise<void> {
  for (const [subdirectory, places] of subdirectories) {
    mkdirSync(join(directory, "chunks", subdirectory), { recursive: true });
    // Links are made several times faster than files.
    const [first = "", ...others] = places().map((place) => join(directory, "chunks", place));
    writeFileSync(first, "");
    for (const path of others) linkSync(first, path);
  }
  // The stopped node's journal is empty. Appending sorted rows to LMDB is several times faster than commits through it.
  const binary = { encoding: "binary", keyEncoding: "binary" } as const;
  const store = open({ path: join(directory, "records"), maxDbs: tablesMax, overlappingSync: false, ...binary });
  try {
    store.openDB({ name: "digests", ...binary }).clearSync();
    for (const [name, { count, keyAt, valueAt }] of tables) {
      const table = store.openDB({ name, ...binary });
      store.transactionSync(() => {
        for (let at = 0; at < count; at += 1) {
          const key = keyAt(at);
          table.putSync(key, valueAt(at, key), { append: true });
        }
      });
    }
  } finally {
    await store.close();
  }
}
