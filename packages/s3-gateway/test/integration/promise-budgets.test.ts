/**
 * How many promises a request costs the gateway and three DataNodes together. They stand for layers, hops and turns of
 * the event loop, and unlike CPU time, their number hardly depends on the machine.
 *
 * A slow machine can only add to a count: heartbeats, retries, waits for memory. So the best of several rounds decides.
 */
import { randomBytes } from "node:crypto";
import { Agent, request } from "node:http";
import { promiseHooks } from "node:v8";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { AccessKeys, parseAccessRule, silentLog } from "@quorumfs/core";
import { startCluster } from "@quorumfs/local-cluster";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";

const roundsMax = 15;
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

/** Makes no promises of its own per request. @returns promises per request; Infinity if one has failed */
async function promisesOf({ method, body, prefix, clients, requests }: Load): Promise<number> {
  let [promises, next, hasFailed] = [0, 0, false];
  const send = (done: () => void): void => {
    if (next === requests) return done();
    request(`http://${gateway.address}/files/${prefix}/${next++}`, { method, agent }, (response) => {
      hasFailed ||= response.statusCode !== 200;
      response.resume().on("close", () => send(done));
    }).end(method === "PUT" ? body : undefined);
  };
  const stopCounting = promiseHooks.onInit(() => void (promises += 1));
  await Promise.all(Array.from({ length: clients }, () => new Promise<void>(send)));
  stopCounting();
  return hasFailed ? Infinity : promises / requests;
}

test.each([
  ["PUT", 100, 79],
  ["PUT", 256, 750],
  ["PUT", 8192, 2600],
  ["GET", 256, 130],
  ["GET", 8192, 560],
] as const)(
  "a %s of %i KiB takes at most %i promises",
  async (method, kib, budget) => {
    const size = kib > 1024 ? { clients: 2, requests: 4 } : { clients: 16, requests: 96 };
    const load = { ...size, body: randomBytes(kib * 1024), prefix: `${method}-${kib}` };
    if (method === "GET") await promisesOf({ ...load, method: "PUT" });
    let fewest = Infinity;
    for (let round = 0; round < roundsMax && fewest > budget; round += 1) {
      const prefix = method === "GET" ? load.prefix : `${load.prefix}/${round}`;
      fewest = Math.min(fewest, await promisesOf({ ...load, method, prefix }));
    }
    expect(fewest).toBeLessThanOrEqual(budget);
    // The counter works.
    expect(fewest).toBeGreaterThan(10);
  },
  600_000,
);
