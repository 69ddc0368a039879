/** The load that every store gets. */
import { randomFillSync, randomInt } from "node:crypto";
import { cpuMicroseconds, proportionalMemoryBytes, watchBusiestThread } from "../proc.js";
import { S3Client } from "./client.js";
import type { Store } from "./quorumfs.js";

export interface Load {
  readonly kib: number;
  readonly inFlight: number;
}

export const operations = ["PUT", "GET", "LIST", "DELETE"] as const;

export interface Plan {
  /** The rows to measure. Objects are written in any case. */
  readonly operations: readonly Measurement["operation"][];
  readonly measureMs: number;
  readonly warmUpMs: number;
  /** Larger objects are uploaded in parts of this size. */
  readonly partBytes?: number | undefined;
  /** Whether the store needs no time to compile its code. */
  readonly isPrecompiled?: boolean;
  /** For measuring a disk: empties its cache. Each object is then read only once, and large ones are deleted too. */
  readonly evict?: (() => void) | undefined;
}

export interface Measurement extends Load {
  readonly operation: (typeof operations)[number];
  /** Requests, or entries of listings. */
  readonly unitsPerSecond: number;
  /** CPU time per unit: of all servers together, and of the load generator. */
  readonly serverMicroseconds: number;
  readonly clientMicroseconds: number;
  /** The part of the servers' time that one thread has used, and that no further core can shorten. */
  readonly busiestThreadMicroseconds: number;
  /** The memory of all servers, when the measurement ends. */
  readonly memoryBytes: number;
  readonly failed: number;
  readonly firstError: string | undefined;
}

/** The most that one load stores, half of it during the warm-up. */
export const loadBytesMax = 2 * 2 ** 30;
export const objectKibMax = 128 * 1024;
const listingsInFlightMax = 4;
/** V8 needs longer than a short warm-up to compile the code for small objects, and again the code for large ones. */
const firstWarmUpFactor = 3;
const firstWarmUpMsMax = 15_000;
/** Objects start this far apart in the pool. It is prime, so that no store finds equal blocks to deduplicate. */
const strideBytes = 786_433;

let pool: Buffer | undefined;

/** Small objects are counted in requests, and are also listed and deleted. Large ones are counted in bytes. */
export function isSmall({ kib }: Load): boolean {
  return kib <= 4;
}

export async function* measureStore(store: Store, loads: readonly Load[], plan: Plan): AsyncGenerator<Measurement> {
  const firstWarmUpMs = Math.max(plan.warmUpMs, Math.min(firstWarmUpMsMax, plan.warmUpMs * firstWarmUpFactor));
  for (const load of loads) {
    const isCold = !plan.isPrecompiled && load === loads.find((other) => isSmall(other) === isSmall(load));
    yield* measureObjects(store, load, { ...plan, warmUpMs: isCold ? firstWarmUpMs : plan.warmUpMs });
  }
}

async function* measureObjects(store: Store, load: Load, plan: Plan): AsyncGenerator<Measurement> {
  const { measureMs, warmUpMs, partBytes = Infinity, operations: wanted, evict } = plan;
  const size = load.kib * 1024;
  const prefix = `${load.kib}x${load.inFlight}/`;
  const keyOf = (object: number) => prefix + String(object).padStart(8, "0");
  const contentOf = contents(size);
  const stored: number[] = [];
  const storedAt = (index: number) => stored[index % stored.length] ?? 0;
  let [puts, gets, deletes] = [0, 0, 0];

  const put: Operation = async (client) => {
    const object = puts++;
    if (size > partBytes) await client.putInParts(keyOf(object), contentOf(object), partBytes);
    else await client.put(keyOf(object), contentOf(object));
    stored.push(object);
  };
  const objectsMax = Math.floor(loadBytesMax / size / 2);
  await run(store, put, { ...load, durationMs: warmUpMs, requestsMax: objectsMax });
  const written = await run(store, put, { ...load, durationMs: measureMs, requestsMax: objectsMax });
  if (wanted.includes("PUT")) yield { operation: "PUT", ...written };

  const get: Operation = (client) => {
    const object = storedAt(gets++);
    return client.verify(keyOf(object), contentOf(object));
  };
  if (wanted.includes("GET")) {
    if (evict) shuffle(stored);
    const readsMax = evict ? stored.length : Infinity;
    await run(store, get, { ...load, durationMs: warmUpMs, requestsMax: Math.floor(readsMax / 4) });
    evict?.();
    yield {
      operation: "GET",
      ...(await run(store, get, { ...load, durationMs: measureMs, requestsMax: readsMax - gets })),
    };
  }
  if (!isSmall(load) && !evict) return;

  const list: Operation = async (client) => {
    const keys = await client.count(prefix);
    if (keys < stored.length) throw new Error(`a listing has ${keys} of ${stored.length} keys`);
    return keys;
  };
  const listings = { ...load, inFlight: Math.min(load.inFlight, listingsInFlightMax) };
  if (wanted.includes("LIST") && isSmall(load)) {
    await run(store, list, { ...listings, durationMs: warmUpMs });
    yield { operation: "LIST", ...(await run(store, list, { ...listings, durationMs: measureMs })) };
  }

  if (!wanted.includes("DELETE")) return;
  const remove: Operation = (client) => client.delete(keyOf(storedAt(deletes++)));
  // The warm-up must leave objects to measure with.
  await run(store, remove, { ...load, durationMs: warmUpMs, requestsMax: Math.floor(stored.length / 2) });
  const deletions = { ...load, durationMs: measureMs, requestsMax: stored.length - deletes };
  yield { operation: "DELETE", ...(await run(store, remove, deletions)) };
}

function shuffle(objects: number[]): void {
  for (const object of objects.splice(0)) objects.splice(randomInt(objects.length + 1), 0, object);
}

/** Gives each object a slice of one random pool, so that making and checking content costs no allocation. */
function contents(size: number): (object: number) => Buffer {
  const bytes = (pool ??= randomFillSync(Buffer.allocUnsafeSlow(2 * objectKibMax * 1024)));
  const first = randomInt(bytes.length);
  return (object) => {
    const start = (first + object * strideBytes) % (bytes.length - size);
    return bytes.subarray(start, start + size);
  };
}

/** Resolves with the number of units completed; by default, one. */
type Operation = (client: S3Client) => Promise<number | void>;

interface RunOptions extends Load {
  readonly durationMs: number;
  readonly requestsMax?: number;
}

/**
 * Starts requests for the duration, and stops the clock when the last one has ended. A fixed window would miscount
 * large objects, of which only a few complete in it.
 */
export async function run(
  store: Store,
  operation: Operation,
  options: RunOptions,
): Promise<Omit<Measurement, "operation">> {
  const { kib, inFlight, durationMs, requestsMax = Infinity } = options;
  const { endpoints, credentials, pids } = store;
  let [requests, units, failed] = [0, 0, 0];
  let firstError: string | undefined;
  const serversBefore = cpuMicroseconds(pids) ?? NaN;
  const busiestThread = watchBusiestThread(pids);
  const ownBefore = process.cpuUsage();
  const startedAt = performance.now();
  const workers = endpoints.flatMap((endpoint, index) => {
    const share = Math.ceil((inFlight - index) / endpoints.length);
    return Array.from({ length: share }, async () => {
      using client = new S3Client(endpoint, credentials);
      while (performance.now() - startedAt < durationMs && requests++ < requestsMax) {
        try {
          const done = await operation(client);
          units += done ?? 1;
        } catch (error) {
          failed += 1;
          firstError ??= String(error);
        }
      }
    });
  });
  await Promise.all(workers);
  const elapsedMs = performance.now() - startedAt;
  const own = process.cpuUsage(ownBefore);
  return {
    kib,
    inFlight,
    unitsPerSecond: (units * 1000) / elapsedMs,
    serverMicroseconds: ((cpuMicroseconds(pids) ?? NaN) - serversBefore) / units,
    clientMicroseconds: (own.user + own.system) / units,
    busiestThreadMicroseconds: busiestThread() / units,
    memoryBytes: proportionalMemoryBytes(pids),
    failed,
    firstError,
  };
}
