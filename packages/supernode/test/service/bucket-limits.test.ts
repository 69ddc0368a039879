import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { AdminServiceService, Bucket, BucketStoreChange, GetStatusResponse } from "@quorumfs/proto";
import { messageBytesMax } from "@quorumfs/test-support/rpc-internals";
import { requireRoomForBucket } from "../../src/buckets/limits.js";
import { BucketPolicies } from "../../src/buckets/policies.js";
import { ControlStore } from "../../src/cluster/control-store.js";
import { joinedRanges } from "../../src/cluster/lineage.js";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 8 });
  await fixture.start();
  for (const machine of "abc") await Object.assign(fixture.newNode(), { says: { machine } }).start();
});

afterEach(() => fixture.stop());

/** Writes to the store directly, since creating thousands of buckets would publish as many views. */
async function restartWith(change): Promise<void> {
  await ControlStore.peek(fixture.disk, ControlStore.identityOn(fixture.disk)).commit(change);
  await fixture.restart();
}

function plainBuckets(count: number): Bucket[] {
  const bucketOf = (id: number) => Bucket.create({ id, name: `box-${id}`, readQuorum: 2, writeQuorum: 2 });
  return Array.from({ length: count }, (_, index) => bucketOf(index + 2));
}

/** Every field is set, and as long as it can be. */
function largestBucket(index: number, classes: number): Bucket {
  const most = Number.MAX_SAFE_INTEGER;
  const classOf = (data: number) => ({ name: `C${data}`.padEnd(32, "X"), scheme: { data, parity: 1 } });
  return {
    id: 2 ** 30 + 2 * index,
    name: `box-${index}-`.padEnd(63, "x"),
    readQuorum: 2,
    writeQuorum: 2,
    durability: 1,
    createdAtMs: most,
    deleting: false,
    audit: 3,
    feed: { epoch: 2 ** 31, keepMs: most },
    settingsRevision: most,
    versioning: 1,
    objectLock: { defaultRetention: { mode: 2, days: 36_500 } },
    full: true,
    dropsLeadingSlash: true,
    quotaBytes: most,
    firstQuorums: { replicas: 3, read: 2, write: 2 },
    store: { afterMs: 365 * 86_400_000, classes: Array.from({ length: classes }, (_, at) => classOf(at + 1)) },
  };
}

test("a cluster can have 10,000 buckets", async () => {
  await restartWith({ buckets: plainBuckets(9998) });
  await fixture.createBucket("last");
  await expect(fixture.createBucket("more")).rejects.toMatchObject({
    code: "resource_exhausted",
    message: "a cluster can have at most 10000 buckets",
  });
});

test("the last 100 buckets are kept for operators and for the cluster itself", () => {
  const create = (count: number, name: string, kind: string) => () =>
    requireRoomForBucket({ buckets: plainBuckets(count), members: [] }, name, { kind });
  expect(create(9900, "box", "gateway")).toThrow("kept for operators");
  for (const allowed of [
    create(9899, "box", "gateway"),
    create(9900, ".s3-uploads", "gateway"),
    create(9900, "box", "trusted"),
  ])
    expect(allowed).not.toThrow();
});

test("the last MiB for the policies of buckets is kept for operators, but any policy can shrink", async () => {
  const policyOf = (length: number) => ({ policy: "x".repeat(length) });
  const [first, second] = plainBuckets(2).map((bucket) => ({ ...bucket, policy: { revision: 1, denies: false } }));
  const settingsOf = () => policyOf(15.5 * 1024 * 1024);
  const policies = new BucketPolicies({ state: { buckets: [first] }, access: { bucketPolicies: [] }, settingsOf });
  const store = (bucket, kind, length) =>
    policies.store({ bucket, settings: policyOf(length), by: { kind } }, async () => {});
  await expect(store(second, "gateway", 100)).rejects.toThrow("kept for operators");
  await store(second, "trusted", 100);
  await store({ ...first, policy: { revision: 2 } }, "gateway", 15.4 * 1024 * 1024);
});

test("the status with the largest list of buckets leaves 512 KiB of a message for the nodes and tables", async () => {
  const buckets = Array.from({ length: 9999 }, (_, index) => largestBucket(index, index < 1000 ? 8 : 0));
  const gaps = Array.from({ length: 30_000 }, (_, index) => 2 ** 30 + 2 * index + 1);
  const deletedBuckets = joinedRanges(gaps.map((id) => ({ first: id, last: id })));
  await restartWith({ buckets, deletedBuckets });
  const status = await fixture.channel.unary(AdminServiceService.getStatus, {}, {});
  expect(status.schemes.uses.flatMap((use) => use.buckets)).toHaveLength(18_000);
  expect(status.cluster.tombstones.buckets.length).toBeGreaterThan(10_000);
  expect(GetStatusResponse.encode(status).finish().length).toBeLessThan(messageBytesMax - 512 * 1024);
  const change = BucketStoreChange.create({ classes: new Map([["COLD", "default"]]) });
  await expect(
    fixture.channel.unary(AdminServiceService.setBucketStore, { name: "files", change }, {}),
  ).rejects.toThrow("at most 8000 storage classes");
});
