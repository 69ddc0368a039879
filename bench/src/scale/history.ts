/** What S3 requests cost the servers in an object of many parts, and after many deletes. */
import { hash, randomBytes } from "node:crypto";
import { tmpdir } from "node:os";
import type { QuorumFs } from "@quorumfs/client";
import { assert, attributeOfEnvelope, Semaphore } from "@quorumfs/core";
import { PartEncryption, partsKeyOf, sealedAttributeOf, systemRandom, wrapForCustomer } from "@quorumfs/platform";
import { type Cost, growth, shared } from "@quorumfs/testkit";
import { threadMicroseconds } from "../proc.js";
import { bucket, S3Client } from "../s3/client.js";
import { startPlaintext, type Store } from "../s3/quorumfs.js";

const partCounts = [100, 10_000];
const deleteCounts = [3000, 30_000];
const part = randomBytes(4096);
const inFlight = 64;
const rounds = 9;

const random = systemRandom();
const customerKey = randomBytes(32);
const customerHeaders = [
  "x-amz-server-side-encryption-customer-algorithm:AES256",
  `x-amz-server-side-encryption-customer-key:${customerKey.toString("base64")}`,
  `x-amz-server-side-encryption-customer-key-md5:${hash("md5", customerKey, "base64")}`,
  "x-forwarded-proto:https",
];

const partLabels = partCounts.map((count) => `${count.toLocaleString("en")} parts`);
const deleteLabels = deleteCounts.map((count) => `${count.toLocaleString("en")} fresh deletes`);

export const historyCosts: readonly Cost[] = [
  ...lines({ name: "a ranged GET", goal: 1.3 }, partLabels, () => measureGets({ encrypts: false })),
  ...lines({ name: "an encrypted ranged GET", goal: 1.3 }, partLabels, () => measureGets({ encrypts: true })),
  ...lines({ name: "an empty listing", goal: undefined }, deleteLabels, measureListings),
];

function lines(
  { name, goal }: Pick<Cost, "name" | "goal">,
  labels: readonly string[],
  measure: () => Promise<readonly number[]>,
): readonly Cost[] {
  const results = shared(measure);
  return growth(
    { name: `history: CPU ms for ${name}`, basis: "real processes", goal },
    labels.map((label, index) => ({ label, measure: async () => (await results())[index] ?? NaN })),
  );
}

async function measureGets({ encrypts }: { readonly encrypts: boolean }): Promise<readonly number[]> {
  const gatewayArgs = ["--trusted-proxy", "127.0.0.1"];
  await using store = await startPlaintext({ directory: tmpdir(), replicas: 1, gateways: 1, gatewayArgs });
  await using client = await store.connect();
  for (const count of partCounts) await uploadParts(client, { count, encrypts });
  return await cpuMsOf(store, { settings: partCounts, perRound: 300 }, (s3, count) => {
    // The same number of places in each object, so that caches of content favor neither.
    const offset = Math.floor(Math.random() * 100) * (count / 100) * part.length;
    const range = `range:bytes=${offset}-${offset + part.length - 1}`;
    return s3.verify(String(count), part, [range, ...(encrypts ? customerHeaders : [])]);
  });
}

/** Through the SDK, because 10,000 parts of S3's smallest size would take 50 GiB. */
async function uploadParts(client: QuorumFs, { count, encrypts }: { count: number; encrypts: boolean }): Promise<void> {
  const [name, uploadId, dataKey] = [`${bucket}/${count}`, randomBytes(16).toString("hex"), randomBytes(32)];
  const encrypted = (number: number) => {
    const encryption = new PartEncryption(dataKey, { number, size: part.length }, random);
    return Buffer.concat([...encryption.push(part), ...encryption.end()]);
  };
  const parts = await repeat(count, (number) =>
    client.uploads.part(name, { uploadId, number, content: encrypts ? encrypted(number) : part }),
  );
  const wrapped = wrapForCustomer(dataKey, { key: customerKey, random });
  const attributes = {
    ...attributeOfEnvelope({ kind: "customer", wrapped }),
    ...sealedAttributeOf(partsKeyOf(dataKey), { parts: parts.map(({ number }) => ({ number, size: part.length })) }),
  };
  await client.uploads.complete(name, { uploadId, parts, ...(encrypts && { attributes, ciphertext: true }) });
}

async function measureListings(): Promise<readonly number[]> {
  await using store = await startPlaintext({ directory: tmpdir(), gateways: 1 });
  await using client = await store.connect();
  for (const count of deleteCounts) {
    await repeat(count, (number) => client.put(`${bucket}/${count}/${number}`, "x"));
    await repeat(count, (number) => client.delete(`${bucket}/${count}/${number}`));
  }
  return await cpuMsOf(store, { settings: deleteCounts, perRound: 3 }, async (s3, count) => {
    assert((await s3.count(`${count}/`)) === 0, "all files were deleted");
  });
}

/** The servers' CPU time for a request in each setting. The settings take turns, and the median round counts. */
async function cpuMsOf(
  { endpoints: [endpoint], credentials, pids }: Store,
  { settings, perRound }: { readonly settings: readonly number[]; readonly perRound: number },
  request: (s3: S3Client, setting: number) => Promise<void>,
): Promise<readonly number[]> {
  assert(endpoint !== undefined, "the store has a gateway");
  using s3 = new S3Client(endpoint, credentials);
  const samples = new Map<number, number[]>(settings.map((setting) => [setting, []]));
  for (let round = 0; round < rounds; round += 1) {
    for (const [setting, cpuMs] of samples) {
      const before = threadMicroseconds(pids);
      for (let sent = 0; sent < perRound; sent += 1) await request(s3, setting);
      cpuMs.push((threadMicroseconds(pids) - before) / 1000 / perRound);
    }
  }
  return [...samples.values()].map((cpuMs) => cpuMs.sort((a, b) => a - b)[rounds >> 1] ?? NaN);
}

/** @param run gets the numbers from 1 to `count` */
function repeat<Result>(count: number, run: (number: number) => Promise<Result>): Promise<Result[]> {
  const slots = new Semaphore({ unitsMax: inFlight });
  return Promise.all(Array.from({ length: count }, (_, index) => slots.run(() => run(index + 1))));
}
