/**
 * How many promises a request costs the gateway and three DataNodes together. They stand for layers, hops and turns of
 * the event loop, and unlike CPU time, their number hardly depends on the machine.
 *
 * A slow machine can only add to a count, in three ways, and none of them may fail the test:
 * - Heartbeats and timers go on meanwhile. What the idle cluster makes in the same time is subtracted.
 * - Commits are shared by chance. The best of several rounds decides.
 * - A request that takes long is served in other ways: in small pieces, or without receipts. A round with such a request
 *   can pass the test, but not fail it.
 */
import { randomBytes } from "node:crypto";
import { Agent, request } from "node:http";
import { setTimeout } from "node:timers/promises";
import { promiseHooks } from "node:v8";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { AccessKeys, noop, parseAccessRule, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";
import { startCluster } from "@quorumfs/test-support";

const roundsMax = 12;
/** The test fails if this many rounds without a slow request miss the budget, and none meets it. */
const missesMax = 6;
/** Below the 500 ms after which a DataNode takes its caller for slow. */
const slowRequestMs = 450;
/** No further round begins after this time. */
const testMsMax = 15_000;
const agent = new Agent({ keepAlive: true });
let cluster: Awaited<ReturnType<typeof startCluster>>;
let gateway: Awaited<ReturnType<typeof startS3Gateway>>;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 8 }, timeoutMs: 120_000 });
  const credentials = new AccessKeys();
  credentials.install({ credentials: [], anonymousRules: [parseAccessRule("all:*")] });
  const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
  gateway = await startS3Gateway({ config: s3GatewayConfig({}), fs: await cluster.client(), credentials, ...ports });
}, 180_000);

afterAll(async () => {
  agent.destroy();
  await gateway?.close();
  await cluster?.close();
});

interface Load {
  readonly method: "PUT" | "GET";
  readonly body: Buffer;
  readonly prefix: string;
  readonly clients: number;
  readonly requests: number;
}

async function countDuring(action: () => Promise<unknown>) {
  let promises = 0;
  const sinceMs = performance.now();
  const stopCounting = promiseHooks.onInit(() => void (promises += 1));
  await action();
  stopCounting();
  return { promises, elapsedMs: performance.now() - sinceMs };
}

/** Makes no promises of its own per request. */
async function run({ method, body, prefix, clients, requests }: Load) {
  let [next, failures, longestMs] = [0, 0, 0];
  const send = (done: () => void): void => {
    if (next === requests) return done();
    const sinceMs = performance.now();
    const onEnd = (isOk: boolean): void => {
      longestMs = Math.max(longestMs, performance.now() - sinceMs);
      if (!isOk) failures += 1;
      send(done);
    };
    let isOk = () => false;
    request(`http://${gateway.address}/files/${prefix}/${next++}`, { method, agent }, (response) => {
      isOk = () => response.statusCode === 200 && response.complete;
      response.on("error", noop).resume();
    })
      .on("error", noop)
      .on("close", () => onEnd(isOk()))
      .end(method === "PUT" ? body : undefined);
  };
  const count = await countDuring(() => Promise.all(Array.from({ length: clients }, () => new Promise<void>(send))));
  return { ...count, hasFailed: failures > 0, isSlow: longestMs > slowRequestMs };
}

/** Whole seconds, since that is the period of most timers. The first lets the work of earlier requests end. */
async function idlePromisesPerMs(): Promise<number> {
  await setTimeout(1000);
  const { promises, elapsedMs } = await countDuring(() => setTimeout(1000));
  return promises / elapsedMs;
}

test.each([
  ["PUT", 100, 79],
  ["PUT", 256, 250],
  ["PUT", 8192, 600],
  ["GET", 256, 70],
  ["GET", 8192, 150],
] as const)(
  "a %s of %i KiB takes at most %i promises",
  async (method, kib, budget) => {
    const size = kib > 1024 ? { clients: 2, requests: 6 } : { clients: 16, requests: 96 };
    const load = { ...size, body: randomBytes(kib * 1024), prefix: `${method}-${kib}` };
    // Also opens the connections, and lets the client learn that they are fast.
    for (let round = 0; round < roundsMax && (await run({ ...load, method: "PUT" })).hasFailed;) round += 1;
    const untilMs = performance.now() + testMsMax;
    const misses: number[] = [];
    let idleRate: number | undefined;
    for (let round = 0; round < roundsMax && performance.now() < untilMs; round += 1) {
      const prefix = method === "GET" ? load.prefix : `${load.prefix}/${round}`;
      const { promises, elapsedMs, hasFailed, isSlow } = await run({ ...load, method, prefix });
      // The counter works.
      expect(promises).toBeGreaterThan(load.requests);
      if (promises > budget * load.requests) idleRate ??= await idlePromisesPerMs();
      const perRequest = hasFailed ? Infinity : (promises - (idleRate ?? 0) * elapsedMs) / load.requests;
      if (perRequest <= budget) return;
      if (!isSlow) misses.push(perRequest);
    }
    if (misses.length >= missesMax) expect(Math.min(...misses)).toBeLessThanOrEqual(budget);
    else console.warn(`this machine is too slow to judge a ${method} of ${kib} KiB`);
  },
  600_000,
);
