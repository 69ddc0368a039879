import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { publicAccessBlock, twinBucketId } from "@quorumfs/core";
import { AdminServiceService, CreateBucketRequest, Durability, Versioning } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { settle } from "@quorumfs/test-support/fakes";
import { ControlStore } from "../../src/cluster/control-store.js";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 24 });
  await fixture.start();
  await fixture.startNodes(3);
});

afterEach(() => fixture.stop());

function set(change: object, more = {}) {
  const request = { name: "files", documents: JSON.stringify(change), ...more };
  return fixture.channel.unary(AdminServiceService.setBucketSettings, request, {});
}

async function get() {
  const { settings } = await fixture.channel.unary(AdminServiceService.getBucketSettings, { name: "files" }, {});
  return JSON.parse(settings.documents);
}

const tags = { team: "web" };
const rowKey = Buffer.from([0, 0, 0, 1]);
const table = () => new SealedTable(fixture.disk.table("bucket-settings"));

test("a change leaves the other settings alone, takes effect only once, and can be conditional on a revision", async () => {
  const requestId = new Uint8Array(16);
  const { settings } = await set({ tags, acl: "public-read" }, { requestId });
  await set({ acl: null }, { ifRevision: settings.revision });
  await set({ tags, acl: "public-read" }, { requestId });
  await expect(set({ tags: null }, { ifRevision: settings.revision })).rejects.toThrow("changed meanwhile");
  expect(await get()).toEqual({ tags });
});

test("if a bucket's stored settings are outdated, they are ignored and public access is blocked", async () => {
  await set({ acl: "public-read" });
  const outdated = table().get(rowKey);
  await set({ acl: null });
  await fixture.disk.commit([table().write(rowKey, outdated)]);
  expect(await get()).toEqual({ publicAccessBlock: publicAccessBlock(true) });
});

test("a row of store format 4 can be read", async () => {
  await fixture.disk.commit([table().write(rowKey, Buffer.from('\x08\x01\x10\x07\x1a\x15{"acl":"public-read"}'))]);
  const store = ControlStore.peek(fixture.disk, ControlStore.identityOn(fixture.disk));
  expect(store.settingsOf(1)).toMatchObject({ bucketId: 1, revision: 7, documents: '{"acl":"public-read"}' });
});

function create(name: string, settings: object, more = {}) {
  const request = CreateBucketRequest.fromPartial({ name, settings: JSON.stringify(settings), ...more });
  return fixture.channel.unary(AdminServiceService.createBucket, request, {});
}

/** Lets the DataNodes confirm the change. */
async function setAndConfirm(change: object) {
  await Promise.all([set(change), fixture.clock.advance(1200)]);
}

test("Object Lock turns versioning on", async () => {
  const { bucket } = await create("docs", { objectLock: {} });
  expect(bucket).toMatchObject({ versioning: Versioning.VERSIONING_ENABLED, objectLock: {} });
});

test("memory buckets and internal buckets cannot be versioned", async () => {
  const versioned = { versioning: "enabled" };
  await expect(create("cache", versioned, { durability: Durability.DURABILITY_MEMORY })).rejects.toThrow("memory");
  await expect(create(".own", versioned)).rejects.toThrow("internal");
  await expect(create("open", { acl: "public-read" })).rejects.toThrow("after creating");
});

test("versioning and Object Lock cannot be turned off, and survive the loss of the other settings", async () => {
  const objectLock = { defaultRetention: { mode: "compliance", years: 2 } };
  await expect(set({ objectLock })).rejects.toThrow("needs versioning on");
  await setAndConfirm({ versioning: "suspended" });
  await expect(set({ versioning: null })).rejects.toThrow("can only be suspended");
  await setAndConfirm({ versioning: "enabled", objectLock });
  await expect(set({ versioning: "suspended" })).rejects.toThrow("must stay on");
  await expect(set({ objectLock: null })).rejects.toThrow("cannot be turned off");
  for (const period of [{}, { days: 0 }, { days: 1, years: 1 }, { years: 101 }]) {
    const defaultRetention = { mode: "governance", ...period };
    await expect(set({ objectLock: { defaultRetention } })).rejects.toMatchObject({ code: "invalid_argument" });
  }
  await fixture.disk.commit([table().write(rowKey, undefined)]);
  expect(await get()).toMatchObject({ versioning: "enabled", objectLock });
});

test("a change of versioning waits for the DataNodes that are up", async () => {
  let isDone = false;
  const changed = set({ versioning: "enabled" }).then(() => (isDone = true));
  await settle();
  expect(isDone).toBe(false);
  await fixture.node(3).kill();
  await fixture.clock.advance(4000);
  await changed;
});

test("older versions count towards the quota, and events report when a bucket fills and has room again", async () => {
  const hold = (files) => fixture.nodes.forEach((node) => (node.files = files));
  const current = { bucket: 1, path: "a", counter: 2, size: 60 };
  const isFullLater = async () => {
    await fixture.clock.advance(10_500);
    return (await fixture.cluster()).buckets[0].full ?? false;
  };
  await setAndConfirm({ versioning: "enabled", quotaBytes: 100 });
  hold([current, { bucket: twinBucketId(1), path: "a\0old", counter: 1, size: 40 }]);
  expect(await isFullLater()).toBe(true);
  fixture.node(3).files = [current];
  expect((await fixture.state()).summary).toMatchObject({ files: 1, olderVersions: 1, underReplicated: 1 });
  hold([current]);
  expect(await isFullLater()).toBe(false);
  const { events } = await fixture.channel.unary(AdminServiceService.listEvents, { beforeId: 0, limit: 2 }, {});
  expect(events.map(({ kind }) => kind)).toEqual(["bucket.has-room", "bucket.full"]);
});
