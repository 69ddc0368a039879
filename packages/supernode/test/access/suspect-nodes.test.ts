import { expect, test } from "@jest/globals";
import { noop, Semaphore, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { CreateAccessKeyRequest } from "@quorumfs/proto";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { AccessKeys } from "../../src/access/access-keys.js";
import { serverMade } from "../../src/access/makers.js";
import { requireUnsuspected } from "../../src/access/suspect-nodes.js";

/** Node 1 is of unknown origin, and nodes 2 and 3 have joined with the tokens of ada and bob. */
async function setUp() {
  const clock = new VirtualClock();
  const members = ["unknown", "ada", "bob"].map((certificateId, index) => ({ id: index + 1, certificateId }));
  const ports = { clock, disk: new MemoryDisk(), random: systemRandom(), log: silentLog, notice: noop };
  const open = () => new AccessKeys({ ...ports, members: () => members, changes: new Semaphore({ unitsMax: 1 }) });
  const keys = open();
  const join = async (maker, server) => {
    await clock.advance(1000);
    const token = { expiresAtMs: clock.wallMs() + 60_000 };
    await keys.issued.noteToken(token, maker);
    await keys.issued.noteServer(server, token);
  };
  for (const name of ["boss", "ada", "bob"])
    await keys.create(CreateAccessKeyRequest.fromPartial({ name, rules: ["operate:*"] }), "a test");
  for (const name of ["ada", "bob"]) await join(name, serverMade("datanode", name));
  const revoke = (name, sinceMs?) => keys.revoke(name, clock.wallMs(), { by: "a test", isInForce: false, sinceMs });
  return { clock, keys, members, open, join, revoke };
}

test("a revocation names the servers that have joined through the key, and a restart forgets none", async () => {
  const { open, join, revoke } = await setUp();
  await join("ada", serverMade("supernode", "10.0.0.9"));
  expect(await revoke("ada")).toMatchObject({ suspectNodes: [2], suspectSuperNodes: ["10.0.0.9"] });
  expect(open().issued.suspectNodes()).toMatchObject([{ id: 2 }]);
});

test("a node that has joined before the theft is not suspect", async () => {
  const { clock, revoke } = await setUp();
  expect(await revoke("ada", clock.wallMs())).toMatchObject({ suspectNodes: [] });
});

test("after a token that 0.8.0 has given out, every node of unknown origin is suspect", async () => {
  const { clock, keys, revoke } = await setUp();
  const row = `made/ada ${keys.get("ada").key.createdAtMs}/(token) 1`;
  await keys.state.commit({ rows: new Map([[row, Buffer.from(String(clock.wallMs()))]]) });
  await keys.issued.noteToken({ expiresAtMs: clock.wallMs() + 60_000 }, "boss");
  expect(await revoke("ada")).toMatchObject({ suspectNodes: [1, 2] });
});

test("a suspect certificate stays a member's, but cannot join anew", async () => {
  const { keys, members, revoke } = await setUp();
  await revoke("ada");
  expect(() => requireUnsuspected(keys.state, "ada", members)).not.toThrow();
  expect(() => requireUnsuspected(keys.state, "ada", [])).toThrow("was revoked");
  expect(() => requireUnsuspected(keys.state, "bob", [])).not.toThrow();
});
