/** Temporary credentials, as the AWS SDK gets and uses them, on real processes with TLS. */
import { execFile } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { request } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { GetObjectCommand, PutObjectCommand } from "@aws-sdk/client-s3";
import { AssumeRoleCommand, AssumeRoleWithWebIdentityCommand, GetCallerIdentityCommand } from "@aws-sdk/client-sts";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect, logIn } from "@quorumfs/client";
import { silentLog } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { TokenVerifier } from "@quorumfs/security";
import { clone, startCluster, waitUntil } from "@quorumfs/test-support";
import { client, startProvider } from "@quorumfs/test-support/identity-provider";
import { testWith } from "@quorumfs/test-support/needs";
import { awsCredentials, s3At, sessionOf, stsAt } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import aws4 from "aws4";
import { decodeJwt, exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from "jose";
import { startKubernetes } from "../support/kubernetes.js";

const Bucket = "data";
const { audience } = client;
const denied = { code: "permission_denied" };
const allowing = (path) =>
  JSON.stringify({ Statement: { Effect: "Allow", Action: "s3:*", Resource: `arn:aws:s3:::${Bucket}/${path}` } });
let cluster, joinToken, gateway, provider, admin, app;

beforeAll(async () => {
  [cluster, provider] = await Promise.all([startCluster({ kind: "secure", nodes: 1 }), startProvider()]);
  ({ joinToken } = cluster);
  admin = await cluster.client(await cluster.login());
  await admin.buckets.create(Bucket);
  for (const path of ["in/a", "out/a"]) await admin.put(`${Bucket}/${path}`, "text");
  await admin.access.setPolicy("inside", allowing("in/*"));
  app = await admin.keys.create("app", { allow: [`read,write:${Bucket}`] });
  await createRole("ci");
  gateway = await cluster.startGateway(joinToken);
});

afterAll(async () => {
  for (const part of [provider, cluster]) await part?.[Symbol.asyncDispose]();
});

function createRole(name, trust = {}) {
  const own = { issuer: provider.issuer, audience, subjects: ["job-*"], ...trust };
  return admin.keys.create(name, { trust: own, policies: ["inside"] });
}

async function restartGateway() {
  await gateway.program[Symbol.asyncDispose]();
  gateway = await cluster.startGateway(joinToken);
}

/** Keys and roles reach the gateway in the order of their creation. */
async function untilGatewayKnows(key) {
  await waitUntil("the gateway knows the key", () => whoIs(key).then(Boolean));
}

const whoIs = (key) => stsAt(gateway.url, key).send(new GetCallerIdentityCommand({}));

function assume(key, input = {}) {
  const command = new AssumeRoleCommand({ RoleArn: "arn:aws:iam:::role/any", RoleSessionName: "night", ...input });
  return stsAt(gateway.url, key).send(command).then(sessionOf);
}

function exchange(WebIdentityToken, role = "ci", input = {}) {
  const names = { RoleArn: `arn:aws:iam:::role/${role}`, RoleSessionName: "any" };
  return stsAt(gateway.url).send(new AssumeRoleWithWebIdentityCommand({ ...names, WebIdentityToken, ...input }));
}

const jobSession = async (sub, role?, input?) => sessionOf(await exchange(await provider.token({ sub }), role, input));
const native = async (key) => cluster.client({ ...(await cluster.login()), certificate: undefined, key });

/** @returns the text, or the name of the error */
const read = (key, Key = "in/a") =>
  s3At(gateway.url, key)
    .send(new GetObjectCommand({ Bucket, Key }))
    .then(
      ({ Body }) => Body.transformToString(),
      ({ name }) => name,
    );

async function statusOf(url, options?) {
  const response = await fetch(url, options);
  await response.arrayBuffer();
  return response.status;
}

function presigned(key, path, method = "GET") {
  const { host, origin } = new URL(gateway.url);
  const unsigned = { service: "s3", method, host, path: `/${Bucket}/${path}`, signQuery: true };
  return origin + aws4.sign(unsigned, awsCredentials(key)).path;
}

/** Each way to sign a write. They resolve to the status. */
const writes = {
  "a header": (key, Key) =>
    s3At(gateway.url, key)
      .send(new PutObjectCommand({ Bucket, Key, Body: "text" }))
      .catch((error) => error)
      .then(({ $metadata }) => $metadata.httpStatusCode),
  "a presigned URL": (key, path) => statusOf(presigned(key, path, "PUT"), { method: "PUT", body: "text" }),
  "a presigned URL of version 2": ({ accessKey, secretKey, sessionToken }, path) => {
    const Expires = String(Math.floor(Date.now() / 1000) + 600);
    const token = sessionToken ? { "x-amz-security-token": sessionToken } : {};
    const lines = [
      "PUT",
      "",
      "",
      Expires,
      ...Object.entries(token).map((pair) => pair.join(":")),
      `/${Bucket}/${path}`,
    ];
    const Signature = createHmac("sha1", secretKey).update(lines.join("\n")).digest("base64");
    const query = new URLSearchParams({ AWSAccessKeyId: accessKey, Expires, Signature, ...token }).toString();
    return statusOf(`${gateway.url}/${Bucket}/${path}?${query}`, { method: "PUT", body: Buffer.from("text") });
  },
  "a browser's form": ({ accessKey, secretKey, sessionToken }, key) => {
    const scope = [new Date().toISOString().slice(0, 10).replaceAll("-", ""), "us-east-1", "s3", "aws4_request"];
    const fields = {
      key,
      success_action_status: "200",
      "x-amz-algorithm": "AWS4-HMAC-SHA256",
      "x-amz-credential": [accessKey, ...scope].join("/"),
      ...(sessionToken && { "x-amz-security-token": sessionToken }),
    };
    const conditions = Object.entries({ ...fields, bucket: Bucket }).map(([name, value]) => ({ [name]: value }));
    const policy = btoa(JSON.stringify({ expiration: new Date(Date.now() + 600_000), conditions }));
    const signature = [...scope, policy]
      .reduce((secret, text) => createHmac("sha256", secret).update(text).digest(), Buffer.from(`AWS4${secretKey}`))
      .toString("hex");
    const body = new FormData();
    const all = { ...fields, policy, "x-amz-signature": signature, file: new Blob(["text"]) };
    for (const [name, value] of Object.entries(all)) body.append(name, value);
    return statusOf(`${gateway.url}/${Bucket}`, { method: "POST", body });
  },
};

describe("AssumeRole", () => {
  test.each(Object.entries(writes))(
    "a session signs %s, within its policy and only with its token",
    async (_, write) => {
      const [session, other] = [await assume(app, { Policy: allowing("in/*") }), await assume(app)];
      expect(await write(session, "in/b")).toBe(200);
      expect(await write(session, "out/b")).toBe(403);
      expect(await write(other, "out/b")).toBe(200);
      expect(await write({ ...session, sessionToken: undefined }, "in/b")).toBe(403);
      expect(await write({ ...session, sessionToken: other.sessionToken }, "out/b")).toBe(403);
    },
  );

  test("a session logs in natively, and its policy adds nothing to the rights of its key", async () => {
    const fs = await cluster.client(await logIn(cluster.endpoint, await assume(app, { Policy: allowing("in/*") })));
    await fs.put(`${Bucket}/in/large`, Buffer.alloc(300_000));
    expect((await fs.get(`${Bucket}/in/large`)).content).toHaveLength(300_000);
    await expect(fs.get(`${Bucket}/out/a`)).rejects.toMatchObject(denied);
    await expect(fs.delete(`${Bucket}/in/large`)).rejects.toMatchObject(denied);
  });

  test("a share link has the rights of its session, and ends with it", async () => {
    const session = await assume(app, { Policy: allowing("in/*"), DurationSeconds: 900 });
    const fs = await native(session);
    const options = { validMs: 3_600_000, gatewayUrl: gateway.url };
    await expect(fs.share(`${Bucket}/out/a`, options)).rejects.toMatchObject(denied);
    const { url, expiresAt } = await fs.share(`${Bucket}/in/a`, options);
    expect(expiresAt.getTime()).toBeLessThanOrEqual(Date.now() + 900_000);
    expect(await statusOf(url)).toBe(200);
    await admin.access.revokeSessions({ session: session.accessKey });
    await waitUntil("the link is refused", async () => (await statusOf(url)) === 403);
  });

  test("it takes what Trino and Hadoop send, and a session of 24 hours works at both doors", async () => {
    const command = new AssumeRoleCommand({
      ...{ RoleArn: "arn:aws:iam:::role/any", RoleSessionName: "trino", DurationSeconds: 86_400 },
      ...{
        ExternalId: "lake",
        SourceIdentity: "ann",
        Tags: [{ Key: "team", Value: "a" }],
        TransitiveTagKeys: ["team"],
      },
    });
    const answer = await stsAt(gateway.url, app).send(command);
    expect(answer.SourceIdentity).toBe("ann");
    expect(answer.Credentials.Expiration.getTime()).toBeGreaterThan(Date.now() + 23 * 3_600_000);
    expect(await read(sessionOf(answer))).toBe("text");
    await (await native(sessionOf(answer))).stat(`${Bucket}/in/a`);
  });

  test("an access key with a slash and a colon signs in every way", async () => {
    const pair = { accessKey: "team/a:b", secretKey: "its secret" };
    await untilGatewayKnows(await admin.keys.create("odd", { allow: [`read,write:${Bucket}`], pair }));
    for (const write of Object.values(writes)) expect(await write(pair, "in/odd")).toBe(200);
    expect(await read(await assume(pair))).toBe("text");
    await (await native(pair)).stat(`${Bucket}/in/odd`);
  });

  test("a session ends when its key expires", async () => {
    const expiresAt = new Date(Date.now() + 600_000);
    const key = await admin.keys.create("brief", { allow: [`read:${Bucket}`], expiresAt });
    await untilGatewayKnows(key);
    const command = new AssumeRoleCommand({ RoleArn: "arn:aws:iam:::role/any", RoleSessionName: "long" });
    const { Credentials } = await stsAt(gateway.url, key).send(command);
    expect(Math.abs(Credentials.Expiration.getTime() - expiresAt.getTime())).toBeLessThan(1000);
  });

  test.each([
    ["a policy with a mistake", { Policy: allowing("${aws:nobody}") }, "MalformedPolicyDocumentException"],
    ["a long policy", { Policy: allowing("x".repeat(2048)) }, "PackedPolicyTooLargeException"],
    ["more than 24 hours", { DurationSeconds: 86_401 }, "ValidationError"],
    ["a limit that it would ignore", { PolicyArns: [{ arn: "arn:aws:iam:::policy/inside" }] }, "ValidationError"],
    ["a role that needs a token", { RoleArn: "arn:aws:iam:::role/ci" }, "AccessDenied"],
  ])("it refuses %s", async (_, input, name) => {
    await expect(assume(app, input)).rejects.toMatchObject({ name });
  });

  test("neither a wrong secret nor a session gets a session", async () => {
    await expect(assume({ ...app, secretKey: "wrong" })).rejects.toMatchObject({ name: "SignatureDoesNotMatch" });
    await expect(assume(await assume(app))).rejects.toMatchObject({ name: "AccessDenied" });
  });
});

test("GetCallerIdentity names keys, their sessions, and the sessions of roles", async () => {
  expect(await whoIs(app)).toMatchObject({ Arn: "arn:aws:iam:::user/app", UserId: "app", Account: "quorumfs" });
  expect((await whoIs(await assume(app))).Arn).toBe("arn:aws:sts:::assumed-role/app/night");
  expect((await whoIs(await jobSession("job-1"))).Arn).toBe("arn:aws:sts:::assumed-role/ci/job-1");
  await expect(whoIs({ ...app, accessKey: "UNKNOWN" })).rejects.toMatchObject({ name: "InvalidClientTokenId" });
});

describe("AssumeRoleWithWebIdentity", () => {
  const invalid = "InvalidIdentityTokenException";
  const job = { sub: "job-1" };

  test("a token gives the rights of the role, or fewer", async () => {
    const answer = await exchange(await provider.token(job));
    expect(answer).toMatchObject({ SubjectFromWebIdentityToken: "job-1", Provider: provider.issuer });
    expect([await read(sessionOf(answer)), await read(sessionOf(answer), "out/a")]).toEqual(["text", "AccessDenied"]);
    const limited = await jobSession("job-1", "ci", { Policy: allowing("out/*") });
    expect([await read(limited), await read(limited, "out/a")]).toEqual(["AccessDenied", "AccessDenied"]);
  });

  test.each([
    ["has expired", { exp: Math.floor(Date.now() / 1000) - 120 }, "ExpiredTokenException", "expired"],
    ["never expires", { exp: undefined }, invalid, '"exp"'],
    ["is for another audience", { aud: "other" }, invalid, '"aud"'],
    ["was issued to another client", { aud: [audience, "other"], azp: "other" }, invalid, '"azp"'],
    ["announces an event", { events: {} }, invalid, "neither an ID token"],
    ["names another issuer", { iss: "http://127.0.0.1/other" }, invalid, '"iss"'],
    ["has a subject that the role does not trust", { sub: "guest" }, invalid, '"guest"'],
  ])("a token that %s is refused", async (_, claims, name, reason) => {
    const refusal = { name, message: expect.stringContaining(reason) };
    await expect(exchange(await provider.token({ ...job, ...claims }))).rejects.toMatchObject(refusal);
  });

  test("an access token of this client counts, and a logout token does not", async () => {
    await exchange(await provider.token({ ...job, azp: audience }, { typ: "at+jwt" }));
    await expect(exchange(await provider.token(job, { typ: "logout+jwt" }))).rejects.toMatchObject({ name: invalid });
  });

  test("no policy is compiled before the token is checked, nor one that is too long", async () => {
    const Policy = JSON.stringify({ Statement: { Effect: "Allow", Action: [...Array(4000).fill("*"), "wrong"] } });
    await expect(exchange("no token", "ci", { Policy })).rejects.toMatchObject({ name: invalid });
    await expect(jobSession("job-1", "ci", { Policy })).rejects.toMatchObject({
      name: "PackedPolicyTooLargeException",
    });
  });

  test("a role without rights admits named subjects, but not everybody, and a new audience ends its sessions", async () => {
    const trust = { issuer: provider.issuer, audience, subjects: ["job-*"] };
    await admin.keys.create("named", { trust });
    await admin.keys.create("open", { trust: { ...trust, subjects: ["*"] } });
    await untilGatewayKnows(await admin.keys.create("after-open", { allow: [`read:${Bucket}`] }));
    await expect(jobSession("job-1", "open")).rejects.toMatchObject({ name: "AccessDenied" });
    const session = await jobSession("job-1", "named");
    expect(await read(session)).toBe("AccessDenied");
    await admin.keys.set("named", { trust: { ...trust, audience: "new" } });
    await waitUntil("the session has ended", async () => (await read(session)) === "InvalidAccessKeyId");
  });

  test("a token that the provider has not signed is refused", async () => {
    const genuine = await provider.token(job);
    const claims = decodeJwt(genuine);
    await using other = await startProvider();
    for (const token of [
      new UnsecuredJWT(claims).encode(),
      await new SignJWT(claims).setProtectedHeader({ alg: "HS256" }).sign(Buffer.from(client.clientSecret)),
      await other.token(claims),
      (await provider.token({ sub: "job-2" })).replace(/[^.]+$/, genuine.split(".")[2]),
      "no token",
    ]) {
      await expect(exchange(token)).rejects.toMatchObject({ name: invalid });
    }
  });

  test("when the provider rotates its keys, the new one works at once, and the old one no longer", async () => {
    const old = await provider.token(job);
    const session = sessionOf(await exchange(old));
    provider.rotateKeys();
    expect(await read(await jobSession("job-1"))).toBe("text");
    await expect(exchange(old)).rejects.toMatchObject({ name: invalid });
    expect(await read(session)).toBe("text");
  });

  test("while the provider is down, a restarted gateway has its keys, and says so if it never had them", async () => {
    await jobSession("job-1");
    await createRole("unseen", { issuer: `${provider.issuer}/unseen` });
    await untilGatewayKnows(await admin.keys.create("later", { allow: [`read:${Bucket}`] }));
    provider.setDown(true);
    try {
      await restartGateway();
      expect(await read(await jobSession("job-1"))).toBe("text");
      await expect(jobSession("job-1", "unseen")).rejects.toMatchObject({ name: "IDPCommunicationErrorException" });
    } finally {
      provider.setDown(false);
    }
  });

  test("the keys of a provider that is down serve for a week", async () => {
    let days = 0;
    const [wallMs, nowMs] = [() => Date.now() + days * 86_400_000, () => days * 86_400_000];
    const verifier = new TokenVerifier({ clock: { ...systemClock(), wallMs, nowMs }, log: silentLog });
    const token = await provider.token({ ...job, exp: 4_000_000_000 });
    const { trust } = (await admin.keys.list()).find(({ name }) => name === "ci");
    await verifier.verify(token, trust);
    provider.setDown(true);
    try {
      days = 6;
      expect((await verifier.verify(token, trust)).person).toBe("job-1");
      days = 8;
      await expect(verifier.verify(token, trust)).rejects.toMatchObject({ code: "unavailable" });
    } finally {
      provider.setDown(false);
    }
  });

  /** Signs tokens as Kubernetes does. Its keys are published nowhere. */
  async function imitateKubernetes() {
    const issuer = `${provider.issuer}/kubernetes`;
    const { publicKey, privateKey } = await generateKeyPair("RS256");
    return {
      issuer,
      jwks: async () => JSON.stringify({ keys: [await exportJWK(publicKey)] }),
      tokenOfNewAccount: (name: string, aud: string) =>
        new SignJWT({ iss: issuer, aud: [aud], sub: `system:serviceaccount:default:${name}` })
          .setProtectedHeader({ alg: "RS256" })
          .setExpirationTime("1h")
          .sign(privateKey),
      [Symbol.asyncDispose]: () => Promise.resolve(),
    };
  }

  // CI signs a token of the same form itself. The soak suite takes one from a real API server.
  (isSoak ? testWith("etcd", "kube-apiserver") : test)(
    "the AWS SDK's default credential chain works with the token of a Kubernetes service account",
    async () => {
      await using kubernetes = isSoak ? await startKubernetes() : await imitateKubernetes();
      const subjects = ["system:serviceaccount:default:web"];
      await createRole("pods", { issuer: kubernetes.issuer, subjects, jwks: await kubernetes.jwks() });
      await untilGatewayKnows(await admin.keys.create("after-pods", { allow: [`read:${Bucket}`] }));
      const file = join(cluster.directory, "token");
      await writeFile(file, await kubernetes.tokenOfNewAccount("web", audience));
      const program = `const { S3 } = require("@aws-sdk/client-s3");
        new S3().getObject({ Bucket: "${Bucket}", Key: "in/a" }).then(({ Body }) => Body.pipe(process.stdout));`;
      const env = {
        AWS_ENDPOINT_URL: gateway.url,
        AWS_WEB_IDENTITY_TOKEN_FILE: file,
        AWS_ROLE_ARN: "arn:aws:iam:::role/pods",
        AWS_REGION: "us-east-1",
        AWS_EC2_METADATA_DISABLED: "true",
        HOME: cluster.directory,
      };
      const options = { cwd: join(clone, "packages/security"), env };
      expect((await promisify(execFile)(process.execPath, ["-e", program], options)).stdout).toBe("text");
      const other = await kubernetes.tokenOfNewAccount("other", audience);
      await expect(exchange(other, "pods")).rejects.toThrow("does not trust the subject");
    },
  );
});

test("without a SuperNode, sessions are issued, work and are revoked, and they stay revoked", async () => {
  // More than a client reads ahead.
  await admin.put(`${Bucket}/in/huge`, Buffer.alloc(20 * 1024 * 1024));
  await createRole("doomed-role");
  const doomed = await admin.keys.create("doomed", { allow: [`read,write:${Bucket}`] });
  await untilGatewayKnows(doomed);
  const cacheFile = join(cluster.directory, "cluster.json");
  const login = await cluster.login();
  await (await connect({ endpoints: [cluster.endpoint], login, cacheFile })).close();
  const open = (key) => connect({ endpoints: [cluster.endpoint], login: { ...login, key }, cacheFile });
  await cluster.stop("supernode", "SIGKILL");

  const bystanders = [await assume(app), await jobSession("job-5")];
  const revocations = [
    [await assume(app), ({ accessKey }) => admin.access.revokeSessions({ session: accessKey })],
    [await jobSession("job-6"), () => admin.access.revokeSessions({ role: "ci", person: "job-6" })],
    [await assume(doomed), () => admin.keys.revoke("doomed")],
    [await jobSession("job-5", "doomed-role"), () => admin.keys.revoke("doomed-role")],
  ];
  await Promise.all(
    revocations.map(async ([session, revoke]) => {
      await using fs = await open(session);
      await fs.stat(`${Bucket}/in/a`);
      const headers = { "Content-Length": 1_000_000, Expect: "100-continue" };
      const upload = request(presigned(session, "in/cut", "PUT"), { method: "PUT", headers, agent: false });
      const cut = once(upload, "error");
      await once(upload, "continue");
      upload.write("the beginning");
      const download = (await fs.read(`${Bucket}/in/huge`)).body.getReader();
      await download.read();

      expect(await revoke(session)).toEqual({ unreached: [0] });
      expect(await cut).toMatchObject([{ code: "ECONNRESET" }]);
      await expect(fs.stat(`${Bucket}/in/a`)).rejects.toMatchObject(denied);
      const readRest = async () => {
        while (!(await download.read()).done);
      };
      await expect(readRest()).rejects.toMatchObject(denied);
    }),
  );
  const expectRevoked = async () => {
    for (const [session] of revocations) expect(await read(session)).toBe("InvalidAccessKeyId");
    for (const session of bystanders) expect(await read(session)).toBe("text");
    await expect(assume(doomed)).rejects.toMatchObject({ name: "InvalidClientTokenId" });
    await expect(jobSession("job-5", "doomed-role")).rejects.toMatchObject({ name: "AccessDenied" });
  };
  await expectRevoked();
  await restartGateway();
  await expectRevoked();

  await cluster.startSuperNode();
  await cluster.ready();
  await untilGatewayKnows(await admin.keys.create("afterwards", { allow: [`read:${Bucket}`] }));
  await expectRevoked();
  for (const [session] of revocations) {
    const isRefused = ({ code }) => code === denied.code;
    await waitUntil("the SuperNode refuses the session", () =>
      logIn(cluster.endpoint, session).then(() => false, isRefused),
    );
  }
  expect(await read(await jobSession("job-6"))).toBe("text");
  await expect(admin.stat(`${Bucket}/in/cut`)).rejects.toMatchObject({ code: "not_found" });
});
