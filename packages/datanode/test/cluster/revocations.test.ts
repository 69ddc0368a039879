import { expect, test } from "@jest/globals";
import { noop, Pace, restAfterMs, restTickMs, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Revocations } from "../../src/cluster/access/revocations.js";

test("a person's sessions are revoked up to now, even if the operator's clock is behind", async () => {
  const nowMs = Date.parse("2030-06-01T12:00:00Z");
  const revocations = new Revocations({
    rightsRevision: () => undefined,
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

test("a node that rests keeps only a caller waiting that knows all, and only until the next revocation", async () => {
  const clock = new VirtualClock();
  const pace = Object.assign(new Pace(clock), { mayRest: () => true });
  const revocations = new Revocations({
    rightsRevision: () => undefined,
    file: { write: async () => undefined },
    credentials: () => [],
    revoke: noop,
    forward: noop,
    clock: Object.assign(clock, { pace }),
    log: silentLog,
  });
  const ask = async (known?: Record<string, number>) => {
    const sinceMs = clock.nowMs();
    const request = { known: known && { revokedAtMs: new Map(Object.entries(known)) } };
    const { revokedAtMs } = await revocations.routes[1].handle(request, {});
    return { names: [...revokedAtMs.keys()], waitedMs: clock.nowMs() - sinceMs };
  };
  await revocations.accept("old", 5);
  expect(await clock.settle(ask({ old: 5 }))).toEqual({ names: ["old"], waitedMs: 0 });

  await clock.advance(restAfterMs);
  for (const known of [undefined, {}, { old: 4 }]) {
    expect(await clock.settle(ask(known))).toEqual({ names: ["old"], waitedMs: 0 });
  }
  expect(await clock.settle(ask({ old: 5 }))).toEqual({ names: ["old"], waitedMs: restTickMs });

  const waiting = ask({ old: 5 });
  await clock.advance(1500);
  await revocations.accept("new", 6);
  expect(await clock.settle(waiting)).toEqual({ names: ["old", "new"], waitedMs: 1550 });
});
