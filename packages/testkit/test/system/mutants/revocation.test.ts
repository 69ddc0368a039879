/** What a revocation ends beyond the key and its service accounts (PROTOCOL.md, "Revocations"); each rule is needed. */
import { expect, test } from "@jest/globals";
import { noop, Semaphore, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { CreateAccessKeyRequest } from "@quorumfs/proto";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { mutantLoader } from "../../patched-sources.js";

const directory = "supernode/src/access/";

/** A thief hides a key behind one that it deletes, and gets a certificate for the key that will revoke its own. */
async function afterTheft({ AccessKeys }) {
  const clock = new VirtualClock();
  const ports = { clock, disk: new MemoryDisk(), random: systemRandom(), log: silentLog, notice: noop };
  const members = [
    { id: 1, certificateId: "own" },
    { id: 2, certificateId: "new" },
  ];
  const keys = new AccessKeys({ ...ports, members: () => members, changes: new Semaphore({ unitsMax: 1 }) });
  const create = (name: string, maker?: string) =>
    keys.create(CreateAccessKeyRequest.fromPartial({ name, rules: ["operate:*"] }), "a test", maker);
  for (const name of ["other", "boss", "stolen"]) await create(name);
  await create("middle", "stolen");
  await create("backdoor", "middle");
  await keys.delete("middle", "a test");
  await keys.issued.noteCertificate("boss", "stolen");
  const token = { expiresAtMs: clock.wallMs() + 60_000 };
  await keys.issued.noteToken(token, "stolen");
  await create("gateway-1");
  await keys.issued.noteServer(keys.get("gateway-1").key, token);
  await keys.issued.noteServer({ name: "(datanode new)", createdAtMs: 0 }, token);
  // The next token drops the links of those that have expired unused.
  await clock.advance(120_000);
  await keys.issued.noteToken({ expiresAtMs: clock.wallMs() + 60_000 }, "boss");
  await keys.revoke("stolen", clock.wallMs(), { by: "a test", caller: "boss", isInForce: false });
  return {
    isBackdoorShut: !keys.get("backdoor").key.enabled,
    isGatewayShut: !keys.get("gateway-1").key.enabled,
    isNodeSuspect:
      keys.issued
        .suspectNodes()
        .map(({ id }) => id)
        .join() === "2",
    isCallerSpared: keys.get("boss").key.enabled,
    isLateCallRefused: await create("late", "stolen").then(
      () => false,
      () => true,
    ),
    haveTokensEnded: keys.state.rowNames("tokens-revoked").length > 0,
  };
}

const mutants = [
  ["the maker of a key is recorded", "isBackdoorShut", "makers.ts", "maker === key.name ?", "true ?"],
  ["a link outlasts a deleted key", "isBackdoorShut", "makers.ts", "/`).length === 0", "/`).length >= 0"],
  ["a gateway is linked to its token", "isGatewayShut", "makers.ts", "targets.has(id)", "false"],
  ["a DataNode becomes suspect", "isNodeSuspect", "revocation.ts", "made.dataNodes, true", "[], true"],
  ["a maker that is shut out is refused", "isLateCallRefused", "makers.ts", " || own.pairs.length === 0", ""],
  ["the caller is spared", "isCallerSpared", "revocation.ts", "key.name === caller", "false"],
  ["join tokens end with an operator", "haveTokensEnded", "revocation.ts", "if (endsTokens)", "if (false)"],
].map(([rule, fact, file, find, replace]) => ({ rule, fact, patches: [{ file: directory + file, find, replace }] }));
const unchanged = [];
const load = mutantLoader(`${directory}access-keys.ts`, [unchanged, ...mutants.map(({ patches }) => patches)]);

test.each(mutants)("$rule", async ({ fact, patches }) => {
  expect((await afterTheft(await load(unchanged)))[fact]).toBe(true);
  expect((await afterTheft(await load(patches)))[fact]).toBe(false);
});
