/** Policies where the native protocol differs from S3: attributes, open streams, and nodes that enforce them alone. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { systemRandom } from "@quorumfs/platform";
import { buildOnce, buildTimeoutMs, startCluster, waitUntil } from "@quorumfs/test-support";
import { allow, arn, deny, textOf } from "@quorumfs/test-support/policies";
import { issueSession } from "../../src/index.js";

let cluster, login, admin;
const denied = { code: "permission_denied" };
const large = Buffer.alloc(300_000, 7);
const succeeds = (work) =>
  work.then(
    () => true,
    () => false,
  );

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ kind: "secure", nodes: 1 });
  login = await cluster.login();
  admin = await cluster.client(login);
}, buildTimeoutMs);

afterAll(() => cluster?.[Symbol.asyncDispose]());

/** A new bucket, and a user of the same name with these statements. DataNodes know both when a policy is confirmed. */
async function userWith(name, ...statements) {
  await admin.buckets.create(name);
  await admin.access.setPolicy(name, textOf(...statements));
  const key = await admin.keys.create(name, { policies: [name] });
  await admin.buckets.setSettings(name, { policy: textOf(deny("s3:*", arn(`${name}/unused`), { Principal: "*" })) });
  return { key, fs: await cluster.client({ ...login, key }) };
}

test("tags and ACLs are attributes, which need their own actions to be set or seen", async () => {
  const { fs } = await userWith("tagged", allow(["s3:GetObject", "s3:PutObject", "s3:ListBucket"], arn("tagged*")));
  const attributes = { "s3:tags": "salary=high", "s3:acl": "public-read", color: "red" };
  const batches = fs.watch("tagged").batches()[Symbol.asyncIterator]();
  await batches.next();
  await admin.put("tagged/a", "x", { attributes });
  const seen = [(await fs.stat("tagged/a")).file, (await fs.get("tagged/a")).file];
  for await (const file of fs.list("tagged")) seen.push(file);
  await waitUntil("the feed has the write", async () => seen.push(...(await batches.next()).value.changes) > 3);
  await batches.return();
  expect(seen.map((file) => file.attributes)).toEqual(Array(4).fill({ color: "red" }));
  await expect(fs.put("tagged/b", "x", { attributes: { "s3:tags": "a=b" } })).rejects.toThrow("s3:PutObjectTagging");
  await expect(fs.put("tagged/b", large, { attributes: { "s3:acl": "public-read" } })).rejects.toThrow(
    "s3:PutObjectAcl",
  );
  await fs.put("tagged/b", large, { attributes: { color: "blue" } });
});

test("a condition on tags lets the chunks of a large file through, and decides when it is committed", async () => {
  const Condition = { StringNotEquals: { "s3:RequestObjectTag/team": "web" } };
  const { fs } = await userWith(
    "teams",
    allow("s3:*", arn("teams*")),
    deny("s3:PutObject", arn("teams/*"), { Condition }),
  );
  await fs.put("teams/a", large, { attributes: { "s3:tags": "team=web" } });
  await expect(fs.put("teams/b", large)).rejects.toThrow("denied by statement 2 of policy teams");
  await expect(admin.stat("teams/b")).rejects.toMatchObject({ code: "not_found" });
});

test("a Deny on a tag holds however the tag is spelled or repeated", async () => {
  const Condition = { StringEquals: { "s3:RequestObjectTag/Share": "public" } };
  const { fs } = await userWith(
    "shares",
    allow("s3:*", arn("shares*")),
    deny("s3:PutObject", arn("shares/*"), { Condition }),
  );
  const put = (tags) => fs.put("shares/a", "x", { attributes: { "s3:tags": tags } });
  for (const tags of ["share=public", "Share=public&Share=public", "Share=no&Share=public", "Share=no&SHARE=public"])
    await expect(put(tags)).rejects.toMatchObject(denied);
  await put("Share=no&other=public");
});

test("in a bucket without versions, the id null does not get around a Deny", async () => {
  const { fs } = await userWith(
    "plain",
    allow("s3:*", arn("plain*")),
    deny(["s3:GetObject", "s3:DeleteObject"], arn("plain/kept")),
  );
  const versionId = "null";
  for (const name of ["plain/kept", "plain/other"]) await admin.put(name, large);
  await expect(fs.get("plain/kept", { versionId })).rejects.toMatchObject(denied);
  await expect(fs.delete("plain/kept", { versionId })).rejects.toMatchObject(denied);
  expect((await fs.get("plain/other", { versionId })).content).toHaveLength(large.length);
  await fs.delete("plain/other", { versionId });
});

test("an address that a program forwards can only take rights away", async () => {
  const from = (name, range) =>
    allow("s3:PutObject", arn(`places/${name}`), { Condition: { IpAddress: { "aws:SourceIp": range } } });
  const { key } = await userWith(
    "places",
    from("here", "127.0.0.0/8"),
    from("office", "192.0.2.0/24"),
    from("both", ["127.0.0.0/8", "192.0.2.0/24"]),
  );
  await using fs = await connect({
    endpoints: [cluster.endpoint],
    login: { ...login, key },
    forwardedFor: "192.0.2.9",
  });
  expect(await Promise.all(["here", "office", "both"].map((name) => succeeds(fs.put(`places/${name}`, "x"))))).toEqual([
    false,
    false,
    true,
  ]);
});

test("a client that has a new session goes on without an error when the old one expires", async () => {
  const { key } = await userWith("renewed", allow("s3:*", arn("renewed*")));
  const issuer = { ...key, createdAtMs: key.pairs[0].createdAt.getTime() };
  const sessionFor = (ms) =>
    issueSession(
      issuer,
      { person: "job", expiresAtMs: Date.now() + ms },
      { wallMs: Date.now(), random: systemRandom() },
    );
  const current = sessionFor(6000);
  const { expiresAtMs } = current;
  const fs = await cluster.client({ ...login, key: current });
  await fs.put("renewed/first", large);
  Object.assign(current, sessionFor(600_000));
  for (let index = 0; Date.now() < expiresAtMs + 2000; index += 1) {
    await fs.put(`renewed/${index}`, "x");
    await sleep(200);
  }
  expect((await fs.get("renewed/first")).content).toHaveLength(large.length);
});

test("a bucket's policy holds as soon as it is saved, for operators and for everybody, and without the SuperNode", async () => {
  await admin.buckets.create("site");
  for (const name of ["site/open", "site/secret/a"]) await admin.put(name, large);
  await expect(cluster.client({ ...login, key: undefined })).rejects.toMatchObject(denied);
  const statements = [
    allow("s3:GetObject", arn("site/*"), { Principal: "*" }),
    deny("s3:*", arn("site/secret/*"), { Principal: "*" }),
  ];
  await admin.buckets.setSettings("site", { policy: textOf(...statements) });
  const nobody = await cluster.client({ ...login, key: undefined });
  const expectPolicy = async () => {
    for (const fs of [admin, nobody]) await expect(fs.get("site/secret/a")).rejects.toMatchObject(denied);
    await nobody.get("site/open");
  };
  await expectPolicy();
  expect((await nobody.buckets.list()).map(({ name }) => name)).toEqual(["site"]);
  await cluster.stop("supernode");
  await cluster.stop(1);
  await cluster.startNode(1);
  await waitUntil("the DataNode serves again", () => succeeds(nobody.get("site/open")));
  await expectPolicy();
}, 180_000);
