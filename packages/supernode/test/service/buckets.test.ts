import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { AccessKeySecrets, AccessServiceService, AdminServiceService } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { settle } from "@quorumfs/test-support/fakes";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 24 });
  await fixture.start();
  await fixture.startNodes(3);
});

afterEach(() => fixture.stop());

async function deleteBucket(name: string): Promise<void> {
  await fixture.channel.unary(AdminServiceService.deleteBucket, { name }, {});
}

async function names(): Promise<readonly string[]> {
  const { buckets } = await fixture.channel.unary(AdminServiceService.listBuckets, {}, {});
  return buckets.map(({ name, deleting }) => (deleting ? `${name} deleting` : name));
}

describe("create", () => {
  test.each([
    [{}, { readQuorum: 2, writeQuorum: 2, durability: 1 }],
    [{ read: 1 }, { readQuorum: 1, writeQuorum: 3 }],
    [{ write: 1 }, { readQuorum: 3, writeQuorum: 1 }],
    [
      { read: 3, write: 3, durability: 2 as const },
      { readQuorum: 3, writeQuorum: 3, durability: 2 },
    ],
  ])("given the options %j, makes a bucket with %j", async (given, made) => {
    expect(await fixture.createBucket("more", given)).toMatchObject({ id: 2, name: "more", ...made });
    await fixture.clock.advance(1000);
    expect(fixture.node(1).cluster?.buckets.map(({ name }) => name)).toContain("more");
  });

  test.each([
    ["No", {}, "bucket name"],
    ["ok-name", { read: 1, write: 2 }, "R + W must be greater than N"],
    ["ok-name", { read: 4 }, "R must be a whole number from 1 to 3"],
  ])("rejects %s with %j", async (name, quorum, message) => {
    await expect(fixture.createBucket(name, quorum)).rejects.toMatchObject({
      code: "invalid_argument",
      message: expect.stringContaining(message),
    });
  });

  test("only one of several concurrent requests for a name succeeds", async () => {
    const attempts = await Promise.allSettled([1, 2, 3].map(() => fixture.createBucket("more")));
    expect(attempts.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected", "rejected"]);
    await expect(fixture.createBucket("more")).rejects.toMatchObject({ code: "precondition_failed" });
  });

  test("an unknown bucket is not found", async () => {
    for (const name of ["nope", "__proto__", ""]) {
      await expect(fixture.channel.unary(AdminServiceService.getBucket, { name }, {})).rejects.toMatchObject({
        code: "not_found",
      });
    }
  });
});

describe("delete", () => {
  test("deletes an empty bucket, whose name can be reused with a new id", async () => {
    await fixture.createBucket("more");
    fixture.node(1).files = [{ bucket: 2, path: "gone", counter: 3, tombstone: true }];
    const deleted = deleteBucket("more");
    await settle();
    expect(await names()).toEqual(["files", "more deleting"]);
    await fixture.clock.advance(1000);
    await deleted;
    expect(await names()).toEqual(["files"]);
    expect((await fixture.createBucket("more")).id).toBe(3);
  });

  test("refuses to delete a bucket that has a file, and keeps the bucket", async () => {
    await fixture.createBucket("more");
    fixture.node(3).files = [{ bucket: 2, path: "a/kept", counter: 3 }];
    const deleted = deleteBucket("more");
    deleted.catch(() => undefined);
    await fixture.clock.advance(1000);
    await expect(deleted).rejects.toMatchObject({
      code: "precondition_failed",
      message: expect.stringContaining("a/kept"),
    });
    expect(await names()).toEqual(["files", "more"]);
  });

  test("ignores an old copy of a file that another node has a newer tombstone for", async () => {
    await fixture.createBucket("more");
    fixture.node(1).files = [{ bucket: 2, path: "a", counter: 3 }];
    fixture.node(2).files = [{ bucket: 2, path: "a", counter: 4, tombstone: true }];
    const deleted = deleteBucket("more");
    await fixture.clock.advance(1000);
    await deleted;
    expect(await names()).toEqual(["files"]);
  });

  test("fails at once if too many DataNodes are down, and names them", async () => {
    await fixture.createBucket("more");
    for (const id of [2, 3]) await fixture.node(id).kill();
    await fixture.clock.advance(3000);
    await expect(deleteBucket("more")).rejects.toMatchObject({
      code: "unavailable",
      message: "bucket more cannot be deleted without DataNodes 2, 3: some of its partitions have no quorum",
      details: { nodes: [{ node: 2 }, { node: 3 }] },
    });
    expect(await names()).toEqual(["files", "more"]);
  });

  test("waits for a DataNode that has just died until it counts as down", async () => {
    await fixture.createBucket("more");
    await fixture.node(2).kill();
    const deleted = deleteBucket("more");
    await fixture.clock.advance(4000);
    await deleted;
    expect(await names()).toEqual(["files"]);
  });

  test("fails and restores the bucket if a DataNode does not confirm within 10 s", async () => {
    await fixture.createBucket("more");
    await fixture.clock.advance(1000);
    fixture.node(2).follows = false;
    await fixture.clock.advance(1000);
    const deleted = deleteBucket("more");
    deleted.catch(() => undefined);
    await fixture.clock.advance(9000);
    expect(await names()).toEqual(["files", "more deleting"]);
    await fixture.clock.advance(1100);
    await expect(deleted).rejects.toMatchObject({ code: "unavailable", details: { nodes: [{ node: 2 }] } });
    expect(await names()).toEqual(["files", "more"]);
  });

  test("fails if too many DataNodes do not answer the scan, and names them", async () => {
    await fixture.createBucket("more");
    for (const id of [1, 2]) fixture.network.mute.add(fixture.node(id).address);
    const deleted = deleteBucket("more");
    deleted.catch(() => undefined);
    await fixture.clock.advance(8000);
    await expect(deleted).rejects.toMatchObject({
      code: "unavailable",
      details: { nodes: [{ node: 1 }, { node: 2 }] },
    });
    expect(await names()).toEqual(["files", "more"]);
  });

  test("refuses a second concurrent deletion", async () => {
    await fixture.createBucket("more");
    const first = deleteBucket("more");
    await settle();
    await expect(deleteBucket("more")).rejects.toMatchObject({ code: "precondition_failed" });
    await fixture.clock.advance(1000);
    await first;
    await expect(deleteBucket("more")).rejects.toMatchObject({ code: "not_found" });
  });

  test("restores the bucket if the SuperNode crashes halfway", async () => {
    await fixture.createBucket("more");
    for (const node of fixture.nodes) node.follows = false;
    await fixture.clock.advance(1000);
    const deleted = deleteBucket("more");
    deleted.catch(() => undefined);
    await settle();
    expect(await names()).toEqual(["files", "more deleting"]);
    fixture.disk.fail();
    await fixture.stop();
    await expect(deleted).rejects.toMatchObject({ code: "unavailable" });
    await fixture.start();
    expect(await names()).toEqual(["files", "more"]);
  });
});

describe("a rule of the key anonymous", () => {
  const rules = async () => (await fixture.channel.unary(AccessServiceService.listAccessKeys, {}, {})).keys[0]?.rules;

  test("waits for a bucket that does not exist yet, and ends with it", async () => {
    const request = { name: "anonymous", rules: ["read:files", "read:later"], accessKey: "", secretKey: "" };
    await fixture.channel.unary(AccessServiceService.createAccessKey, request, {});
    await fixture.restart();
    await fixture.reconnect();
    await fixture.clock.advance(1000);
    await fixture.createBucket("later");
    expect(await rules()).toEqual(["read:files", "read:later"]);
    const deleted = deleteBucket("later");
    await fixture.clock.advance(1000);
    await deleted;
    expect(await rules()).toEqual(["read:files"]);
  });

  test("ends at the start if 0.8.0 has deleted its bucket", async () => {
    const key = { name: "anonymous", rules: ["read:files", "read:gone"], enabled: true };
    const row = AccessKeySecrets.encode(AccessKeySecrets.fromPartial({ key })).finish();
    await fixture.disk.commit([
      new SealedTable(fixture.disk.table("access-keys")).write(Buffer.from("anonymous"), row),
    ]);
    await fixture.restart();
    await settle();
    expect(await rules()).toEqual(["read:files"]);
  });
});
