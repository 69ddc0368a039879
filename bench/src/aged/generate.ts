/**
 * Fills a volume through the real server, so that its store has all that use would leave: scattered pages, digests, spare
 * records. Ours is filled through the SDK, which takes a fraction of the time that S3 would.
 */
import { hash, randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, logIn } from "@quorumfs/client";
import { attributeOfFacts } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { retry } from "../peer-processes.js";
import { bucket, S3Client } from "../s3/client.js";
import type { Store } from "../s3/quorumfs.js";
import { run } from "../s3/workload.js";
import { inParallel } from "../scenarios.js";
import { contentOf, keyOf } from "./objects.js";
import { keyFileIn, startServer, type StoreName } from "./server.js";

/** For each file of the bucket `history`, which has three versions of it, and a snapshot of the first. */
const objectsPerVersionedFile = 100;
const progressEvery = 50_000;

export async function generate(
  name: StoreName,
  options: { readonly volume: string; readonly objects: number; readonly baseline: string | undefined },
): Promise<void> {
  const { volume, objects } = options;
  if (name === "encrypted") writeFileSync(keyFileIn(volume), randomBytes(32).toString("hex"), { mode: 0o600 });
  await using store = await startServer(name, options);
  for (const endpoint of store.endpoints) {
    using client = new S3Client(endpoint, store.credentials);
    await retry(() => client.createBucket());
  }
  await (name === "minio" ? fillThroughS3(store, objects) : fillThroughSdk(volume, objects));
}

async function fillThroughS3(store: Store, objects: number): Promise<void> {
  let next = 0;
  const put = (client: S3Client): Promise<void> => {
    const object = next++;
    showProgress(object);
    return client.put(keyOf(object), contentOf(object));
  };
  // Each run has new clients, whose signatures are fresh.
  for (let left = objects; left > 0; left = objects - next) {
    const { firstError } = await run(store, put, { kib: 0, inFlight: 32, durationMs: 60_000, requestsMax: left });
    if (firstError !== undefined) throw new Error(firstError);
  }
}

async function fillThroughSdk(volume: string, objects: number): Promise<void> {
  const endpoint = "127.0.0.1:7000";
  const login = await logIn(endpoint, ClusterSecret.read(join(volume, "data/_quorumfs/secret")).key);
  await using client = await connect({ endpoints: [endpoint], login });
  const put = (name: string, content: Buffer): Promise<unknown> => {
    const attributes = attributeOfFacts(hash("sha256", content), { etag: hash("md5", content) });
    return retry(() => client.put(name, content, { attributes }));
  };
  await client.buckets.create("history", { versioning: "enabled" });
  const versionedFiles = Math.ceil(objects / objectsPerVersionedFile);
  for (const version of [0, 1, 2]) {
    await inParallel(versionedFiles, (file) => put(`history/${keyOf(file)}`, contentOf(file + version)));
    if (version === 0) await retry(() => client.snapshots.create("history", { name: "first" }));
  }
  await inParallel(objects, (object) => {
    showProgress(object);
    return put(`${bucket}/${keyOf(object)}`, contentOf(object));
  });
}

function showProgress(object: number): void {
  if (object > 0 && object % progressEvery === 0)
    process.stdout.write(`  ${object} objects at ${process.uptime().toFixed(0)} s\n`);
}
