import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { publicAccessBlock } from "@quorumfs/core";
import { AccessServiceService, AdminServiceService } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { ControlStore } from "../../src/cluster/control-store.js";
import { settle } from "../support/virtual-clock.js";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture();
  await fixture.start();
  await fixture.startNodes(3);
  for (const node of fixture.nodes) await node.join({ fileRules: 2, incarnation: (node.incarnation += 1) });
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

test("the first settings wait for DataNodes and gateways of earlier releases, and then mark the store", async () => {
  const node = fixture.node(2);
  await node.join({ fileRules: 1, incarnation: (node.incarnation += 1) });
  const gone = new AbortController();
  const keys = fixture.channel.serverStream(AccessServiceService.watchAccessKeys, {}, { signal: gone.signal });
  await keys[Symbol.asyncIterator]().next();
  await expect(set({ tags })).rejects.toThrow(/upgrade DataNode 2, .*upgrade the S3 gateway/);
  await set({ policy: null });
  expect(ControlStore.identityOn(fixture.disk)).toMatchObject({ format: 2 });

  await node.join({ fileRules: 2, incarnation: (node.incarnation += 1) });
  gone.abort();
  await settle();
  await set({ tags });
  await fixture.restart();
  expect(await get()).toEqual({ tags });
  expect(ControlStore.identityOn(fixture.disk)).toMatchObject({ format: 4 });
});

test("a change keeps the other documents, takes effect once, and can demand a revision", async () => {
  const requestId = new Uint8Array(16);
  const { settings } = await set({ tags, acl: "public-read" }, { requestId });
  await set({ acl: null }, { ifRevision: settings.revision });
  await set({ tags, acl: "public-read" }, { requestId });
  await expect(set({ tags: null }, { ifRevision: settings.revision })).rejects.toThrow("changed meanwhile");
  expect(await get()).toEqual({ tags });
});

test("a store with outdated settings blocks public access instead of using them", async () => {
  await set({ acl: "public-read" });
  const outdated = table().get(rowKey);
  await set({ acl: null });
  await fixture.disk.commit([table().write(rowKey, outdated)]);
  expect(await get()).toEqual({ publicAccessBlock: publicAccessBlock(true) });
});

test("a row of store format 4 can be read", async () => {
  await fixture.disk.commit([table().write(rowKey, Buffer.from('\x08\x01\x10\x07\x1a\x15{"acl":"public-read"}'))]);
  const store = ControlStore.peek(fixture.disk, ControlStore.identityOn(fixture.disk));
  expect(store.settingsOf(1)).toEqual({ bucketId: 1, revision: 7, documents: '{"acl":"public-read"}' });
});
