import { expect, test } from "@jest/globals";
import { Pace, silentLog } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { KeyUse } from "../../src/access/key-use.js";

test("the use of a key during a rest is stored only after the rest", async () => {
  const [clock, disk] = [new VirtualClock(), new MemoryDisk()];
  const pace = Object.assign(new Pace(clock), { mayRest: () => true });
  const uses = new KeyUse({ disk, clock: Object.assign(clock, { pace }), log: silentLog });
  await clock.advance(60_000);
  uses.note("connected");
  await clock.advance(600_000);
  expect(disk.commits).toBe(0);
  pace.use();
  uses.note("active");
  await clock.advance(60_000);
  expect(disk.table("access-use").count()).toBe(2);
});
