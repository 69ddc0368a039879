/** `npm run bench -- policies`: what a policy, and many users, cost a small download. */
import { tmpdir } from "node:os";
import { parseArgs } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import { compare } from "../comparison.js";
import { describeMachine } from "../machine.js";
import { writeResults } from "../results-file.js";
import { inParallel } from "../scenarios.js";
import { bucket, type Credentials } from "./client.js";
import { startPlaintext, type Store } from "./quorumfs.js";
import { type Measurement, run } from "./workload.js";

const usage = `npm run bench -- policies [options]

Starts two clusters with an S3 gateway each, and downloads objects of 4 KiB from them in turns. One has a single key with
a rule. The other has many users, and its key gets a policy of 20 statements from a group.

  --users N            users of the second cluster (default 10,000)
  --turns N            pairs of measurements, of one second each (default 20)
  --name NAME          write bench/results/NAME.json (default: policies)
`;

const load = { kib: 4, inFlight: 64 };
const objects = 1000;
const statements = 20;
const warmUpMs = 10_000;
const content = Buffer.alloc(load.kib * 1024, 1);

export async function benchPolicies(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      users: { type: "string", default: "10000" },
      turns: { type: "string", default: "20" },
      name: { type: "string", default: "policies" },
      help: { type: "boolean", default: false },
    },
  });
  const [users, turns] = [Number(values.users), Number(values.turns)];
  if (values.help || !(users >= 1 && turns >= 2)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const about = { benchmark: "policies", startedAt: new Date().toISOString(), machine: describeMachine(), users };
  const options = { directory: tmpdir(), gateways: 1 };
  await using plain = await startPlaintext(options);
  await using governed = await startPlaintext({ ...options, keyFor: (client) => createUsers(client, users) });
  for (const store of [plain, governed]) await prepare(store);
  const pairs: Record<"on" | "off", Omit<Measurement, "operation">>[] = [];
  for (let turn = 0; turn < turns; turn += 1) {
    const first = turn % 2 === 0 ? await download(plain, 1000) : undefined;
    pairs.push({ on: await download(governed, 1000), off: first ?? (await download(plain, 1000)) });
  }
  const ratioOf = (field: "unitsPerSecond" | "serverMicroseconds") => {
    const { ratio, from, to } = compare(pairs.map(({ on, off }) => ({ on: on[field], off: off[field] })));
    return { ratio, from, to };
  };
  const ratios = { rate: ratioOf("unitsPerSecond"), serverCpu: ratioOf("serverMicroseconds") };
  const failed = pairs.reduce((sum, { on, off }) => sum + on.failed + off.failed, 0);
  console.table(ratios);
  await writeResults(values.name, { ...about, ...ratios, failed, pairs });
  if (failed > 0) process.exitCode = 1;
}

/** All statements are about downloads, and only the last one allows these. The first two have conditions to check. */
async function createUsers(client: QuorumFs, users: number): Promise<Credentials> {
  const statement = (Effect: string, path: string, Condition?: object) => ({
    ...{ Effect, Action: "s3:Get*", Resource: `arn:aws:s3:::${bucket}/${path}`, Condition },
  });
  const Statement = [
    statement("Deny", "*", { NotIpAddress: { "aws:SourceIp": ["10.0.0.0/8", "127.0.0.0/8"] } }),
    statement("Deny", "*", { DateGreaterThan: { "aws:CurrentTime": "2200-01-01" } }),
    ...Array.from({ length: statements - 3 }, (_, index) =>
      statement(index % 2 ? "Allow" : "Deny", `*/team-${index}/*`),
    ),
    statement("Allow", "home/${aws:username}/*"),
  ];
  await client.access.setPolicy("bench", JSON.stringify({ Version: "2012-10-17", Statement }));
  await client.access.setGroup("staff", { allow: [`write:${bucket}`], policies: ["bench"] });
  await inParallel(users - 1, (index) => client.keys.create(`user-${index}`, { groups: ["staff"], timeoutMs: 60_000 }));
  return client.keys.create("bench", { groups: ["staff"] });
}

async function prepare(store: Store): Promise<void> {
  let next = 0;
  await run(store, (client) => client.put(keyOf(next++), content), {
    ...load,
    durationMs: 60_000,
    requestsMax: objects,
  });
  await download(store, warmUpMs);
}

function download(store: Store, durationMs: number): Promise<Omit<Measurement, "operation">> {
  let next = 0;
  return run(store, (client) => client.verify(keyOf(next++ % objects), content), { ...load, durationMs });
}

function keyOf(object: number): string {
  return `home/bench/${object}`;
}
