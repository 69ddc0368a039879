/** Fills a volume. Ours gets versions, a snapshot and large objects through its server, and the small ones directly. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { connect, logIn, type QuorumFs } from "@quorumfs/client";
import { inlineBytesMax } from "@quorumfs/core";
import { DiskKey } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { retry } from "../peer-processes.js";
import { bucket, S3Client } from "../s3/client.js";
import { run } from "../s3/workload.js";
import { inParallel } from "../scenarios.js";
import { attributesOf, contentOf, keyOf } from "./objects.js";
import { keyFileIn, secretIn, startServer, type StoreName } from "./server.js";
import { writeSmallRecords } from "./small-records.js";
import { startThree } from "./three-servers.js";

/** For each file of the bucket `history`, which has three versions of it, and a snapshot of the first. */
const objectsPerVersionedFile = 500;
const countTimeoutMs = 1_800_000;

interface GenerateOptions {
  readonly volume: string;
  readonly objects: number;
  readonly isThree: boolean;
  readonly baseline: string | undefined;
}

export async function generate(name: StoreName, options: GenerateOptions): Promise<void> {
  if (name === "minio" || options.isThree) return fillThroughS3(name, options);
  const { volume, objects } = options;
  if (name === "encrypted") writeFileSync(keyFileIn(volume), randomBytes(32).toString("hex"), { mode: 0o600 });
  const [uploaded, small]: [number[], number[]] = [[0], []];
  for (let object = 1; object < objects; object += 1)
    (contentOf(object).length > inlineBytesMax ? uploaded : small).push(object);
  await withClient(name, options, async (client) => {
    await writeHistory(client, Math.ceil(objects / objectsPerVersionedFile));
    await client.buckets.create(bucket);
    for (const object of uploaded) await put(client, `${bucket}/${keyOf(object)}`, contentOf(object));
  });
  await writeSmallRecords(volume, small);
  await withClient(name, options, (client) => retry(() => requireCounted(client), 1000, countTimeoutMs));
}

async function requireCounted(client: QuorumFs): Promise<void> {
  const { isCounting, missing } = await client.checkup.space();
  if (isCounting || missing.length > 0) throw new Error("the server has not counted its records");
}

async function fillThroughS3(name: StoreName, options: GenerateOptions): Promise<void> {
  await using store = await (options.isThree ? startThree(name, options.volume) : startServer(name, options));
  for (const endpoint of store.endpoints.slice(0, 1)) {
    using client = new S3Client(endpoint, store.credentials);
    await retry(() => client.createBucket());
  }
  let next = 0;
  const putNext = (client: S3Client): Promise<void> => {
    const object = next++;
    return retry(() => client.put(keyOf(object), contentOf(object)));
  };
  // Each run has new clients, whose signatures are fresh.
  for (let left = options.objects; left > 0; left = options.objects - next) {
    const { firstError } = await run(store, putNext, { kib: 0, inFlight: 32, durationMs: 60_000, requestsMax: left });
    if (firstError !== undefined) throw new Error(firstError);
    process.stdout.write(`  ${next} objects at ${process.uptime().toFixed(0)} s\n`);
  }
}

async function withClient(
  name: StoreName,
  options: GenerateOptions,
  use: (client: QuorumFs) => Promise<void>,
): Promise<void> {
  await using _server = await startServer(name, options);
  const endpoint = "127.0.0.1:7000";
  const diskKey = await DiskKey.read({
    encryptWith: name === "encrypted" ? keyFileIn(options.volume) : "",
    oldKey: "",
  });
  const { key } = ClusterSecret.read(secretIn(options.volume), diskKey);
  await using client = await retry(async () => connect({ endpoints: [endpoint], login: await logIn(endpoint, key) }));
  await use(client);
}

async function writeHistory(client: QuorumFs, files: number): Promise<void> {
  await client.buckets.create("history", { versioning: "enabled" });
  for (const version of [0, 1, 2]) {
    await inParallel(files, (file) => put(client, `history/${keyOf(file)}.doc`, contentOf(file + version)));
    if (version === 0) await retry(() => client.snapshots.create("history", { name: "first" }));
  }
}

function put(client: QuorumFs, name: string, content: Buffer): Promise<unknown> {
  return retry(() => client.put(name, content, { attributes: attributesOf(content) }));
}
