import { once } from "node:events";
import { rm } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";
import { soakTest } from "@quorumfs/test-support/suite";
import { crash, type Kind, type LossySuperNode, ready, startLossySuperNode } from "./lossy-supernode.js";

let cluster: LossySuperNode;

beforeAll(async () => {
  buildOnce();
  cluster = await startLossySuperNode();
}, buildTimeoutMs);

afterAll(() => cluster.close());

async function memberCount(kind: Kind): Promise<number> {
  const { admin } = cluster;
  if (kind === "datanode") return (await admin.status()).nodes.length;
  if (kind === "supernode") return (await admin.superNodes.list()).length;
  return (await admin.keys.list()).filter(({ name, enabled }) => enabled && name.startsWith("gateway-")).length;
}

// CI tries one of the two faults at each step.
describe.each([
  ["datanode", "IssueCertificate", "loss"],
  ["datanode", "Join", "crash"],
  ["gateway", "IssueCertificate", "crash"],
  ["supernode", "ShareAuthority", "loss"],
  ["supernode", "JoinGroup", "loss"],
] as const)("a %s joins exactly once", (kind, step, faultInCi) => {
  (faultInCi === "loss" ? test : soakTest)(
    `if the answer to ${step} is lost`,
    async () => {
      const before = await memberCount(kind);
      const lost = cluster.loseAnswer(step);
      // A DataNode must also get past a first address of its token at which nothing answers.
      const silent = kind === "datanode" ? `127.0.0.1:${await freePort()},` : "";
      const token = cluster.token(kind).replace("@", `@${silent}`);
      await using program = cluster.start(kind, `${kind}-${step}-lost`, "--join", token);
      await Promise.all([lost, ready(program)]);
      expect(await memberCount(kind)).toBe(before + 1);
    },
    60_000,
  );

  (faultInCi === "crash" ? test : soakTest)(
    `if it crashes before the answer to ${step}`,
    async () => {
      const before = await memberCount(kind);
      const name = `${kind}-${step}-crashed`;
      await using first = cluster.start(kind, name, "--join", cluster.token(kind));
      await cluster.loseAnswer(step, () => crash(first));
      // A process that has stored its credentials needs no valid token any more.
      const token = step.startsWith("Join") ? cluster.token(kind, -60_000) : cluster.token(kind);
      // A member of the group must keep its address.
      const member = step === "JoinGroup" ? (await cluster.admin.superNodes.list()).at(-1) : undefined;
      await using second = cluster.start(kind, name, "--join", token, "--port", member?.address.split(":")[1] ?? "0");
      await ready(second);
      expect(await memberCount(kind)).toBe(before + 1);
    },
    60_000,
  );
});

test("a gateway that starts with an empty data directory disables only its own old key", async () => {
  const enabled = async () => (await cluster.admin.keys.list()).filter((key) => key.enabled).map(({ name }) => name);
  const others = await enabled();
  const start = (name: string, ...args: readonly string[]) =>
    cluster.start("gateway", name, "--join", cluster.token("gateway"), ...args);
  const port = String(await freePort());
  await using first = start("anew", "--port", port);
  await ready(first);
  const [old] = (await enabled()).filter((name) => !others.includes(name));

  // An accidental second start finds the port in use, and must not lock the running gateway out.
  await using mistake = start("mistake", "--port", port);
  expect((await mistake.ended).code).not.toBe(0);
  expect(await enabled()).toContain(old);

  await crash(first);
  await rm(join(cluster.directory, "anew"), { recursive: true });
  await using second = start("anew", "--port", port);
  await ready(second);
  expect(await enabled()).not.toContain(old);
  expect(await enabled()).toEqual(expect.arrayContaining(others));
  expect(await enabled()).toHaveLength(others.length + 1);
}, 90_000);

async function freePort(): Promise<number> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  return port;
}
