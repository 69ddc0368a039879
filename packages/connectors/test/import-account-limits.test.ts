import { expect, test } from "@jest/globals";
import { planAccounts } from "../src/import/access.js";

const names = (count) => Array.from({ length: count }, (_, index) => `name${index}`);
const document = { Statement: [{ Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::a/*" }] };
const policies = new Map(names(101).map((name) => [name, document]));
const user = (accessKey, count = 0) => ({
  accessKey,
  secretKey: "s".repeat(512),
  enabled: true,
  policies: names(count),
});
const group = (name, count = 0) => ({ name, enabled: true, members: ["app"], policies: names(count) });
const groups = (count) => names(count).map((name) => group(name));

async function check({ present = [], verdict = "write", ...source }) {
  const changes = await planAccounts({
    cluster: { access: { policies: () => present, groups: () => [] }, keys: { export: () => [] } },
    ledger: { has: () => false, adopt() {}, verdict: () => verdict },
    source: { policies, groups: [], users: [user("app")], serviceAccounts: [], ...source },
    sourcePair: user("root"),
    otherBuckets: [],
    findings: [],
    nowMs: 1,
  });
  changes.checkLimits();
}

test.each([
  ["user app has 101 policies", { users: [user("app", 101)] }],
  ["user app has 101 groups", { groups: groups(101) }],
  ["group staff has 101 policies", { groups: [group("staff", 101)] }],
  ["access keys would take more than 3 MiB", { users: names(6000).map((name) => user(name)) }],
  ["policies and groups would take more", { present: [{ name: "own", policy: " ".repeat(3 * 2 ** 20 - 1000) }] }],
])("the plan finds that %s", async (reason, source) => {
  await expect(check(source)).rejects.toThrow(reason);
});

test.each([
  ["at the limits", { users: [user("app", 100)], groups: [...groups(99), group("staff", 100)] }],
  ["that are not written", { users: [user("app", 101)], verdict: "keep" }],
])("accounts %s pass", async (_, source) => {
  await expect(check(source)).resolves.toBeUndefined();
});
