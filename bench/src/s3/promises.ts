/**
 * `npm run bench -- promises`: how many promises a request costs the gateway and three DataNodes together. They stand
 * for layers, hops and turns of the event loop, and vary much less with the machine than CPU time does.
 *
 * A slow machine can only add to a count: timers go on, fewer commits are shared, and a slow request is served in
 * smaller fragments. So the idle cluster's promises are subtracted, and the best round counts.
 */
import { randomBytes } from "node:crypto";
import { Agent, request } from "node:http";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { promiseHooks } from "node:v8";
import { AccessKeys, parseAccessRule, silentLog } from "@quorumfs/core";
import { startCluster } from "@quorumfs/local-cluster";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";
import { describeMachine } from "../machine.js";
import { writeResults } from "../results-file.js";

const usage = `npm run bench -- promises [options]

Counts the promises of S3 requests, with a gateway and three DataNodes in this process, and compares them with budgets.

  --rounds N           the best of this many counts (default 12)
  --name NAME          write bench/results/NAME.json (default: promises)
`;

const budgets = [
  { method: "PUT", kib: 100, budget: 79 },
  { method: "PUT", kib: 256, budget: 250 },
  { method: "PUT", kib: 8192, budget: 600 },
  { method: "GET", kib: 256, budget: 70 },
  { method: "GET", kib: 8192, budget: 150 },
] as const;

/** A busy machine answers SlowDown. A retry only adds to the count of its round. */
const retriesPerRequest = 10;

interface Load {
  readonly method: "PUT" | "GET";
  readonly body: Buffer;
  /** Each request adds its number. */
  readonly url: string;
  readonly agent: Agent;
  readonly clients: number;
  readonly requests: number;
}

export async function benchPromises(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      rounds: { type: "string", default: "12" },
      name: { type: "string", default: "promises" },
      help: { type: "boolean", default: false },
    },
  });
  const rounds = Number(values.rounds);
  if (values.help || !(rounds >= 1)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const about = { benchmark: "promises", startedAt: new Date().toISOString(), machine: describeMachine() };
  await using cluster = await startCluster({ nodes: 3, superNode: { partitions: 8 }, timeoutMs: 120_000 });
  const credentials = new AccessKeys();
  credentials.install({ clusterId: "", revision: 0, credentials: [], anonymousRules: [parseAccessRule("all:*")] });
  const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
  const fs = await cluster.client();
  const gateway = await startS3Gateway({ config: s3GatewayConfig({}), fs, credentials, ...ports });
  const agent = new Agent({ keepAlive: true });
  const rows = [];
  try {
    for (const { method, kib, budget } of budgets) {
      const size = kib > 1024 ? { clients: 2, requests: 6 } : { clients: 16, requests: 96 };
      const url = `http://${gateway.address}/files/${method}-${kib}`;
      const promises = await fewestPerRequest({ ...size, method, url, agent, body: randomBytes(kib * 1024) }, rounds);
      rows.push({ method, kib, promises, budget, isWithinBudget: promises <= budget });
    }
  } finally {
    agent.destroy();
    await gateway.close();
  }
  console.table(rows);
  await writeResults(values.name, { ...about, rows });
}

async function fewestPerRequest(load: Load, rounds: number): Promise<number> {
  // Also opens the connections, and lets the client learn that they are fast.
  await send({ ...load, method: "PUT" });
  const counts = [];
  for (let round = 0; round < rounds; round += 1) {
    const url = load.method === "GET" ? load.url : `${load.url}-${round}`;
    counts.push(await countDuring(() => send({ ...load, url })));
  }
  // Whole seconds, since that is the period of most timers. The first lets the work of earlier requests end.
  await setTimeout(1000);
  const idle = await countDuring(() => setTimeout(1000));
  const own = counts.map(({ promises, elapsedMs }) => promises - (idle.promises * elapsedMs) / idle.elapsedMs);
  return Math.round(Math.min(...own) / load.requests);
}

async function countDuring(action: () => Promise<unknown>) {
  let promises = 0;
  const sinceMs = performance.now();
  const stopCounting = promiseHooks.onInit(() => void (promises += 1)) as () => void;
  await action().finally(stopCounting);
  return { promises, elapsedMs: performance.now() - sinceMs };
}

/** Makes no promises of its own per request. */
async function send({ method, body, url, agent, clients, requests }: Load): Promise<void> {
  let [next, retriesLeft] = [0, retriesPerRequest * requests];
  const sendNext = (resolve: () => void, reject: (error: Error) => void, number = next++): void => {
    if (number >= requests) return resolve();
    request(`${url}/${number}`, { method, agent }, (response) => {
      response.on("error", reject).resume();
      if (response.statusCode === 200) response.on("end", () => sendNext(resolve, reject));
      else if (response.statusCode === 503 && retriesLeft-- > 0) sendNext(resolve, reject, number);
      else reject(new Error(`a ${method} got the status ${response.statusCode}`));
    })
      .on("error", reject)
      .end(method === "PUT" ? body : undefined);
  };
  await Promise.all(Array.from({ length: clients }, () => new Promise<void>(sendNext)));
}
