/** The manual's tests (testkit/test/install/manual) let SuperNodes with TLS vote, take over and be replaced. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { formatLogin, type Login } from "@quorumfs/client";
import { type Method, QuorumError, silentLog } from "@quorumfs/core";
import { AccessServiceService, AdminServiceService } from "@quorumfs/proto";
import { grpcNetwork, forwardHeader } from "@quorumfs/rpc";
import { knownAuthority, proveAccess } from "@quorumfs/security";
import { buildOnce, buildTimeoutMs, waitUntil } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { type LossySuperNode, ready, startLossySuperNode } from "./lossy-supernode.js";

let cluster: LossySuperNode;

beforeAll(async () => {
  buildOnce();
  cluster = await startLossySuperNode();
}, buildTimeoutMs);

afterAll(() => cluster.close());

async function command(endpoint: string, ...args: readonly string[]): Promise<string> {
  const QUORUMFS_LOGIN = join(cluster.directory, "login.json");
  await writeFile(QUORUMFS_LOGIN, formatLogin(cluster.login), { mode: 0o600 });
  const ended = await runAsUser(join(cluster.directory, "home"), ["supernode", ...args, "-e", endpoint], {
    QUORUMFS_LOGIN,
  });
  expect(ended).toMatchObject({ code: 0 });
  return ended.stdout.trim();
}

/** Has a follower forward a request. @returns "done", or the code and the message of the error */
async function forwarded(address: string, who: Login | "plaintext", method: Method<unknown, unknown>): Promise<string> {
  const request = method.requestDeserialize(new Uint8Array(0));
  const login = who === "plaintext" ? undefined : who;
  const tls = login && knownAuthority(login.authority, login.certificate);
  const channel = grpcNetwork({ log: silentLog, tls }).connect({
    address,
    purpose: "control",
    identity: new Map([[forwardHeader, "yes"]]),
    server: login && { role: "supernode" },
    credentials: login?.key && (() => proveAccess(login.key, "supernode", Date.now())),
  });
  let outcome = "";
  await waitUntil("the follower forwards", async () => {
    outcome = await channel.unary(method, request, { timeoutMs: 10_000 }).then(
      () => "done",
      (thrown: unknown) => `${QuorumError.from(thrown).code}: ${QuorumError.from(thrown).message}`,
    );
    return !/^(unavailable|unknown_outcome)/.test(outcome);
  }).finally(() => channel.close());
  return outcome;
}

test("a SuperNode cannot join with a DataNode's token or without a token", async () => {
  await using wrong = cluster.start("supernode", "wrong", "--join", cluster.token("datanode"));
  await using plain = cluster.start("supernode", "plain", "--join", cluster.address);
  expect([(await wrong.ended).code, (await plain.ended).code]).toEqual([8, 8]);
  expect(wrong.stderr).toContain("quorumfs supernode token");
});

test("with TLS, a SuperNode joins, forwards calls, and stays out once it is removed", async () => {
  const { admin, login, address } = cluster;
  const token = await command(address, "token");
  await using second = cluster.start("supernode", "second", "--join", token);
  const follower = await ready(second);
  const key = await admin.keys.create("reader", { allow: ["read:files"] });

  // A forwarded call has the rights of its caller, not those of the follower.
  const [{ listAccessKeys }, { listBuckets }] = [AccessServiceService, AdminServiceService];
  expect(await forwarded(follower, login, listAccessKeys)).toBe("done");
  for (const reader of [{ ...login, key }, await admin.security.createCertificate("reader")]) {
    expect(await forwarded(follower, reader, listBuckets)).toBe("done");
    expect(await forwarded(follower, reader, listAccessKeys)).toMatch(/^permission_denied: .*reader/);
  }
  expect(await forwarded(follower, { ...login, key: undefined }, listBuckets)).toMatch(/^permission_denied/);
  expect(await forwarded(follower, "plaintext", listBuckets)).toContain("accepts only TLS");

  await command(address, "remove", follower);
  expect(await second.ended).toMatchObject({ code: 0 });
  await using removed = cluster.start("supernode", "second", "--join", token);
  expect(await removed.ended).toMatchObject({ code: 4 });
  expect(removed.stderr).toContain("was removed");
}, 180_000);
