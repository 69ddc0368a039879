import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect, logIn } from "@quorumfs/client";
import { FileServiceService, MaintenanceServiceService } from "@quorumfs/proto";
import { silentLog } from "@quorumfs/core";
import { grpcNetwork } from "@quorumfs/rpc";
import { binary, localPorts, Program, startCluster, waitUntil } from "@quorumfs/test-support";
import { connectAsOtherUser, describeWithOtherUser, otherUser } from "@quorumfs/test-support/other-user";
import { temporaryDirectory } from "../../src/adapters/temporary-directory.js";

const refusal = { code: "permission_denied", message: expect.stringMatching(/only the user who has started it/) };
const content = "the-confidential-line";
let directory;
let umask;

beforeAll(async () => {
  umask = process.umask(0o022);
  directory = await temporaryDirectory("quorumfs-test-");
  chmodSync(directory.path, 0o755);
});

afterAll(async () => {
  process.umask(umask);
  await directory.remove();
});

/** The files below a path that the other user can read. */
function readableIn(path) {
  const options = { uid: otherUser, gid: otherUser, cwd: "/", encoding: "utf8" };
  return spawnSync("find", [path, "-type", "f", "-readable"], options).stdout.split("\n").filter(Boolean);
}

const channelTo = ({ address }) =>
  grpcNetwork({ log: silentLog }).connect({ address, purpose: "control", identity: new Map() });

describeWithOtherUser("beside npm start, another user", () => {
  let program;
  let port;
  const data = () => join(directory.path, "local");

  beforeAll(async () => {
    port = await localPorts(3);
    mkdirSync(data());
    const ports = ["--port", port, "--console-port", port + 2, "--s3-port", "off"].map(String);
    program = new Program(binary("local"), ["--nodes", "1", "--data-dir", data(), ...ports]);
    await program.said(/^ready /m);
    await using owner = await connect({ endpoints: [`127.0.0.1:${port}`] });
    await owner.put("files/a", content);
  });

  afterAll(() => program.stop());

  test("is refused by the SuperNode", async () => {
    using other = await connectAsOtherUser(`127.0.0.1:${port}`);
    await expect(connect({ endpoints: [other.address] })).rejects.toMatchObject(refusal);
  });

  test("is refused by a DataNode, on a stream too", async () => {
    using other = await connectAsOtherUser(`127.0.0.1:${port + 1}`);
    const channel = channelTo(other);
    const call = channel.unary(MaintenanceServiceService.listPlaintextCallers, {}, { timeoutMs: 30_000 });
    await expect(call).rejects.toMatchObject(refusal);
    const ended = new Promise((resolve) => channel.duplex(FileServiceService.session, {}).onEnd(resolve));
    expect(await ended).toMatchObject(refusal);
    channel.close();
  });

  test("is refused by the console, which serves the owner without a login", async () => {
    using other = await connectAsOtherUser(`127.0.0.1:${port + 2}`);
    const path = "/api/files/content?bucket=files&path=a";
    const deletion = { method: "DELETE", headers: { "X-QuorumFS-Console": "1" } };
    expect((await fetch(`http://${other.address}${path}`)).status).toBe(403);
    expect((await fetch(`http://${other.address}${path}`, deletion)).status).toBe(403);
    expect(await (await fetch(`http://127.0.0.1:${port + 2}${path}`)).text()).toBe(content);
  });

  test("is told by a login that this cluster has none, and whom it serves", async () => {
    using other = await connectAsOtherUser(`127.0.0.1:${port}`);
    await expect(logIn(other.address, { accessKey: "other", secretKey: "a secret key" })).rejects.toThrow(
      /^\S+ answers without TLS; .*only the user who has started it.*--insecure/,
    );
  });

  test("reads no stored file", () => {
    expect(readableIn(data())).toEqual([]);
  });
});

describeWithOtherUser("beside separate services", () => {
  let cluster;
  const data = () => join(directory.path, "separate");
  const listCallers = (channel) =>
    channel.unary(MaintenanceServiceService.listPlaintextCallers, {}, { timeoutMs: 30_000 });

  beforeAll(async () => {
    // Another program stores on the DataNode's disk too.
    mkdirSync(join(data(), "node-1"), { recursive: true });
    writeFileSync(join(data(), "node-1/film"), "");
    cluster = await startCluster({ kind: "manual", nodes: 1, directory: data() });
    await cluster.startSuperNode("--insecure", "--replicas", "1");
    await cluster.startNode(1);
    await cluster.ready(false);
  });

  afterAll(() => cluster.close());

  test("another user gets in with --insecure, and loses its open connection when that ends", async () => {
    using other = await connectAsOtherUser(cluster.addressOf(1));
    const channel = channelTo(other);
    await listCallers(channel);
    await cluster.stop("supernode");
    await cluster.startSuperNode();
    const isRefused = () =>
      listCallers(channel).then(
        () => false,
        ({ code }) => code === refusal.code,
      );
    await waitUntil("the DataNode refuses the other user", isRefused);
    channel.close();
    await (await cluster.client(false)).put("files/a", content);
  });

  test("another user reads no stored file or log, also if an earlier start has left them open", async () => {
    const film = join(data(), "node-1/film");
    expect(readableIn(data())).toEqual([film]);
    await cluster.stop(1);
    await cluster.stop("supernode");
    execFileSync("chmod", ["-R", "go+rX", data()]);
    await cluster.startSuperNode();
    await cluster.startNode(1);
    expect(readableIn(data())).toEqual([film]);
  });

  test("a cluster that began on loopback does not start on the network without TLS", async () => {
    await cluster.stop("supernode");
    await expect(cluster.startSuperNode("--host", "0.0.0.0")).rejects.toThrow(/--tls required.*--insecure/);
  });
});
