import { execFileSync } from "node:child_process";
import { cp, mkdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect, formatLogin, logIn, type QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { privateFile } from "@quorumfs/platform";
import { type Cluster, startCluster, VerifiedWorkload, waitUntil } from "@quorumfs/test-support";

async function codeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => "done",
    (error: unknown) => QuorumError.from(error).code,
  );
}

// The second test goes on with the cluster that the first has left.
describe("a cluster of one node", () => {
  let cluster: Cluster<"secure">;

  beforeAll(async () => {
    cluster = await startCluster({ kind: "secure", nodes: 1 });
  });

  afterAll(() => cluster.close());

  test("a reseed disables the keys that were withdrawn after the snapshot, but not the last operator's", async () => {
    const login = await cluster.login();
    const store = join(cluster.directory, "supernode");
    const admin = await cluster.client(login);
    const deleted = await admin.keys.create("deleted", { allow: ["read:files"] });
    for (const name of ["anonymous", "disabled", "kept", "limited", "rotated", "widened"]) {
      await admin.keys.create(name, { allow: ["read:files"] });
    }
    const policyFor = (bucket) =>
      JSON.stringify({ Statement: { Effect: "Allow", Action: "s3:*", Resource: `arn:aws:s3:::${bucket}/*` } });
    for (const name of ["narrowed", "same"]) {
      await admin.access.setPolicy(name, policyFor("*"));
      await admin.access.setGroup(name, { policies: [name] });
      await admin.keys.create(name, { groups: [name] });
    }
    await cluster.stop("supernode");
    await cp(store, `${store}-snapshot`, { recursive: true });
    await cluster.startSuperNode();
    await cluster.ready();
    const { keys, access } = await cluster.client(login);
    const thief = await cluster.client({ ...login, key: deleted });
    await access.setPolicy("narrowed", policyFor("public"));
    await keys.disable("disabled");
    await keys.set("limited", { allow: ["read:files/public/"] });
    await keys.set("widened", { allow: ["read,write:*"] });
    for (const name of ["admin", "rotated"]) await keys.rotate(name, { graceMs: 3_600_000 });
    for (const name of ["anonymous", "deleted"]) await keys.delete(name);
    await waitUntil("the DataNode knows", async () => (await codeOf(thief.stat("files/a"))) === "permission_denied");

    await cluster.stop("supernode");
    await rm(store, { recursive: true });
    await rename(`${store}-snapshot`, store);
    await cluster.startSuperNode();
    // With one DataNode, it reseeds by itself.
    await cluster.program("supernode").said("WORKS AGAIN");
    await cluster.ready(login);
    const operator = await cluster.client(login);
    const { events } = await operator.events();
    const warnings = events.find(({ kind }) => kind === "supernode.reseeded")?.message.replaceAll("; ", "\n");
    expect(warnings).toMatch(/key deleted .* is now disabled/);
    expect(warnings).toMatch(/key admin .* WORKS AGAIN/);
    const enabled = (await operator.keys.list()).filter((key) => key.enabled);
    expect(enabled.map(({ name }) => name)).toEqual(["admin", "kept", "same", "widened"]);
  }, 240_000);

  test("the certificate authority outlives a SuperNode's lost store; if both are lost, DataNodes can restart with --insecure", async () => {
    const before = await cluster.client(await cluster.login());
    await before.put("files/kept", "for ever");
    const directory = join(cluster.directory, "supernode");
    const reseed = ["--reseed-from", cluster.addressOf(1)];

    await cluster.stop("supernode", "SIGKILL");
    for (const name of ["control", "control-copy"]) await rm(join(directory, name), { recursive: true });
    await cluster.startSuperNode(...reseed);
    await cluster.ready();
    const after = await cluster.client(await cluster.login());
    // The administrator's key is new, so wait until the DataNode has fetched the keys, just after it has joined.
    await waitUntil("the key is known", async () => (await codeOf(after.stat("files/kept"))) !== "permission_denied");
    expect((await after.get("files/kept")).content.length).toBe(8);

    await cluster.stop("supernode", "SIGKILL");
    await rename(directory, `${directory}-lost`);
    await cluster.stop(1);
    // The DataNode can start without a SuperNode, since it has the layout.
    await cluster.startNode(1, "--insecure");
    await cluster.startSuperNode(...reseed);
    await cluster.ready(false);
    const open = await cluster.client(false);
    expect((await open.get("files/kept")).content.length).toBe(8);
  }, 180_000);
});

// Each test goes on with the cluster that the one before has left, since restarts are costly.
describe("a running cluster of three nodes", () => {
  let cluster: Cluster<"manual">;
  let admin: QuorumFs;
  let thief: QuorumFs;
  const thirdDisk = () => join(cluster.directory, "node-3");

  beforeAll(async () => {
    cluster = await startCluster({ kind: "manual" });
    await cluster.startSuperNode();
    for (const node of [1, 2, 3]) await cluster.startNode(node);
    await cluster.ready(false);
  });

  afterAll(() => cluster.close());

  test("moves to TLS, node by node, and no operation fails", async () => {
    const load = ["--concurrency", "8", "--rate", "10", "--files", "20"];
    await using plaintext = new VerifiedWorkload(cluster.endpoint, load, { XDG_CONFIG_HOME: cluster.directory });
    await plaintext.performed(20);

    await cluster.stop("supernode");
    await cluster.startSuperNode("--tls", "optional");
    const { joinToken } = cluster;
    for (const node of [1, 2, 3]) {
      await cluster.stop(node);
      await cluster.startNode(node, "--join", joinToken);
      await cluster.ready(false);
      // Otherwise one operation could wait through all three restarts, and time out.
      await plaintext.performed(10);
    }
    const login = await cluster.login();
    admin = await cluster.client(login);
    const callers = await admin.security.plaintextCallers();
    expect(callers.some(({ node }) => node === 0)).toBe(true);
    await plaintext.expectNoFailure();

    const loginFile = join(cluster.directory, "login.json");
    await privateFile(loginFile).write(formatLogin(login));
    await using secured = new VerifiedWorkload(cluster.endpoint, load, { QUORUMFS_LOGIN: loginFile });
    await secured.performed(20);
    await cluster.stop("supernode");
    await cluster.startSuperNode("--tls", "required");
    await cluster.ready();
    await secured.performed(20);
    await secured.expectNoFailure();
    expect(await codeOf(connect({ endpoints: [cluster.endpoint], login: false }))).toBe("permission_denied");
    await admin.put("files/afterwards", "x");
  });

  test("refuses a revoked key everywhere, also while no SuperNode is up", async () => {
    await admin.buckets.create("hidden", { readQuorum: 1, writeQuorum: 3 });
    const key = await admin.keys.create("leaked", { allow: ["all:files"] });
    thief = await cluster.client(await logIn(cluster.endpoint, key));
    await cluster.client(await admin.security.createCertificate("leaked"));
    await thief.put("files/a", "mine");
    await cluster.stop("supernode", "SIGKILL");
    await thief.put("files/a", "still mine");
    await cluster.stop(3);
    await cp(thirdDisk(), `${thirdDisk()}-copy`, { recursive: true });
    expect(await admin.keys.revoke("leaked")).toEqual({ unreached: [0, 3] });
    // A node keeps its settings and its certificate across a restart without the flags.
    await cluster.startNode(3);
    await cluster.program(3).said("access.revoked");
    await waitUntil(
      "the key no longer writes",
      async () => (await codeOf(thief.put("files/a", "again", { timeoutMs: 2_000 }))) !== "done",
    );
    expect(await codeOf(thief.get("files/a"))).toBe("permission_denied");
  });

  test("tells the SuperNode of the revocation when it returns, and a rotation makes the key usable again", async () => {
    // Only its peers see this run of node 3, whose old disk comes back in the last test.
    await waitUntil("node 3 votes", async () => (await admin.put("files/a", "new")).acknowledged.includes(3));
    await cluster.stop(3);
    await cluster.startSuperNode();
    const listed = async () => (await admin.keys.list()).find(({ name }) => name === "leaked")?.pairs.length;
    await waitUntil("the key has no pair left", async () => (await listed()) === 0);
    const { accessKey, secretKey } = await admin.keys.rotate("leaked");
    const owner = await cluster.client(await logIn(cluster.endpoint, { accessKey, secretKey }));
    await owner.put("files/a", "mine again");
    expect(await codeOf(thief.get("files/a"))).toBe("permission_denied");
  });

  test("names a bucket that has lost its quorum only to callers that may see that bucket", async () => {
    const key = await admin.keys.create("reader", { allow: ["read,list:files/public/"] });
    const reader = await cluster.client(await logIn(cluster.endpoint, key));
    const says = (fs: QuorumFs, text: string) =>
      waitUntil(text, async () => (await fs.status()).condition.includes(text));
    await says(admin, "of bucket hidden have no quorum");
    await says(reader, "of a bucket have no quorum");
  });

  test("lets a node whose old disk only its peers recognize join as a new one, without a token", async () => {
    await rm(thirdDisk(), { recursive: true });
    await rename(`${thirdDisk()}-copy`, thirdDisk());
    await cluster.startNode(3);
    await waitUntil("it has joined as node 4", async () => (await admin.status()).nodes.some(({ id }) => id === 4));
  });
});

test("without TLS too, a key that is revoked while no SuperNode is up reaches it later", async () => {
  await using cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  const { keys } = await cluster.client();
  await keys.create("leaked", { allow: ["all:files"] });
  await cluster.kill("supernode");
  await keys.revoke("leaked");
  expect([...(await keys.revocations()).keys()]).toEqual(["leaked"]);
  await cluster.restart("supernode");
  await waitUntil("the key has no pair left", async () => (await keys.list())[0]?.pairs.length === 0);
});

describe("the certificate authority", () => {
  test("can be an intermediate of a company's CA, can be replaced, and TLS can be turned off again", async () => {
    await using cluster = await startCluster({ kind: "manual", nodes: 1 });
    const directory = join(cluster.directory, "supernode/authority");
    await mkdir(directory, { recursive: true });
    const openssl = (...args: readonly string[]) => execFileSync("openssl", args, { cwd: directory, stdio: "ignore" });
    const newKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
    openssl(
      "req",
      "-x509",
      ...newKey,
      "-keyout",
      "root-key.pem",
      "-out",
      "root.pem",
      "-subj",
      "/CN=Company",
      "-days",
      "9",
    );
    openssl("req", "-new", ...newKey, "-keyout", "private-key.pem", "-out", "request.pem", "-subj", "/CN=Files");
    const signing = ["-CA", "root.pem", "-CAkey", "root-key.pem", "-CAcreateserial", "-days", "5"];
    openssl("x509", "-req", "-in", "request.pem", ...signing, "-copy_extensions", "none", "-out", "leaf.pem");
    // Make a CA certificate, which may sign others.
    const extensions = privateFile(join(directory, "extensions.txt"));
    await extensions.write("basicConstraints=critical,CA:true\nkeyUsage=critical,keyCertSign\n");
    openssl("x509", "-req", "-in", "request.pem", ...signing, "-extfile", "extensions.txt", "-out", "certificate.pem");
    await cluster.startSuperNode("--tls", "required", "--replicas", "1");
    await cluster.startNode(1, "--join", cluster.joinToken);
    await cluster.ready();
    const { key = { accessKey: "", secretKey: "" }, ...rest } = await cluster.login();
    const before = await cluster.client({ ...rest, key });
    await before.put("files/kept", "for ever");

    await cluster.stop("supernode");
    await rename(directory, `${directory}-stolen`);
    await cluster.startSuperNode("--tls", "required");
    // The key is still valid, and authenticates the cluster's new authority.
    const login = await logIn(cluster.endpoint, key);
    const { token: joinToken } = await (await cluster.client(login)).security.createJoinToken();
    const token = `${joinToken}@${cluster.endpoint}`;
    await cluster.stop(1);
    await cluster.startNode(1, "--join", token);
    await cluster.ready(login);
    const after = await cluster.client(login);
    expect((await after.get("files/kept")).content.length).toBe(8);
    expect(await codeOf(before.status({ timeoutMs: 2_000 }))).not.toBe("done");

    await cluster.stop("supernode");
    await cluster.startSuperNode("--tls", "off");
    await cluster.ready(false);
    const open = await cluster.client(false);
    await open.put("files/kept", "still");
    await after.put("files/kept", "by key");
  }, 180_000);
});
