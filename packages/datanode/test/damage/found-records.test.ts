/** Which record salvage takes if a journal that was not replayed has another one than the tables. */
import { expect, test } from "@jest/globals";
import { bucketId } from "@quorumfs/core";
import { ballot, live } from "@quorumfs/test-support/register-values";
import { FoundRecords, type FoundStore } from "../../src/salvage/found-records.js";
import { recordKey } from "../../src/store/records/record-key.js";
import { encodeRecord } from "../../src/store/records/record.js";

const key = recordKey(bucketId(1), "a");

function storeOf(kind: FoundStore["kind"], { counter = 3, modifiedAtMs = 3, directory = "records" }): FoundStore {
  const version = ballot(counter);
  const value = { ...live({ version }), modifiedAtMs };
  const { bytes } = encodeRecord(key, { promised: version, accepted: version, value }).record;
  const table = (name: string) => ({ lost: [], rows: () => [], get: () => (name === "records" ? bytes : undefined) });
  return { kind, directory, home: "data", tables: { table, commits: 1, areCommitsLost: true, damage: [] } };
}

test.each([
  ["offers a later record from the store's journal", {}, 3, expect.stringContaining("only records has it")],
  ["names a later record of unknown origin", { directory: "aside" }, 2, expect.stringContaining("aside has a later")],
  ["ignores a record with a lower ballot", { counter: 1 }, 2, undefined],
  ["ignores a record that was written earlier", { modifiedAtMs: 1 }, 2, undefined],
])("salvage %s", (_, journaled, counter, doubt) => {
  const stores = [storeOf("current", { counter: 2, modifiedAtMs: 2 }), storeOf("unreplayed", journaled)];
  const found = new FoundRecords(stores, new Map()).newest(key.bytes);
  expect([found.record.accepted.counter, found.doubt]).toEqual([counter, doubt]);
});
