/** Generated policies and requests get the same answer at every door, and from a real MinIO. SEED chooses others. */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import {
  CopyObjectCommand,
  CreateBucketCommand,
  CreateMultipartUploadCommand,
  DeleteObjectTaggingCommand,
  GetObjectAclCommand,
  GetObjectAttributesCommand,
  GetObjectCommand,
  PutBucketPolicyCommand,
  PutObjectAclCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
  UploadPartCopyCommand,
} from "@aws-sdk/client-s3";
import { AssumeRoleCommand } from "@aws-sdk/client-sts";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect, formatLogin, logIn } from "@quorumfs/client";
import { publicAccessBlock, ringSizeMax, s3AclAttribute, s3TagsAttribute, silentLog } from "@quorumfs/core";
import { commandScript } from "@quorumfs/platform";
import {
  AdminServiceService,
  ChunkServiceService,
  FileServiceService,
  GetRequest,
  PutRequest,
  ReadChunkRequest,
} from "@quorumfs/proto";
import { decodeManifest, grpcNetwork } from "@quorumfs/rpc";
import { knownAuthority, proveAccess } from "@quorumfs/security";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { canMountIn, mountNamespaces } from "@quorumfs/test-support/fuse";
import { describeWith, testIf } from "@quorumfs/test-support/needs";
import { allow, arn, deny } from "@quorumfs/test-support/policies";
import { s3At, sessionOf, startOtherStore, stsAt } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { CliBench } from "@quorumfs/test-support/cli";
import {
  commandLineDoor,
  consoleDoor,
  contentOf,
  mountDoor,
  otherS3Door,
  s3Door,
  sdkDoor,
  unnamedFile,
} from "../support/doors.js";
import { forMinio, minioDifferences } from "../support/minio-differences.js";
import { actionsOf, ifLevel, policyCases, storedTagsCase } from "../support/policy-cases.js";

const generated = await policyCases(isSoak ? 5 : 1, isSoak ? 30 : 16);
const testOnMount = testIf(canMountIn(mountNamespaces), "/dev/fuse and the right to mount");
let cluster, url, login, cli;
let count = 0;

beforeAll(async () => {
  cluster = await startCluster({ kind: "secure", nodes: 1, console: true });
  url = (await cluster.startGateway()).url;
  login = await logIn(cluster.endpoint, cluster.adminKey);
  cli = new CliBench(cluster.admin);
  // Only a gateway that has reported is asked to confirm keys.
  await waitUntil("the gateway has reported", async () => (await cluster.admin.gateways.list()).length === 1);
});

afterAll(async () => {
  cli?.close();
  await cluster?.[Symbol.asyncDispose]();
});

const tagged = (tags) => ({ attributes: tags ? { [s3TagsAttribute]: tags } : {} });
const textOf = (Statement) => JSON.stringify({ Version: "2012-10-17", Statement });

async function assume(endpoint, key, statements) {
  const names = { RoleArn: "arn:aws:iam:::role/any", RoleSessionName: "any" };
  return sessionOf(await stsAt(endpoint, key).send(new AssumeRoleCommand({ ...names, Policy: textOf(statements) })));
}

function withNames(template, { bucket, user }) {
  const text = JSON.stringify(template).replaceAll("BUCKET", bucket).replaceAll("USER", user);
  const { policies, requests } = JSON.parse(text);
  const targets = requests.map((one) => ({ ...one, bucket, path: one.folder + one.name, tags: `level=${one.level}` }));
  return { policies, targets };
}

/** Gives a case its own bucket, user and group, and waits until the DataNode and the gateway know all of it. */
async function install(template, settings?) {
  const { admin } = cluster;
  count += 1;
  const [bucket, user] = [`bucket-${count}`, `user-${count}`];
  const { policies, targets } = withNames(template, { bucket, user });
  await admin.buckets.create(bucket);
  if (settings) await admin.buckets.setSettings(bucket, settings);
  for (const kind of ["user", "group"]) await admin.access.setPolicy(`${kind}-${count}`, textOf(policies[kind]));
  await admin.access.setGroup(`group-${count}`, { policies: [`group-${count}`] });
  const key = await admin.keys.create(user, { policies: [`user-${count}`], groups: [`group-${count}`] });
  const account = await admin.keys.create(`account-${count}`, { parent: user, limit: textOf(policies.session) });
  if (policies.bucket.length > 0) await admin.buckets.setSettings(bucket, { policy: textOf(policies.bucket) });
  await untilArrived();
  return { policies, targets, bucket, user, key, account };
}

/** The servers confirm keys and policies. Buckets arrive in order, so a new one stands for all changes before it. */
async function untilArrived() {
  const { admin, adminKey } = cluster;
  const probe = { bucket: `last-${(count += 1)}`, path: "probe" };
  await admin.buckets.create(probe.bucket);
  await waitUntil("all have confirmed", async () => Object.values(await admin.keys.confirm()).flat().length === 0);
  await waitUntil("the bucket has arrived", () => s3Door(s3At(url, adminKey)).put(probe));
}

/** Lends a client to a command, which would close it. A new connection for each command is costly. */
const lent = (fs) =>
  new Proxy(fs, {
    get(_, name) {
      if (name === "close" || name === Symbol.asyncDispose) return async () => undefined;
      return typeof fs[name] === "function" ? fs[name].bind(fs) : fs[name];
    },
  });

const open = (key) => connect({ endpoints: [cluster.endpoint], login: { ...login, key } });

/** What `access.check` answers for the first of these actions that is refused, or else for the last. */
async function check(who, { operation, bucket, folder, path, level }, actions = actionsOf[operation]) {
  const context = { "aws:SourceIp": "127.0.0.1" };
  let answer;
  for (const action of actions) {
    const tags = operation === "putTagged" ? { "s3:RequestObjectTag/level": level } : {};
    const resource = `${bucket}/${action === "s3:ListBucket" ? folder : path}`;
    answer = await cluster.admin.access.check({ who, action, resource, context: { ...context, ...tags } });
    if (!answer.allowed) break;
  }
  return answer;
}

/** @param keys a session cannot log in to the console, so there a service account stands in for it */
async function doorsFor({ key, ofConsole }) {
  const s3 = { S3: s3Door(s3At(url, key)), "other S3": otherS3Door(s3At(url, key)) };
  if (!key) return { doors: s3, close: async () => undefined };
  const [fs, { door, logOut }] = await Promise.all([open(key), consoleDoor(cluster.consoleUrl, ofConsole)]);
  const native = { SDK: sdkDoor(fs), "command line": commandLineDoor(cli, async () => lent(fs)), console: door };
  return {
    doors: { ...s3, ...native, mount: mountDoor(fs, cluster.directory) },
    close: () => Promise.all([fs.close(), logOut()]),
  };
}

/** A mount looks a name up before it does anything else with it. */
const actionsAt = (door, operation) =>
  door === "mount" && operation !== "list" ? ["s3:GetObject", ...actionsOf[operation]] : actionsOf[operation];

const nameOf = ({ user, account }, caller) => ({ user, limited: account.name, anonymous: "anonymous" })[caller];
const describeRequest = ({ caller, operation, path, tags }) => `${caller}: ${operation} ${path} ${tags}`;

test("every door answers as `access.check` does", async () => {
  const wrong = [];
  const seen = new Set();
  for (const template of [...generated, storedTagsCase]) {
    const installed = await install(template);
    const { policies, targets, key, account } = installed;
    const callers = {
      user: await doorsFor({ key, ofConsole: key }),
      limited: await doorsFor({ key: await assume(url, key, policies.session), ofConsole: account }),
      anonymous: await doorsFor({}),
    };
    try {
      for (const target of targets) {
        const { caller, operation, bucket, folder, path } = target;
        const store = () => cluster.admin.put(`${bucket}/${path}`, contentOf(path), tagged(target.stored));
        await store();
        if (operation === "list") await cluster.admin.put(`${bucket}/${folder}${unnamedFile}`, "text");
        for (const [name, door] of Object.entries(callers[caller].doors)) {
          if (!door[operation]) continue;
          const { allowed, reason } = await check(nameOf(installed, caller), target, actionsAt(name, operation));
          const answer = await door[operation](target);
          seen.add(`${name} ${answer}`);
          if (answer !== allowed)
            wrong.push([name, describeRequest(target), reason, JSON.stringify(policies)].join("; "));
          if (answer && operation === "delete") await store();
        }
      }
    } finally {
      for (const { close } of Object.values(callers)) await close();
    }
  }
  expect(wrong).toEqual([]);
  // Each of the six doors has both allowed and refused.
  expect(seen.size).toBe(12);
});

test("a large write is refused like a small one if the caller has no right at all in the bucket", async () => {
  const key = await cluster.admin.keys.create("stranger", { allow: ["all:elsewhere"] });
  await using fs = await open(key);
  for (const path of ["a.txt", "b.bin"]) expect(await sdkDoor(fs).put({ bucket: "files", path })).toBe(false);
  await expect(fs.put("elsewhere/b.bin", contentOf("b.bin"))).rejects.toMatchObject({ code: "not_found" });
});

// `storedTagsCase` has an Allow too.
describe("a Deny by stored tags", () => {
  const statements = [ifLevel("Deny", "secret", "s3:*"), allow("s3:*", "*")];
  let bucket, user, key, fs, s3;
  const store = async (path, level) =>
    (await cluster.admin.put(`${bucket}/${path}`, contentOf(".bin"), tagged(`level=${level}`))).file;
  const outcomeOf = (attempt) =>
    attempt.then(
      () => "allowed",
      (error) => (error.code === "permission_denied" || error.name === "AccessDenied" ? "refused" : String(error)),
    );

  async function expectAll(attempts, expected) {
    for (const [name, attempt] of Object.entries(attempts))
      expect([name, await outcomeOf(attempt())]).toEqual([name, expected]);
  }

  beforeAll(async () => {
    const policies = { user: statements, group: statements, session: statements, bucket: [] };
    ({ bucket, user, key } = await install({ policies, requests: [] }, { versioning: "enabled" }));
    [fs, s3] = [await open(key), s3At(url, key)];
  });

  afterAll(() => fs?.close());

  test.each([
    ["current", "open", "allowed"],
    ["current", "secret", "refused"],
    ["older", "open", "allowed"],
    ["older", "secret", "refused"],
  ])("decides by the very version: the %s one, if %s, is %s", async (which, level, expected) => {
    const [Key, other] = [`${which}-${level}`, level === "open" ? "secret" : "open"];
    const first = await store(Key, which === "older" ? level : other);
    await store(Key, which === "older" ? other : level);
    const versionId = which === "older" ? first.versionId : undefined;
    const [name, object] = [`${bucket}/${Key}`, { Bucket: bucket, Key, VersionId: versionId }];
    const copy = { Bucket: bucket, Key: "copy", CopySource: versionId ? `${name}?versionId=${versionId}` : name };
    const { UploadId } = await s3.send(new CreateMultipartUploadCommand(copy));
    const question = versionId
      ? { action: "GetObjectVersion", context: { "s3:VersionId": versionId } }
      : { action: "GetObject" };
    expect((await cluster.admin.access.check({ who: user, resource: name, ...question })).allowed).toBe(
      expected === "allowed",
    );
    const Tagging = { TagSet: [{ Key: "level", Value: "open" }] };
    await expectAll(
      {
        get: () => fs.get(name, { versionId }),
        stat: () => fs.stat(name, { versionId }),
        ...(versionId
          ? { amend: () => fs.setAttributes(name, tagged("level=open&a=b").attributes, { versionId }) }
          : { explain: () => fs.explain(name), nativeCopy: () => fs.copy(name, `${bucket}/copy`, tagged()) }),
        range: async () =>
          (await s3.send(new GetObjectCommand({ ...object, Range: "bytes=1-2" }))).Body.transformToString(),
        attributes: () => s3.send(new GetObjectAttributesCommand({ ...object, ObjectAttributes: ["ETag"] })),
        copy: () => s3.send(new CopyObjectCommand({ ...copy, TaggingDirective: "REPLACE" })),
        copyPart: () => s3.send(new UploadPartCopyCommand({ ...copy, UploadId, PartNumber: 1 })),
        getAcl: () => s3.send(new GetObjectAclCommand(object)),
        putAcl: () => s3.send(new PutObjectAclCommand({ ...object, ACL: "public-read" })),
        putTags: () => s3.send(new PutObjectTaggingCommand({ ...object, Tagging })),
        deleteTags: () => s3.send(new DeleteObjectTaggingCommand(object)),
      },
      expected,
    );
  });

  test("is explained for a snapshot by the real bucket's policy, by the tags of that moment, and by those of today", async () => {
    const { buckets, snapshots, access } = cluster.admin;
    const policies = { user: statements, group: statements, session: statements, bucket: [] };
    const { bucket: own, user: who } = await install({ policies, requests: [] });
    const put = (path, level) => cluster.admin.put(`${own}/${path}`, "", tagged(`level=${level}`));
    await Promise.all([put("open", "open"), put("secret", "secret"), put("hidden", "open"), put("since", "open")]);
    const { readAs } = await snapshots.create(own);
    await Promise.all([put("open", "open"), put("since", "secret"), put("secret", "open")]);
    const hiding = { Effect: "Deny", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::${own}/hidden` };
    await buckets.setSettings(own, { policy: textOf([hiding]) });
    const may = async (path, action = "GetObject") =>
      (await access.check({ who, action, resource: `${readAs}/${path}` })).allowed;
    expect([await may("open"), await may("secret"), await may("hidden")]).toEqual([true, false, false]);
    expect(await may("since")).toBe(false);
    await cluster.admin.delete(`${own}/since`);
    expect(await may("since")).toBe(false);
    expect(await may("open", "PutObject")).toBe(false);
  });

  test("lets whoever may list see which files are missing, but not forbidden tags", async () => {
    await expect(fs.stat(`${bucket}/missing`)).rejects.toMatchObject({ code: "not_found" });
    await expect(s3Door(s3).get({ bucket, path: "missing" })).rejects.toMatchObject({ name: "NoSuchKey" });
    for (const level of ["open", "secret"]) await store(`listed/${level}`, level);
    const tags = [];
    for await (const file of fs.list(bucket, { prefix: "listed/" })) tags.push(file.attributes[s3TagsAttribute]);
    expect(tags).toEqual(["level=open", undefined]);
  });

  test("holds against a caller that has kept the names of the chunks", async () => {
    const network = grpcNetwork({ log: silentLog, tls: knownAuthority(login.authority) });
    const channelTo = (address, server, name) =>
      network.connect({
        address,
        server,
        purpose: "control",
        identity: new Map(),
        credentials: () => proveAccess(key, name, Date.now()),
      });
    const control = channelTo(cluster.endpoint, { role: "supernode" }, "supernode");
    const { cluster: view } = await control.unary(AdminServiceService.getStatus, {}, {}).finally(() => control.close());
    const [{ address, certificateId: id }] = view.nodes;
    const channel = channelTo(address, { role: "datanode", id }, `datanode/${id}`);
    try {
      const { path, name, versionId } = await store("kept", "open");
      const get = () =>
        channel.unary(FileServiceService.get, GetRequest.fromPartial({ bucket, path, acceptManifest: true }), {});
      const { manifest, file } = await get();
      const owner = { bucket: view.buckets.find((one) => one.name === bucket).id, path };
      const [{ upload, first: index }] = decodeManifest(manifest).extents;
      const readChunk = () =>
        new Promise((resolve, reject) => {
          const stream = channel.duplex(ChunkServiceService.readChunk, {});
          stream.onMessage(resolve);
          stream.onEnd(reject);
          stream.write(ReadChunkRequest.fromPartial({ owner, upload, index, length: 10 }));
          stream.end();
        });
      await readChunk();
      await cluster.admin.setAttributes(name, tagged("level=secret").attributes, { versionId });
      const condition = { test: { $case: "ifVersion", value: (await cluster.admin.stat(name)).file.version } };
      const put = (mutation) =>
        channel.unary(
          FileServiceService.put,
          PutRequest.fromPartial({ bucket, path, manifest, size: file.size, etag: file.etag, mutation }),
          {},
        );
      const reuse = () => put({ requestId: Buffer.alloc(16, 1), condition });
      await expectAll({ get, readChunk, reuse, restore: () => fs.restore(name, { versionId }) }, "refused");
      await store(path, "open");
      await expect(readChunk()).rejects.toMatchObject({ code: "not_found" });
      // The file forgets the request that has stored the chunks.
      for (let left = ringSizeMax; left > 0; left -= 1) await fs.put(name, "text");
      await expectAll({ claim: () => put({ requestId: upload }) }, "refused");
      await fs.put(name, contentOf(".bin"));
    } finally {
      channel.close();
    }
  });
});

describe("without rights on tags,", () => {
  const guarded = { [s3TagsAttribute]: "level=secret", [s3AclAttribute]: "public-read" };
  const refused = { code: "permission_denied" };
  let bucket, key, fs;
  const store = async (path) =>
    (await cluster.admin.put(`${bucket}/${path}`, contentOf(path), { attributes: guarded })).file.name;
  const attributesOf = async (name) => (await cluster.admin.stat(name)).file.attributes;

  beforeAll(async () => {
    const user = [
      allow(["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:ListBucket"], "*"),
      allow(["s3:GetObjectTagging", "s3:GetObjectAcl"], arn("BUCKET/seen/*")),
      allow(["s3:Put*", "s3:Delete*", "s3:GetObjectVersion"], arn("BUCKET/own/*")),
      deny("s3:DeleteObject", arn("BUCKET/fixed/*")),
    ];
    const policies = { user, group: user, session: user, bucket: [] };
    ({ bucket, key } = await install({ policies, requests: [] }, { versioning: "enabled" }));
    fs = await open(key);
  });

  afterAll(() => fs?.close());

  test.each(["a.txt", "a.bin", "seen/a.txt"])("changes and renames of %s keep its tags and its ACL", async (path) => {
    const name = await store(path);
    const { file } = await fs.append(name, "more");
    expect(file.attributes).toEqual(path.startsWith("seen/") ? guarded : {});
    await fs.setAttributes(name, { ...file.attributes, owner: "me" });
    expect(await cli.run(["mv", name, `${name}.1`], { connectTo: () => open(key) })).toMatchObject({ code: 0 });
    const { rename, logOut } = await consoleDoor(cluster.consoleUrl, key);
    expect(await rename(bucket, { path: `${path}.1`, to: `${path}.2` })).toMatchObject({ status: 200 });
    await logOut();
    await fs.copy(`${name}.2`, `files/${name}`);
    expect(await attributesOf(`files/${name}`)).toEqual({ ...guarded, owner: "me" });
  });

  testOnMount("so do the programs that use a real mount", async () => {
    const paths = ["m/a.txt", "m/a.bin", "seen/m.txt"];
    for (const path of paths) await store(path);
    const output = await inMount(
      { bucket, key },
      `set -e; for f in ${paths.join(" ")}; do
        touch $f; chmod 600 $f; echo more >> $f; mv $f $f.1; echo new > $f.1; chmod 640 $f.1; cat $f.1
      done; mv m n; mv n m`,
    );
    expect(output).toBe("new\n".repeat(3));
    for (const path of paths) expect(await attributesOf(`${bucket}/${path}.1`)).toMatchObject(guarded);
  });

  test("a change in place keeps what is hidden, even from a caller that could replace it", async () => {
    const name = await store("own/in-place");
    await fs.setAttributes(name, { owner: "me" }, { inPlace: true });
    expect(await attributesOf(name)).toEqual({ ...guarded, owner: "me" });
  });

  test("tags can be neither set, nor guessed, nor brought from elsewhere", async () => {
    const target = `${bucket}/target`;
    await expect(fs.setAttributes(await store("seen/b"), tagged("level=open").attributes)).rejects.toMatchObject(
      refused,
    );
    await expect(fs.setAttributes(await store("b"), guarded)).rejects.toMatchObject(refused);
    await expect(fs.put(target, "", { attributes: guarded, keepTagsOf: target })).rejects.toMatchObject(refused);
    await expect(fs.copy(await store("own/b"), target)).rejects.toMatchObject(refused);
    await expect(fs.copy(await store("fixed/b"), target)).rejects.toMatchObject(refused);
    await fs.copy(`${bucket}/fixed/b`, target, { attributes: {} });
    expect(await attributesOf(target)).toEqual({});
  });
});

/** Runs a script in a real mount, and returns its output. */
async function inMount({ bucket, key: { accessKey, secretKey } }, commands) {
  await writeFile(cli.path("login"), formatLogin({ ...login, key: { accessKey, secretKey } }), { mode: 0o600 });
  const script = `mkdir -p mount; "$0" "$1" mount ${bucket} mount --daemon >&2; cd mount; ${commands}`;
  const env = { PATH: process.env.PATH, HOME: cli.directory, QUORUMFS_LOGIN: cli.path("login") };
  const args = [...mountNamespaces, "sh", "-c", script, process.execPath, commandScript("quorumfs")];
  return (await promisify(execFile)("unshare", args, { cwd: cli.directory, env })).stdout;
}

testOnMount("a Deny reaches the programs that use a real mount", async () => {
  const { admin } = cluster;
  await admin.buckets.create("mounted");
  for (const path of ["open", "secret"]) await admin.put(`mounted/${path}`, "text");
  const denial = (Action, path) => ({ Effect: "Deny", Action, Resource: `arn:aws:s3:::mounted/${path}` });
  const denials = [
    denial("s3:GetObject", "secret"),
    denial("s3:PutObject", "*.exe"),
    denial("s3:DeleteObject", "open"),
  ];
  await admin.access.setPolicy("mounted", textOf(denials));
  const key = await admin.keys.create("mounter", { allow: ["all:mounted"], policies: ["mounted"] });
  await using fs = await open(key);
  await waitUntil("the DataNode knows the key", () => sdkDoor(fs).get({ bucket: "mounted", path: "open" }));
  const script = `if echo unchecked > new.exe; then echo redirected; fi
    for command in "cat open" "cat secret" "cp open new" "cp open new.exe" "rm open" "rm new"; do
      $command >&2 && echo "$command"
    done`;
  expect(await inMount({ bucket: "mounted", key }, script)).toBe("cat open\ncp open new\nrm new\n");
  await expect(admin.stat("mounted/new.exe")).rejects.toMatchObject({ code: "not_found" });
});

// In CI, minio-policies.test.ts compares the gateway with a real MinIO.
if (isSoak)
  describeWith("minio", "mc")("a real MinIO", () => {
    /** All cases share this user, since MinIO is slow to create one. */
    const twin = { accessKey: "user-twin", secretKey: "the secret" };
    let minio;

    beforeAll(async () => {
      minio = await startOtherStore("minio");
      await mc("user", "add", "m", twin.accessKey, twin.secretKey);
      await mc("group", "add", "m", "group", twin.accessKey);
      await setPolicies(generated[0].policies);
      await mc("policy", "attach", "m", "user", "--user", twin.accessKey);
      await mc("policy", "attach", "m", "group", "--group", "group");
    });

    afterAll(() => minio?.[Symbol.asyncDispose]());

    function mc(...args) {
      const { AWS_ACCESS_KEY_ID: name, AWS_SECRET_ACCESS_KEY: secret } = minio.environment;
      const env = {
        PATH: process.env.PATH,
        HOME: cli.directory,
        MC_HOST_m: minio.url.replace("//", `//${name}:${secret}@`),
      };
      return promisify(execFile)("mc", ["admin", ...args], { env });
    }

    async function setPolicies(policies) {
      for (const kind of ["user", "group"]) {
        await writeFile(cli.path(kind), textOf(policies[kind]));
        await mc("policy", "create", "m", kind, cli.path(kind));
      }
    }

    /** @returns each request for which MinIO and the gateway differ */
    async function compare(template) {
      const ours = await install(template);
      const Bucket = ours.bucket;
      const { policies, targets } = withNames(template, { bucket: Bucket, user: twin.accessKey });
      await setPolicies(policies);
      await minio.s3.send(new CreateBucketCommand({ Bucket }));
      if (policies.bucket.length > 0)
        await minio.s3.send(new PutBucketPolicyCommand({ Bucket, Policy: textOf(policies.bucket) }));
      const ourKeys = { user: ours.key, limited: await assume(url, ours.key, ours.policies.session) };
      const theirKeys = { user: twin, limited: await assume(minio.url, twin, policies.session) };
      const differing = [];
      for (const [index, target] of ours.targets.entries()) {
        const { caller, operation, path } = target;
        await cluster.admin.put(`${Bucket}/${path}`, "text", tagged(target.stored));
        await minio.s3.send(
          new PutObjectCommand({ Bucket, Key: targets[index].path, Body: "text", Tagging: target.stored }),
        );
        const allowed = await s3Door(s3At(url, ourKeys[caller]))[operation](target);
        if (allowed === (await s3Door(s3At(minio.url, theirKeys[caller]))[operation](targets[index]))) continue;
        const explain = (action) => check(nameOf(ours, caller), target, [action]);
        const answers = await Promise.all(actionsOf[operation].map(explain));
        differing.push({ ...target, allowed, answers, policies: ours.policies });
      }
      return differing;
    }

    test("it answers as the gateway does, but for the listed differences", async () => {
      const differing = [];
      for (const template of generated) differing.push(...(await compare(forMinio(template))));
      const unexplained = differing.filter((one) => !minioDifferences.some(({ explains }) => explains(one)));
      expect(unexplained.map((one) => JSON.stringify(one))).toEqual([]);
    });

    test("it decides by stored tags as the gateway does", async () => {
      expect(await compare(storedTagsCase)).toEqual([]);
    });

    test.each(minioDifferences)("unlike the gateway, it $minio", async ({ example, explains }) => {
      expect((await compare(example)).map(explains)).toEqual([true]);
    });
  });

describe.each([undefined, "enabled"])("a snapshot, with versioning %s,", (versioning) => {
  const [current, older] = [
    ["s3:GetObject", "s3:ListBucket"],
    ["s3:GetObjectVersion", "s3:ListBucketVersions"],
  ];
  const [everything, ofBucket] = [allow("s3:*", "*"), [arn("BUCKET"), arn("BUCKET/*")]];
  const toAll = { Principal: "*" };
  const path = "a.bin";
  let bucket, target;

  /** Only the snapshot has the large file, with a public ACL and the tag `level=open`. */
  beforeAll(async () => {
    const { admin } = cluster;
    bucket = `past-${(count += 1)}`;
    await admin.buckets.create(bucket);
    await admin.buckets.setSettings(bucket, { versioning, publicAccessBlock: publicAccessBlock(false) });
    const attributes = (level) => ({ [s3TagsAttribute]: `level=${level}`, [s3AclAttribute]: "public-read" });
    await admin.put(`${bucket}/${path}`, contentOf(path), { attributes: attributes("open") });
    const { readAs } = await admin.snapshots.create(bucket, { name: "then" });
    await admin.put(`${bucket}/${path}`, "new", { attributes: attributes("secret") });
    target = { bucket: readAs, folder: "", path };
  });

  /** Replaces the bucket's policy by `shared`. @returns a new key with the statements `own` */
  async function grant(own, shared) {
    const { access, keys, buckets } = cluster.admin;
    const name = `reader-${(count += 1)}`;
    const policyOf = (statements) => textOf(statements).replaceAll("BUCKET", bucket);
    await access.setPolicy(name, policyOf([...own, allow("s3:PutObject", arn("files/*"))]));
    const key = await keys.create(name, { policies: [name] });
    await buckets.setSettings(bucket, { policy: shared.length > 0 ? policyOf(shared) : null });
    await untilArrived();
    return key;
  }

  const opening = (id) => [
    allow(current, ofBucket, toAll),
    allow(older, ofBucket, { ...toAll, Condition: { StringEquals: { "s3:VersionId": id } } }),
  ];
  const grants: [name: string, own: object[], shared: object[], reads: boolean, lists: boolean][] = [
    ["both kinds of actions", [allow([...current, ...older], ofBucket)], [], true, true],
    ["a public policy", [], [allow([...current, ...older], ofBucket, toAll)], false, false],
    ["a public policy for snapshots", [], opening("snapshot"), true, true],
    ["a public policy for this one", [], opening("snapshot/then"), true, true],
    ["a public policy for another", [], opening("snapshot/other"), false, false],
    ["actions on current files", [allow(current, "*")], [], false, false],
    ["actions on versions", [allow(older, "*")], [], Boolean(versioning), true],
    ["its own name", [allow("s3:*", arn("BUCKET--then*"))], [], false, false],
    ["the user's Deny", [everything, deny(older, ofBucket)], [], false, false],
    ["the bucket's Deny", [everything], [deny(older, ofBucket, toAll)], false, false],
    ["a Deny of current files", [everything], [deny("s3:GetObject", ofBucket, toAll)], Boolean(versioning), true],
    ["an Allow by its tags", [ifLevel("Allow", "open", "s3:*")], [], Boolean(versioning), false],
    ["a Deny by its tags", [everything, ifLevel("Deny", "open", "s3:*")], [], false, true],
  ];
  /** CI tries each rule once, and both settings only where versioning changes the answer. */
  const inCi = versioning
    ? ["actions on versions", "a Deny of current files", "a Deny by its tags"]
    : [
        "a public policy",
        "a public policy for this one",
        "a public policy for another",
        "actions on current files",
        "actions on versions",
        "its own name",
        "the bucket's Deny",
        "a Deny of current files",
      ];

  test.each(grants.filter(([name]) => isSoak || inCi.includes(name)))(
    "is read like older versions: %s",
    async (_, own, shared, reads, lists) => {
      const key = await grant(own, shared);
      await using fs = await open(key);
      const s3 = s3At(url, key);
      const copy = {
        Bucket: "files",
        Key: "copy",
        CopySource: `${target.bucket}/${path}`,
        TaggingDirective: "REPLACE",
      };
      // To a key without any right in the bucket, the SDK shows no snapshot.
      const hidden = (error) => (error.code === "not_found" && !reads && !lists ? false : error);
      expect({
        S3: [await s3Door(s3).get(target), await s3Door(s3).list(target), await s3Door(s3).put(target)],
        SDK: [await sdkDoor(fs).get(target).catch(hidden), await sdkDoor(fs).list(target).catch(hidden)],
        head: await otherS3Door(s3).get(target),
        copy: await s3.send(new CopyObjectCommand(copy)).then(
          () => "copied",
          ({ name }) => name,
        ),
      }).toEqual({
        S3: [reads, lists, false],
        SDK: [reads, lists],
        head: reads,
        copy: reads ? "copied" : "AccessDenied",
      });
    },
  );

  if (isSoak || !versioning)
    test("is closed to the public, and open to a key as far as its rules go", async () => {
      await cluster.admin.buckets.setSettings(bucket, { acl: "public-read" });
      await grant([], [allow([...current, ...older], ofBucket, toAll)]);
      const { keys } = cluster.admin;
      await keys.create("anonymous", { allow: [`read,list:${bucket}`] });
      for (const prefix of ["a", "b"]) {
        const key = await keys.create(`${bucket}-${prefix}`, { allow: [`read,write,delete:${bucket}/${prefix}`] });
        await using fs = await open(key);
        for (const door of [sdkDoor(fs), s3Door(s3At(url, key))]) {
          await waitUntil("the key has arrived", () => door.put({ bucket, path: prefix }));
          expect([await door.get(target), await door.list(target)]).toEqual([prefix === "a", false]);
        }
        await expect(fs.snapshots.delete(bucket, "then")).rejects.toMatchObject({ code: "permission_denied" });
      }
      const statusOf = async (name) => (await fetch(`${url}/${name}`, { headers: { connection: "close" } })).status;
      expect(await statusOf(`${bucket}/${path}`)).toBe(200);
      for (const rest of [path, `${path}?versionId=null`, `${path}?tagging`, "missing", "", "?versions"])
        expect([rest, await statusOf(`${target.bucket}/${rest}`)]).toEqual([rest, 403]);
      await keys.delete("anonymous");
      await grant([], opening("snapshot/then"));
      await waitUntil("it is open", async () => (await statusOf(`${target.bucket}/${path}`)) === 200);
    });

  test("gives a file only while its present tags allow that too", async () => {
    const { admin } = cluster;
    const file = `${bucket}/later.bin`;
    const { versionId } = (await admin.put(file, contentOf("later.bin"))).file;
    // In place, as S3 does it.
    const inPlace = versioning && { versionId };
    const { readAs } = await admin.snapshots.create(bucket, { name: "untagged" });
    const key = await grant([everything, ifLevel("Deny", "secret", "s3:*")], []);
    await using fs = await open(key);
    const later = { bucket: readAs, folder: "", path: "later.bin" };
    const reads = async () => [await s3Door(s3At(url, key)).get(later), await sdkDoor(fs).get(later)];
    expect(await reads()).toEqual([true, true]);
    const handle = await fs.open(`${readAs}/later.bin`);
    await admin.setAttributes(file, tagged("level=secret").attributes, inPlace);
    expect(await reads()).toEqual([false, false]);
    const denied = { code: "permission_denied" };
    await expect(handle.read({ offset: 0, length: 10 })).rejects.toMatchObject(denied);
    handle.close();
    await expect(fs.snapshots.restore(file, "untagged")).rejects.toMatchObject(denied);
    await admin.setAttributes(file, {}, inPlace);
    expect(await reads()).toEqual([true, true]);

    // Nobody knows the last tags of content that has gone.
    const opened = await fs.open(`${readAs}/later.bin`);
    if (versioning) await admin.delete(file, inPlace);
    await admin.put(file, "other content");
    expect(await reads()).toEqual([false, false]);
    await expect(opened.read({ offset: 0, length: 10 })).rejects.toMatchObject(denied);
    opened.close();
    await admin.delete(file);
    expect(await reads()).toEqual([false, false]);
    await expect(fs.snapshots.restore(file, "untagged")).rejects.toMatchObject(denied);
    const untaggedKey = await grant([everything], []);
    await using other = await open(untaggedKey);
    expect([await s3Door(s3At(url, untaggedKey)).get(later), await sdkDoor(other).get(later)]).toEqual([true, true]);
  });

  test("does not open the chunks of a current file whose tags have since hidden it", async () => {
    const key = await grant([everything, ifLevel("Deny", "secret", "s3:GetObject")], []);
    await using fs = await open(key);
    await cluster.admin.put(`${bucket}/${path}`, contentOf(path));
    const handle = await fs.open(`${bucket}/${path}`);
    await cluster.admin.setAttributes(`${bucket}/${path}`, tagged("level=secret").attributes);
    const outcome = await handle.read({ offset: 0, length: 10 }).then(
      () => "read",
      ({ code }) => code,
    );
    handle.close();
    expect(outcome).toBe(versioning ? "read" : "permission_denied");
  });
});
