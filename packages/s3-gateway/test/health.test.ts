import { expect, test } from "@jest/globals";
import type { BucketInfo, QuorumHealth } from "@quorumfs/client";
import { type ErrorCode, pause, QuorumError, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Health, outageOf } from "../src/health.js";
import { S3Error } from "../src/s3-error.js";

const errorOf = (code: ErrorCode, more = {}) => new QuorumError({ code, message: code, ...more });
const nearlyFull = errorOf("resource_exhausted", { details: { nodes: [{ node: 1, reason: "nearly full" }] } });
const [usual, strict] = [2, 3].map(
  (writeQuorum) => ({ name: `w${writeQuorum}`, audit: "off", readQuorum: 2, writeQuorum }) as BucketInfo,
);

const whole: QuorumHealth = { canRead: true, canWrite: true, unhealthy: [] };
const partial = (reaches: number, have: number, write = { reaches, have }): QuorumHealth => ({
  ...{ canRead: false, canWrite: false, unhealthy: [] },
  partitions: { read: { reaches, have }, write },
});

/** A gateway whose DataNodes answer after `tookMs`. */
function gateway({ hasSingleNode = false } = {}) {
  const clock = new VirtualClock();
  const cluster = {
    probes: 0,
    listings: 0,
    tookMs: 0,
    listingFails: undefined as ErrorCode | undefined,
    quorums: whole,
  };
  const fs = {
    layout: { hasSingleNode: () => hasSingleNode },
    buckets: { known: () => [usual, strict] },
    checkup: {
      quorums: async () => {
        cluster.probes += 1;
        if (cluster.tookMs > 0) await pause(clock, cluster.tookMs);
        return cluster.quorums;
      },
    },
    async *list() {
      cluster.listings += 1;
      if (cluster.listingFails) throw errorOf(cluster.listingFails);
      yield* [];
    },
  };
  const health = new Health({ fs, clock, log: silentLog });
  const failWrites = async (
    error: ErrorCode | Error,
    pathOf: (second: number) => string,
    bucket = usual,
  ): Promise<void> => {
    for (let second = 0; second < 7; second += 1) {
      noteFailure(
        health,
        "PutObject",
        { bucket, path: pathOf(second) },
        S3Error.from(typeof error === "string" ? errorOf(error) : error),
      );
      await clock.advance(1000);
    }
  };
  const codes = async () => {
    const { reads, writes } = await clock.settle(health.check());
    return [reads?.code, writes?.code];
  };
  const readiness = async () => {
    await clock.advance(1000);
    return (await clock.settle(health.readiness()))?.code ?? "ready";
  };
  return { clock, cluster, health, failWrites, codes, readiness };
}

const healthy = [undefined, undefined];

test("any number of checks cause one probe a second", async () => {
  const { clock, cluster, health } = gateway();
  for (let tenth = 0; tenth < 30; tenth += 1) {
    await Promise.all(Array.from({ length: 100 }, () => health.check()));
    await clock.advance(100);
  }
  expect(cluster).toMatchObject({ probes: 3, listings: 3 });
});

test("a slow probe delays an answer by a second at most, unless the last verdict is old", async () => {
  const { clock, cluster, codes } = gateway();
  const tookMs = async (afterMs: number): Promise<number> => {
    await clock.advance(afterMs);
    const sinceMs = clock.nowMs();
    await codes();
    return clock.nowMs() - sinceMs;
  };
  await codes();
  cluster.tookMs = 4000;
  expect([await tookMs(2000), await tookMs(60_000)]).toEqual([1000, 4000]);
});

test("a single DataNode is asked for a listing only after a read has failed", async () => {
  const { cluster, health, codes } = gateway({ hasSingleNode: true });
  cluster.listingFails = "unavailable";
  expect(await codes()).toEqual(healthy);
  noteFailure(health, "GetObject", { bucket: usual, path: "a" }, S3Error.from(errorOf("unavailable")));
  expect(await codes()).toEqual(["reads_fail", "reads_fail"]);
});

test("writes that keep failing count although the probes succeed, until one works or they are old", async () => {
  const { clock, health, failWrites, codes } = gateway();
  await failWrites("quorum_unavailable", String);
  expect(await codes()).toEqual([undefined, "writes_fail"]);
  health.noteSuccess("PutObject");
  expect(await codes()).toEqual(healthy);
  await failWrites("unknown_outcome", String);
  await clock.advance(10_000);
  expect(await codes()).toEqual(healthy);
});

test.each([errorOf("resource_exhausted"), errorOf("unknown_outcome", { details: { retryAfterMs: 20 } })])(
  "a gateway that answers every write with SlowDown is unhealthy until one works (%s)",
  async (error) => {
    const { health, failWrites, codes } = gateway();
    expect(S3Error.from(error).code).toBe("SlowDown");
    await failWrites(error, String);
    expect(await codes()).toEqual([undefined, "writes_fail"]);
    health.noteSuccess("UploadPart");
    expect(await codes()).toEqual(healthy);
  },
);

test.each([
  ["the disks are full", errorOf("resource_exhausted", { details: { storageFull: true } }), String, usual],
  ["the disks are nearly full", nearlyFull, String, usual],
  ["retries meet disks that are nearly full", errorOf("unknown_outcome", { cause: nearlyFull }), String, usual],
  ["a client has used up its share of uploads", new S3Error("SlowDown", ""), String, usual],
  ["some objects are damaged", "corrupt", String, usual],
  ["one object cannot be written", "quorum_unavailable", () => "a", usual],
  ["a bucket that needs more DataNodes than another cannot be written", "quorum_unavailable", String, strict],
] as const)("a gateway is healthy although %s", async (_title, code, pathOf, bucket) => {
  const { failWrites, codes } = gateway();
  await failWrites(code, pathOf, bucket);
  expect(await codes()).toEqual(healthy);
});

test.each([
  ["some partitions have lost their quorum", partial(960, 960), "ready"],
  ["no SuperNode has noticed that", partial(960, 1024), "ready"],
  ["most partitions are known to have lost it", partial(200, 200), "ready"],
  ["no gateway can write, but all can read", partial(1024, 1024, { reaches: 0, have: 0 }), "ready"],
  ["it is cut off with a few nodes", partial(200, 1024), "no_quorum"],
  ["it can only read, while others can write", partial(1024, 1024, { reaches: 0, have: 1024 }), "no_quorum"],
  ["no partition has a quorum", partial(0, 0), "no_quorum"],
])("the strict check fails if %s, and load balancers get their own answer", async (_title, quorums, expected) => {
  const { cluster, codes, readiness } = gateway();
  Object.assign(cluster, { quorums, listingFails: "quorum_unavailable" });
  expect(await codes()).toEqual(["no_quorum", "no_quorum"]);
  expect(await readiness()).toBe(expected);
});

test("load balancers get an answer within a second while nodes hang, however long ago they asked", async () => {
  const { clock, cluster, health } = gateway();
  Object.assign(cluster, { quorums: partial(960, 960), tookMs: 5000 });
  for (const expected of ["no_quorum", undefined]) {
    const sinceMs = clock.nowMs();
    expect((await clock.settle(health.readiness()))?.code).toBe(expected);
    expect(clock.nowMs() - sinceMs).toBeLessThan(1000);
    await clock.advance(60_000);
  }
});

test("failed writes take a gateway out only if no missing quorum explains them, also when it is back", async () => {
  const { cluster, failWrites, readiness } = gateway();
  expect(await readiness()).toBe("ready");
  Object.assign(cluster, { quorums: partial(960, 1024), tookMs: 5000 });
  await failWrites("quorum_unavailable", String);
  for (let second = 0; second < 5; second += 1) expect(await readiness()).toBe("ready");
  Object.assign(cluster, { quorums: whole, tookMs: 0 });
  await failWrites("quorum_unavailable", String);
  expect([await readiness(), await readiness()]).toEqual(["ready", "ready"]);
  await failWrites("quorum_unavailable", String);
  expect(await readiness()).toBe("writes_fail");
});

test("failed listings take a gateway out only while it reads no object either", async () => {
  const { cluster, health, readiness } = gateway();
  const afterFailed = async (operation: string) => {
    noteFailure(health, operation, { bucket: usual, path: "a" }, S3Error.from(errorOf("unavailable")));
    await readiness();
    return readiness();
  };
  cluster.listingFails = "unavailable";
  expect([await afterFailed("ListObjectsV2"), await afterFailed("GetObject")]).toEqual(["ready", "reads_fail"]);
  health.noteSuccess("GetObject");
  expect(await readiness()).toBe("ready");
});

test("with a single DataNode, load balancers get the strict answer", async () => {
  const { cluster, readiness } = gateway({ hasSingleNode: true });
  cluster.quorums = partial(1024, 1024, { reaches: 0, have: 0 });
  expect(await readiness()).toBe("no_quorum");
});

function noteFailure(health: Health, ...failed: Parameters<typeof outageOf>) {
  const outage = outageOf(...failed);
  if (outage) health.noteOutage(outage);
}
