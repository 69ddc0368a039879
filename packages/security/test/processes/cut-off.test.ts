/** Changes of keys at servers that reach no SuperNode. */
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { S3Client } from "@aws-sdk/client-s3";
import { beforeAll, expect, test } from "@jest/globals";
import { connect, formatLogin, type NewAccessKey } from "@quorumfs/client";
import { privateFile } from "@quorumfs/platform";
import { binary, buildOnce, buildTimeoutMs, Program, waitUntil } from "@quorumfs/test-support";
import { send } from "@quorumfs/test-support/s3";
import { crash, ready, startLossySuperNode } from "./lossy-supernode.js";

beforeAll(buildOnce, buildTimeoutMs);

const policyFor = (Action: string) => JSON.stringify({ Statement: { Effect: "Allow", Action, Resource: "*" } });

const outcomeOf = (request: Promise<unknown>) =>
  request.then(
    () => "done",
    (error) => error.$metadata?.httpStatusCode ?? error.code,
  );

test("servers that reach no SuperNode refuse deleted and narrowed keys, and the command names the silent ones", async () => {
  const superNode = await startLossySuperNode();
  await using _closing = { [Symbol.asyncDispose]: () => superNode.close() };
  const { admin, login, cutOff } = superNode;
  const start = (kind, name) => superNode.start(kind, name, "--join", superNode.token(kind));
  // The first node holds all files.
  await using first = start("datanode", "first");
  await ready(first);
  await using second = start("datanode", "second");
  await using gateway = start("gateway", "gateway");
  const [address] = await Promise.all([ready(gateway), ready(second)]);
  await admin.access.setPolicy("work", policyFor("s3:*"));
  const [deleted, narrowed] = [
    await admin.keys.create("deleted", { allow: ["all:*"] }),
    await admin.keys.create("narrowed", { policies: ["work"] }),
  ];
  await waitUntil("the gateway has reported", async () => (await admin.gateways.list()).length === 1);
  await waitUntil("all have confirmed", async () => Object.values(await admin.keys.confirm()).flat().length === 0);
  await using thief = await connect({ endpoints: login.endpoints, login: { ...login, key: deleted } });
  await using worker = await connect({ endpoints: login.endpoints, login: { ...login, key: narrowed } });
  await thief.put("files/a", "mine");
  const untilGatewaySays = (key: NewAccessKey, operation: string, outcome: string | number) => {
    const credentials = { accessKeyId: key.accessKey, secretAccessKey: key.secretKey };
    const client = new S3Client({
      endpoint: `http://${address}`,
      region: "us-east-1",
      forcePathStyle: true,
      credentials,
    });
    const ask = () => outcomeOf(send(client, operation, { Bucket: "files", Key: "a", Body: "x" }));
    return waitUntil(`${operation} ends as ${outcome}`, async () => (await ask()) === outcome).finally(() =>
      client.destroy(),
    );
  };
  await untilGatewaySays(deleted, "PutObject", "done");

  // Only the second node can tell the others.
  cutOff.add("1").add("gateway");
  await admin.keys.delete("deleted");
  await first.said("access.rights-adopted");
  expect(await outcomeOf(thief.stat("files/a"))).toBe("permission_denied");
  await untilGatewaySays(deleted, "PutObject", 403);

  // Now only the command can.
  await crash(second);
  await admin.access.setPolicy("read", policyFor("s3:GetObject"));
  const loginFile = join(superNode.directory, "login.json");
  await privateFile(loginFile).write(formatLogin(login));
  const args = ["key", "set", "narrowed", "--policy", "read", "-e", superNode.address];
  await using command = new Program(binary("client"), args, {
    QUORUMFS_LOGIN: loginFile,
    XDG_CACHE_HOME: superNode.directory,
  });
  expect(await command.ended).toMatchObject({ code: 0 });
  expect(command.stderr).toMatch(/Not confirmed by .*node 2, the gateway at \S+:\d+\./);
  await untilGatewaySays(narrowed, "PutObject", 403);
  await untilGatewaySays(narrowed, "HeadObject", "done");
  expect(await outcomeOf(worker.put("files/a", "x"))).toBe("permission_denied");
  expect(await outcomeOf(worker.stat("files/a"))).toBe("done");
}, 300_000);

test("a displaced gateway that starts while no SuperNode answers takes its place back without a restart", async () => {
  const superNode = await startLossySuperNode();
  await using _closing = { [Symbol.asyncDispose]: () => superNode.close() };
  const start = (kind) => superNode.start(kind, kind, "--join", superNode.token(kind));
  const [volume, away] = ["gateway", "away"].map((name) => join(superNode.directory, name));
  await using node = start("datanode");
  await using original = start("gateway");
  await Promise.all([ready(node), ready(original)]);
  original.signal("SIGTERM");
  await original.ended;
  await rename(volume, away);
  await using withoutVolume = start("gateway");
  await withoutVolume.said("tls.enrolled");
  await crash(withoutVolume);
  await rm(volume, { recursive: true });
  await rename(away, volume);

  superNode.refused.add("ListGateways");
  await using gateway = start("gateway");
  const address = await ready(gateway);
  const health = async () => (await fetch(`http://${address}/minio/health/ready`, { method: "HEAD" })).status;
  await waitUntil("it is locked out", async () => (await health()) === 503);
  superNode.refused.clear();
  await gateway.said("tls.enrolled");
  await waitUntil("it serves", async () => (await health()) === 200);
}, 300_000);
