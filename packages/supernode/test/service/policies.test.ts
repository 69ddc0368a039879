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
import { Fixture } from "./fixture.js";

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 24 });
  await fixture.start();
  await fixture.startNodes(3);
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
const reading = textOf(allow("s3:GetObject", arn("files/*")));
const publicRead = allow("s3:GetObject", arn("files/*"), { Principal: "*" });
const noSecrets = deny("s3:*", arn("files/secret/*"), { Principal: "*" });

function watch(request) {
  const gone = new AbortController();
  const messages = fixture.channel.serverStream(AccessServiceService.watchAccessKeys, request, { signal: gone.signal });
  const iterator = messages[Symbol.asyncIterator]();
  return { next: async () => (await iterator.next()).value, end: () => (gone.abort(), settle()) };
}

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
