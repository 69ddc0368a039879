/** Sends the same generated requests to a real MinIO and to our server. CONTRIBUTING.md says how to run fresh seeds. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { describeWith } from "@quorumfs/test-support/needs";
import { cases } from "./requests/cases.js";
import { Comparison } from "./requests/comparison.js";
import { describe, kindOf } from "./requests/mismatch.js";
import { domain } from "./requests/wire.js";
import { isCollecting, isFresh, searchOf } from "./seeds.js";
import { host, type Store, type StoreName, startStore } from "./stores.js";

const { seeds, timeoutMs } = searchOf({ fixedSeedCount: 12, soakMinutes: 3 });
const casesPerSeed = 10;
/** Much of a case's time goes to waiting for disks and heartbeats, so several seeds run at once. */
const laneCount = 8;

describeWith("minio")("beside MinIO", () => {
  const cleanUp = new AsyncDisposableStack();
  let comparison: Comparison;
  const kindsFound = new Set<string>();

  async function start(name: StoreName): Promise<Store> {
    const store = await startStore(name, ({ port }) => ({
      args: ["server", "data", "--address", `${host}:${port}`],
      variables: { MINIO_DOMAIN: domain, QUORUMFS_MINIO_RULES: "true" },
    }));
    if (!cleanUp.use(store).isServing) throw new Error(store.output());
    return store;
  }

  /** Fails with the shortest case that it finds. With `QUORUMFS_TEST_COLLECT`, it prints each new kind and goes on. */
  async function play(seed: number): Promise<void> {
    const property = fc.property(fc.noBias(cases), async (generated) => {
      for (const mismatch of await comparison.run(generated)) {
        if (!isCollecting) throw new Error(describe(mismatch));
        if (!kindsFound.has(kindOf(mismatch))) process.stderr.write(`seed ${seed}: ${describe(mismatch)}\n`);
        kindsFound.add(kindOf(mismatch));
      }
    });
    await fc.assert(property, { seed, numRuns: casesPerSeed });
    if (isFresh) process.stderr.write(`after seed ${seed}: ${JSON.stringify(comparison.counts)}\n`);
  }

  beforeAll(async () => {
    comparison = cleanUp.use(new Comparison({ minio: await start("minio"), ours: await start("ours") }));
  });
  afterAll(() => cleanUp.disposeAsync());

  test(
    "requests get the same answers, and leave the same state",
    async () => {
      // The lanes share the seeds, so a failure in one ends them for all.
      const waiting = seeds();
      const lanes = Array.from({ length: laneCount }, async () => {
        for (const seed of waiting) await play(seed);
      });
      await Promise.allSettled(lanes);
      await Promise.all(lanes);
      expect([...kindsFound]).toEqual([]);
      // Two stores that refuse everything would agree too.
      const needingMost = [
        "CopyObject",
        "PostObject",
        "CompleteMultipartUpload",
        "UploadPartCopy",
        "PutObjectRetention",
      ];
      if (!isFresh) expect([...comparison.succeeded]).toEqual(expect.arrayContaining(needingMost));
    },
    timeoutMs,
  );
});
