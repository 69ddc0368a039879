import { afterEach, beforeEach, expect, test } from "@jest/globals";
import {
  AccessServiceService,
  AdminServiceService,
  CreateAccessKeyRequest,
  IdentityServiceService,
  SetAccessKeyRequest,
} from "@quorumfs/proto";
import { AccessKeyStream } from "@quorumfs/security";
import { SealedTable } from "@quorumfs/storage";
import { settle } from "@quorumfs/test-support/fakes";
import { allow, arn, deny, textOf } from "@quorumfs/test-support/policies";
import { ControlStore } from "../../src/cluster/control-store.js";
import { Fixture } from "./fixture.js";

let fixture: Fixture;
const joinAs = (node, fileRules) => node.join({ fileRules, incarnation: (node.incarnation += 1) });

beforeEach(async () => {
  fixture = new Fixture({ partitions: 24 });
  await fixture.start();
  await fixture.startNodes(3);
  for (const node of fixture.nodes) await joinAs(node, 6);
});

afterEach(() => fixture.stop());

const call = (method, request) => fixture.channel.unary(method, request, {});
const save = (kind, name, text) =>
  call(IdentityServiceService.setAccessDocument, { document: { kind, name, text }, dryRun: false });
const create = (name, identity, rules = []) =>
  call(AccessServiceService.createAccessKey, CreateAccessKeyRequest.fromPartial({ name, rules, identity }));
const setPolicy = (policy) =>
  call(AdminServiceService.setBucketSettings, { name: "files", documents: JSON.stringify({ policy }) });
const check = (who, action, path = "a", context = {}) =>
  call(IdentityServiceService.checkAccess, {
    who,
    action,
    bucket: "files",
    path,
    context: new Map(Object.entries(context)),
  });
const format = () => ControlStore.identityOn(fixture.disk).format;
const reading = textOf(allow("s3:GetObject", arn("files/*")));
const publicRead = allow("s3:GetObject", arn("files/*"), { Principal: "*" });
const noSecrets = deny("s3:*", arn("files/secret/*"), { Principal: "*" });

function watch(request) {
  const gone = new AbortController();
  const messages = fixture.channel.serverStream(AccessServiceService.watchAccessKeys, request, { signal: gone.signal });
  const iterator = messages[Symbol.asyncIterator]();
  return { next: async () => (await iterator.next()).value, end: () => (gone.abort(), settle()) };
}

test("during an upgrade, only a basic bucket policy is stored, and it counts for S3 alone until it is saved again", async () => {
  await joinAs(fixture.node(2), 3);
  const gateway = watch({ knowsBucketSettings: true });
  await gateway.next();
  const refusal = /upgrade DataNode 2, .*upgrade the S3 gateway/;
  await expect(save("policy", "p", reading)).rejects.toThrow(refusal);
  await expect(create("job", { limit: reading }, ["all:*"])).rejects.toThrow(refusal);
  await expect(setPolicy(textOf(publicRead, noSecrets))).rejects.toThrow(refusal);
  expect((await setPolicy(textOf(publicRead))).settings.policyEnforced).toBeUndefined();
  expect((await check("anonymous", "GetObject")).reason).toContain("(S3 only)");
  expect(format()).toBe(4);

  await joinAs(fixture.node(2), 6);
  await gateway.end();
  await call(AdminServiceService.setBucketSettings, { name: "files", documents: '{"tags":{"a":"b"}}' });
  expect(format()).toBe(4);
  expect((await setPolicy(textOf(publicRead))).settings.policyEnforced).toBe(true);
  expect(format()).toBe(6);
});

test("a rule that removes all versions keeps earlier SuperNodes out, and earlier clients from applying it", async () => {
  const documents = JSON.stringify({ lifecycle: [{ id: "a", expireDeletedDays: 1 }] });
  await call(AdminServiceService.setBucketSettings, { name: "files", documents });
  expect(format()).toBe(7);
  await expect(call(AdminServiceService.getLifecycle, { name: "files", toRun: true })).rejects.toThrow("upgrade it");
});

test("once there is a policy, an earlier DataNode cannot join, and an earlier gateway gets no keys", async () => {
  await create("app", undefined, ["all:*"]);
  await save("policy", "p", reading);
  await expect(joinAs(fixture.node(2), 3)).rejects.toThrow("does not know policies");
  const gateway = watch({ knowsBucketSettings: true });
  expect(await gateway.next()).toMatchObject({ keys: [], revision: expect.any(Number) });
  await gateway.end();
});

test("an earlier gateway that was stopped while a Deny was saved does not keep the keys that it has", async () => {
  await create("app", undefined, ["all:*"]);
  const before = watch({ knowsBucketSettings: true });
  const { revision } = await before.next();
  await before.end();
  await setPolicy(textOf(noSecrets));
  const after = watch({ knowsBucketSettings: true });
  const update = await after.next();
  await after.end();
  expect(update.keys).toEqual([]);
  // It ignores a message with the revision that it has.
  expect(update.revision).toBeGreaterThan(revision);
});

test("sessions cannot be revoked under the name of a role that does not exist", async () => {
  const revoke = (name) => call(AccessServiceService.revokeAccessKey, { name, revokedAtMs: 0 });
  await create("app", undefined, ["all:*"]);
  await revoke("person:app/ada");
  await expect(revoke("person:ap/ada")).rejects.toMatchObject({ code: "not_found" });
});

test("a watcher gets all in pages, and then only what changes", async () => {
  const long = textOf({ ...allow("s3:GetObject", "*"), Sid: "x".repeat(20_000) });
  for (let index = 0; index < 30; index += 1) await save("policy", `p${index}`, long);
  await create("kept", { policies: { add: ["p0"] } });
  await create("gone", undefined, ["all:*"]);
  const [gateway, stream] = [watch({ knowsPolicies: true }), new AccessKeyStream()];
  expect(stream.add(await gateway.next())).toBeUndefined();
  expect(stream.add(await gateway.next()).documents).toHaveLength(30);
  await call(AccessServiceService.deleteAccessKey, { name: "gone" });
  const change = await gateway.next();
  expect(change).toMatchObject({ keys: [], changes: { deletedKeys: ["gone"], documents: [] } });
  expect(stream.add(change).credentials.map(({ name }) => name)).toEqual(["kept"]);
  await save("policy", "p1", "");
  expect(stream.add(await gateway.next()).documents).toHaveLength(29);
  await gateway.end();
});

test("policies and groups cannot be named before they exist, nor deleted while they are in use", async () => {
  await expect(create("app", { groups: { add: ["staff"] } })).rejects.toMatchObject({ code: "not_found" });
  await save("policy", "p", reading);
  await save("group", "staff", '{"rules":[],"policies":["p"]}');
  await create("app", { groups: { add: ["staff"] } });
  await fixture.restart();
  expect(await check("app", "s3:GetObject")).toMatchObject({
    allowed: true,
    reason: "allowed by statement 1 of policy p",
  });
  await expect(save("policy", "p", "")).rejects.toThrow("first remove it from group staff");
  await expect(save("group", "staff", "")).rejects.toThrow("first remove it from app");
  await call(
    AccessServiceService.setAccessKey,
    SetAccessKeyRequest.fromPartial({ name: "app", identity: { groups: { remove: ["staff"] } } }),
  );
  expect(await save("group", "staff", "")).toEqual({ changed: true });
  expect((await check("app", "s3:GetObject")).allowed).toBe(false);
});

test("a service account has its user's rights within its limit, none of its own, and is deleted with the user", async () => {
  await create("app", undefined, ["read,write:files"]);
  await expect(create("job", { parent: "app" }, ["all:*"])).rejects.toThrow("none of its own");
  await create("job", { parent: "app", limit: textOf(allow(["s3:GetObject", "s3:DeleteObject"], "*")) });
  await expect(create("nested", { parent: "job" })).rejects.toThrow("not a user");
  const answers = await Promise.all(["GetObject", "PutObject", "DeleteObject"].map((action) => check("job", action)));
  expect(answers.map(({ allowed }) => allowed)).toEqual([true, false, false]);
  await call(AccessServiceService.deleteAccessKey, { name: "app" });
  expect((await call(AccessServiceService.listAccessKeys, {})).keys).toEqual([]);
});

test.each([
  ["with a Deny refuses everybody", [publicRead, noSecrets], false],
  ["without one leaves keys their own rights", [publicRead], true],
])("a lost bucket policy %s, until it is set again", async (_, statements, isAllowed) => {
  await create("app", undefined, ["all:*"]);
  await setPolicy(textOf(...statements));
  await fixture.disk.commit([
    new SealedTable(fixture.disk.table("bucket-settings")).write(Buffer.from([0, 0, 0, 1]), undefined),
  ]);
  await fixture.restart();
  expect([(await check("app", "GetObject")).allowed, (await check("anonymous", "GetObject")).allowed]).toEqual([
    isAllowed,
    false,
  ]);
  await setPolicy(null);
  expect((await check("app", "GetObject", "secret/a")).allowed).toBe(true);
});

test("a check takes the values of conditions, and refuses one that it would ignore", async () => {
  await setPolicy(textOf({ ...publicRead, Condition: { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } } }));
  expect((await check("anonymous", "GetObject", "a", { "aws:SourceIp": "10.0.0.1" })).allowed).toBe(true);
  expect((await check("anonymous", "GetObject", "a", { "aws:SourceIp": "11.0.0.1" })).allowed).toBe(false);
  await expect(check("anonymous", "GetObject", "a", { "aws:SourceVpc": "x" })).rejects.toThrow("aws:SourceVpc");
  await expect(check("anonymous", "GetObject", "")).rejects.toThrow("needs a file");
});

test("those who can reach a bucket are listed, and what everybody may do only once", async () => {
  await save("policy", "home", textOf(allow("s3:PutObject", arn("files/${aws:username}/*"))));
  await save("group", "staff", '{"rules":[],"policies":["home"]}');
  await create("app", { groups: { add: ["staff"] } });
  await create("stranger", undefined, ["all:other"]);
  await setPolicy(textOf(publicRead));
  const { entries } = await call(IdentityServiceService.listBucketAccess, { bucket: "files" });
  expect(entries.map(({ who, rules }) => [who, ...rules])).toEqual([
    ["anonymous", "read:files"],
    ["group/staff", "write:files/${aws:username}/"],
    ["app", "write:files/app/"],
  ]);
});

test("once a DataNode reports an encrypted object, an earlier one cannot join", async () => {
  for (const node of fixture.nodes) await joinAs(node, 7);
  fixture.node(1).reports = { hasEnvelopes: true };
  await fixture.clock.advance(1000);
  expect(format()).toBe(8);
  expect(await fixture.cluster()).toMatchObject({ hasEnvelopes: true });
  await expect(joinAs(fixture.node(2), 6)).rejects.toThrow("does not know encrypted objects");
});

test("a bucket gets a named key as its default only once all DataNodes are upgraded, and then keeps earlier ones out", async () => {
  const setDefault = () =>
    call(AdminServiceService.setBucketSettings, { name: "files", documents: '{"encryption":"aws:kms"}' });
  for (const id of [1, 3]) await joinAs(fixture.node(id), 7);
  await expect(setDefault()).rejects.toThrow("cannot have named keys yet: upgrade DataNode 2");
  await joinAs(fixture.node(2), 7);
  await Promise.all([setDefault(), fixture.clock.advance(5000)]);
  await expect(joinAs(fixture.node(2), 6)).rejects.toThrow("does not know encrypted objects");
});

test("a bucket gets a snapshot schedule only once all DataNodes are upgraded, and then keeps earlier ones out", async () => {
  const documents = '{"snapshotSchedule":{"every":"1h","keep":1}}';
  const schedule = () => call(AdminServiceService.setBucketSettings, { name: "files", documents });
  for (const id of [1, 3]) await joinAs(fixture.node(id), 8);
  await expect(schedule()).rejects.toThrow("cannot have snapshots yet: upgrade DataNode 2");
  await joinAs(fixture.node(2), 8);
  await Promise.all([schedule(), fixture.clock.advance(5000)]);
  await expect(joinAs(fixture.node(2), 7)).rejects.toThrow("does not know snapshots");
});
