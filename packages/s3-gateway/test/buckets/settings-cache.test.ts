import { expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { SettingsCache } from "../../src/buckets/settings-cache.js";

const bucket = (name: string, id: number) => ({ name, id, createdAt: new Date(0), settingsRevision: 1 });
const known = [bucket("deleted", 1), bucket("replaced", 2), bucket("kept", 3)];

/** @param existing the buckets by now. The settings of `deleted` are never given */
function cacheBeside(existing) {
  const settings = async (name: string) => {
    if (name === "deleted") throw new QuorumError({ code: "not_found", message: "no such bucket" });
    return { id: existing.find((one) => one.name === name).id, revision: 1, settings: {} };
  };
  const fs = { buckets: { known: () => known, list: async () => existing, settings } };
  return new SettingsCache({ fs, honorsAcls: false, file: undefined, clock: new VirtualClock(), log: silentLog });
}

test("a thread's first fetch passes over buckets that were deleted or replaced meanwhile, and over no others", async () => {
  const cache = cacheBeside([bucket("replaced", 4), known[2]]);
  await cache.fetchAll();
  expect(cache.peek(known[2]).revision).toBe(1);
  await expect(cacheBeside(known).fetchAll()).rejects.toMatchObject({ code: "unavailable" });
});
