import { expect, test } from "@jest/globals";
import { AuditFilter } from "@quorumfs/proto";
import { AuditNames } from "../../src/admin/audit-names.js";

const keyOf = (name: string, accessKey: string, more = {}) => ({ name, pairs: [{ accessKey }], ...more });
const names = new AuditNames([
  keyOf("root", "admin"),
  keyOf("a1", "QWERTYUIOPASDFGHJKL1", { parent: "root", label: "backup" }),
  keyOf("a2", "QWERTYUIOPASDFGHJKL2", { parent: "eve", label: "admin" }),
]);

test.each([
  ["admin", ["root"]],
  ["backup", ["a1"]],
  ["QWERTYUIOPASDFGHJKL2", ["a2"]],
  ["deleted", []],
])("a filter for the key %s also finds %j", (key, furtherKeys) => {
  expect(names.widen(AuditFilter.fromPartial({ key }))).toMatchObject({ key, furtherKeys, keysOfPerson: [] });
});

test("a filter for a user covers their service accounts, and no key that is only labelled like them", () => {
  expect(names.widen(AuditFilter.fromPartial({ person: "admin" })).keysOfPerson).toEqual(["admin", "root", "a1"]);
});

test("an entry gets the names that the console lists", () => {
  expect(names.describe({ key: "a1" })).toEqual({ key: "a1", keyLabel: "backup", user: "admin" });
  expect(names.describe({ key: "deleted", user: "root" })).toEqual({ key: "deleted", user: "admin" });
});
