/** The load on an aged store. It deletes what it writes, so the store can be used again. */
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { residentMemory } from "../proc.js";
import type { S3Client } from "../s3/client.js";
import type { Store } from "../s3/quorumfs.js";
import { run } from "../s3/workload.js";
import { contentOf, keyOf } from "./objects.js";
import { blockingReads, untilCollected } from "./server.js";

/** MinIO goes on listing in the background, so that comes last. */
export const rowNames = ["warm-get", "get", "head", "put", "delete", "list"] as const;
type RowName = (typeof rowNames)[number];

export interface Plan {
  readonly rows: readonly RowName[];
  readonly clients: number;
  readonly measureMs: number;
  readonly warmUpMs: number;
}

export interface Row {
  readonly row: RowName;
  readonly perSecond: number;
  readonly p99Ms: number;
  readonly serverMicroseconds: number;
  readonly readsPerRequest: number;
  /** The disk's average. */
  readonly readsInFlight: number;
  readonly blockingReads: number;
  readonly anonymousBytes: number;
  readonly failed: number;
  readonly firstError: string | undefined;
}

interface Setting extends Plan {
  readonly objects: number;
  /** The disk's counters in /sys. */
  readonly statPath: string;
  readonly evict: () => void;
}

type Operation = (client: S3Client) => Promise<void>;

const warmObjects = 64;
const listedKeys = 100;

export async function* measureRows(store: Store, setting: Setting): AsyncGenerator<Row> {
  const { rows, clients, objects, warmUpMs, evict } = setting;
  const written: number[] = [];
  const get = (client: S3Client, object: number) => client.verify(keyOf(object), contentOf(object));
  const list = (client: S3Client, after: string) =>
    client.list({ prefix: after.slice(0, 3), after, keysMax: listedKeys });
  const operations: Record<RowName, Operation> = {
    "warm-get": (client) => get(client, randomInt(Math.min(objects, warmObjects))),
    get: (client) => get(client, randomInt(objects)),
    head: (client) => client.head(keyOf(randomInt(objects))),
    put: async (client) => {
      const object = randomInt(objects, 2 ** 47);
      await client.put(keyOf(object), contentOf(object));
      written.push(object);
    },
    delete: (client) => client.delete(keyOf(written.shift() ?? objects)),
    list: (client) => list(client, keyOf(randomInt(objects))),
  };
  const load = { kib: 0, inFlight: clients };
  const warmUp: Operation = async (client) => {
    for (const row of ["put", "get", "head", "warm-get", "delete"] as const) await operations[row](client);
  };
  await run(store, warmUp, { ...load, durationMs: warmUpMs });
  await untilCollected();
  for (const row of rows) {
    if (row === "warm-get") await run(store, operations[row], { ...load, durationMs: warmUpMs / 2 });
    else evict();
    yield { row, ...(await measure(store, operations[row], setting, row === "delete" ? written.length : Infinity)) };
  }
  await run(store, operations.delete, { ...load, durationMs: Infinity, requestsMax: written.length });
}

async function measure(
  store: Store,
  operation: Operation,
  setting: Setting,
  requestsMax: number,
): Promise<Omit<Row, "row">> {
  const { clients: inFlight, measureMs: durationMs, statPath } = setting;
  const latencies: number[] = [];
  const timed: Operation = async (client) => {
    const sinceMs = performance.now();
    await operation(client);
    latencies.push(performance.now() - sinceMs);
  };
  const blockedBefore = await blockingReads();
  const before = diskReads(statPath);
  const result = await run(store, timed, { kib: 0, inFlight, durationMs, requestsMax });
  const after = diskReads(statPath);
  return {
    perSecond: result.unitsPerSecond,
    p99Ms: latencies.sort((a, b) => a - b)[Math.floor(latencies.length * 0.99)] ?? NaN,
    serverMicroseconds: result.serverMicroseconds,
    readsPerRequest: (after.count - before.count) / latencies.length,
    readsInFlight: (after.waitedMs - before.waitedMs) / (after.atMs - before.atMs),
    blockingReads: (await blockingReads()) - blockedBefore,
    anonymousBytes: store.pids.reduce((sum, pid) => sum + (residentMemory(pid)?.ownBytes ?? NaN), 0),
    failed: result.failed,
    firstError: result.firstError,
  };
}

function diskReads(statPath: string): { readonly count: number; readonly waitedMs: number; readonly atMs: number } {
  const fields = readFileSync(statPath, "utf8").trim().split(/\s+/);
  return { count: Number(fields[0]), waitedMs: Number(fields[3]), atMs: performance.now() };
}
