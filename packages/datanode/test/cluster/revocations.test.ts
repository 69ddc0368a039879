import { expect, test } from "@jest/globals";
import { noop, silentLog } from "@quorumfs/core";
import { Revocations } from "../../src/cluster/access/revocations.js";

test("a person's sessions are revoked up to now, even if the operator's clock is behind", async () => {
  const nowMs = Date.parse("2030-06-01T12:00:00Z");
  const revocations = new Revocations({
    file: { write: async () => undefined },
    credentials: () => [],
    revoke: noop,
    forward: noop,
    clock: { wallMs: () => nowMs },
    log: silentLog,
  });
  const request = { name: "person:sso/ada", isAccepted: false, revokedAtMs: nowMs - 240_000 };
  await revocations.routes[0].handle(request, { principal: { kind: "trusted" } });
  expect(revocations.all.get(request.name)).toBe(nowMs);
});
