/** How fast an idle cluster gives a DataNode the files that were uploaded while it was down. */
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import { join } from "node:path";
import { type Cost, shared } from "@quorumfs/testkit";
import { BenchCluster } from "../bench-cluster.js";
import { untilInSync } from "./in-sync.js";

const files = 3000;
const fileBytes = 200 * 1024;
const inFlight = 32;

const basis = "real processes";
const result = shared(measure);

export const catchUpRateCosts: readonly Cost[] = [
  line("uploads a second, to three nodes", ({ uploadMs }) => (1000 * files) / uploadMs),
  line("uploads a second, while one is down", ({ missedMs }) => (1000 * files) / missedMs),
  line("caught up a second", ({ catchUpMs }) => (1000 * files) / catchUpMs),
  { ...line("time to catch up against time to upload", ({ catchUpMs, uploadMs }) => catchUpMs / uploadMs), goal: 1 },
  line("bytes of records and indexes for each", ({ metadataBytes }) => metadataBytes),
];

function line(name: string, figureOf: (measured: Awaited<ReturnType<typeof measure>>) => number): Cost {
  return { name: `files of 200 KiB: ${name}`, basis, goal: undefined, measure: () => result().then(figureOf) };
}

async function measure() {
  await using cluster = await BenchCluster.start({});
  await using client = await cluster.connect();
  const content = randomBytes(fileBytes);
  const upload = async (count: number) => {
    const startedAt = performance.now();
    let left = count;
    const send = async () => {
      while (left-- > 0) await client.put(`files/photos/${randomBytes(10).toString("hex")}.jpg`, content);
    };
    await Promise.all(Array.from({ length: inFlight }, send));
    return performance.now() - startedAt;
  };
  const storeBytes = () => statSync(join(cluster.directory, "datanode-1", "records", "data.mdb")).size;
  await upload(files);
  const bytesBefore = storeBytes();
  const uploadMs = await upload(files);
  let missedMs = 0;
  await cluster.restart(2, async () => void (missedMs = await upload(files)));
  const startedAt = performance.now();
  await untilInSync(client, 3 * files);
  const catchUpMs = performance.now() - startedAt;
  return { uploadMs, missedMs, catchUpMs, metadataBytes: (storeBytes() - bytesBefore) / (2 * files) };
}
