import { expect, test } from "@jest/globals";
import { Shares, sharerOf } from "../../src/index.js";

function takeAll(shares: Shares, user: string): (() => void)[] {
  const sharer = { user, isOperator: () => user === "root" };
  const releases = [];
  for (let release = shares.tryTake(sharer); release; release = shares.tryTake(sharer)) releases.push(release);
  return releases;
}

test("a user who has taken everything leaves a share to others, and all of them leave a reserve to operators", () => {
  const shares = new Shares(64);
  const taken = ["busy", "a", "b", "c", "d", "e", "root"].map((user) => takeAll(shares, user));
  expect(taken.map(({ length }) => length)).toEqual([64, 2, 2, 2, 2, 0, 8]);
  for (const release of taken.flat()) release();
  expect(takeAll(shares, "root")).toHaveLength(64);
});

test("service accounts and sessions count for their user, and each subject of a role for itself", () => {
  const userOf = (name: string, principals?: string[], session?) =>
    sharerOf({ kind: "key", name, rules: [], principals, session }).user;
  expect(userOf("job", ["user/ann", "user/job"])).toBe(userOf("ann"));
  expect(userOf("ann", undefined, { id: "1", person: "any" })).toBe(userOf("ann"));
  const [first, second] = ["1", "2"].map((sub) => userOf("sso", ["role/sso"], { claims: { "jwt:sub": sub } }));
  expect(first).not.toBe(second);
});

test("a limited service account of an operator does not keep the operator out", () => {
  const shares = new Shares(2);
  const root = { kind: "key", name: "root", rules: [{ rights: ["operate"], bucket: "*", prefix: "" }] };
  const account = sharerOf({ ...root, name: "app", principals: ["user/root"], limits: [[]] });
  while (shares.tryTake(account));
  expect(shares.tryTake(sharerOf(root))).toBeDefined();
});
