import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { type Login, logIn, type SuperNodeInfo } from "@quorumfs/client";
import { type Method, QuorumError, silentLog } from "@quorumfs/core";
import { AccessServiceService, AdminServiceService } from "@quorumfs/proto";
import { grpcNetwork, relayHeader } from "@quorumfs/rpc";
import { knownAuthority, proveAccess } from "@quorumfs/security";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  type Cluster,
  Program,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";

let cluster: Cluster<"manual">;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ kind: "manual" });
  await cluster.startSuperNode("--tls", "required", "--replicas", "1");
  await cluster.startNode(1, "--join", cluster.joinToken);
}, buildTimeoutMs);

afterAll(() => cluster[Symbol.asyncDispose]());

function superNode(name: string, ...args: readonly string[]): Program {
  const directories = ["--data-dir", join(cluster.directory, name), "--log-dir", join(cluster.directory, name, "logs")];
  return new Program(binary("supernode"), ["--port", "0", "--console-port", "off", ...directories, ...args]);
}

async function addressOf(program: Program): Promise<string> {
  await program.said(/^ready \S+/m);
  return /^ready (\S+)/m.exec(program.stdout)?.[1] ?? "";
}

async function command(endpoint: string, ...args: readonly string[]): Promise<string> {
  const login = { QUORUMFS_LOGIN: join(cluster.directory, "supernode/admin-login.json") };
  const ended = await runAsUser(join(cluster.directory, "home"), ["supernode", ...args, "-e", endpoint], login);
  expect(ended).toMatchObject({ code: 0 });
  return ended.stdout.trim();
}

/** Has a follower relay an empty request. @returns "done", or the code and the message of the error */
async function relayed(address: string, who: Login | "plaintext", method: Method<unknown, unknown>): Promise<string> {
  const login = who === "plaintext" ? undefined : who;
  const tls = login && knownAuthority(login.authority, login.certificate);
  const channel = grpcNetwork({ log: silentLog, tls }).connect({
    address,
    purpose: "control",
    identity: new Map([[relayHeader, "yes"]]),
    server: login && { role: "supernode" },
    credentials: login?.key && (() => proveAccess(login.key, "supernode", Date.now())),
  });
  let outcome = "";
  await waitUntil("the follower relays", async () => {
    outcome = await channel.unary(method, method.requestDeserialize(new Uint8Array(0)), { timeoutMs: 10_000 }).then(
      () => "done",
      (thrown: unknown) => `${QuorumError.from(thrown).code}: ${QuorumError.from(thrown).message}`,
    );
    return !/^(unavailable|unknown_outcome)/.test(outcome);
  }).finally(() => channel.close());
  return outcome;
}

test("a SuperNode cannot join with a DataNode's token or without a token", async () => {
  await using wrong = superNode("wrong", "--join", cluster.joinToken);
  await using plain = superNode("plain", "--join", cluster.endpoint);
  expect([(await wrong.ended).code, (await plain.ended).code]).toEqual([8, 8]);
  expect(wrong.stderr).toContain("quorumfs supernode token");
});

test("with TLS, SuperNodes can join, relay, take over, admit nodes and users, and be replaced and removed", async () => {
  const admin = await cluster.client(await cluster.login());
  const token = await command(cluster.endpoint, "token");
  await using second = superNode("second", "--join", token);
  await using third = superNode("third", "--join", token);
  await using spare = superNode("spare", "--join", token, "--spare");
  const addresses = await Promise.all([addressOf(second), addressOf(third), addressOf(spare)]);
  const [, , follower] = addresses;
  const key = await admin.keys.create("reader", { allow: ["read:files"] });

  // A relayed call has the rights of its caller, not those of the follower.
  const login = await cluster.login();
  const [{ listAccessKeys }, { listBuckets }] = [AccessServiceService, AdminServiceService];
  expect(await relayed(follower, login, listAccessKeys)).toBe("done");
  for (const reader of [{ ...login, key }, await admin.security.createCertificate("reader")]) {
    expect(await relayed(follower, reader, listBuckets)).toBe("done");
    expect(await relayed(follower, reader, listAccessKeys)).toMatch(/^permission_denied: .*reader/);
  }
  expect(await relayed(follower, { ...login, key: undefined }, listBuckets)).toMatch(/^permission_denied/);
  expect(await relayed(follower, "plaintext", listBuckets)).toContain("accepts only TLS");

  await cluster.stop("supernode", "SIGKILL");
  await waitUntil("another SuperNode leads", async () => (await admin.status()).ready);
  await admin.buckets.create("later");
  await admin.put("later/file", "the DataNode has found the new leader");
  expect(await logIn(follower, key)).toMatchObject({ clusterId: (await cluster.login()).clusterId });
  await cluster.startNode(2, "--join", `${(await admin.security.createJoinToken()).token}@${follower}`);

  const listed = JSON.parse(
    await command(follower, "replace", cluster.endpoint, follower, "-o", "json"),
  ) as SuperNodeInfo[];
  expect(listed.map(({ address, role }) => `${address} ${role}`).sort()).toEqual(
    addresses.map((one) => `${one} voter`).sort(),
  );
  expect(listed.filter(({ leader }) => leader)).toHaveLength(1);

  await command(follower, "remove", addresses[0]);
  expect(await second.ended).toMatchObject({ code: 0 });
  await using removed = superNode("second");
  expect(await removed.ended).toMatchObject({ code: 4 });
  expect(removed.stderr).toContain("was removed");
}, 180_000);
