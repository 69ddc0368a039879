import { describe, expect, test } from "@jest/globals";
import { checkLifecycleRules, dayMs, LifecyclePolicy } from "../../src/index.js";

const file = { path: "logs/a", size: 100, attributes: { "s3:tags": "kind=app+log&%C3%A4=&odd=%" } };
const marker = { path: "logs/a", size: 0, attributes: {}, isDeleteMarker: true };
const policyOf = (...rules) => new LifecyclePolicy(rules.map((rule, index) => ({ id: String(index), ...rule })));

describe("a lifecycle policy", () => {
  test("rounds an expiry time up to midnight UTC, unless a test has shortened the day", () => {
    expect(policyOf({ expireDays: 2 }).current(file, 1).atMs).toBe(3 * dayMs);
    expect(new LifecyclePolicy([{ id: "a", expireDays: 2 }], 1000).current(file, 1).atMs).toBe(2001);
  });

  test("uses the enabled rule that expires the file first", () => {
    const policy = policyOf({ expireDays: 9 }, { expireAtMs: 5 * dayMs }, { expireDays: 1, disabled: true });
    expect(policy.current(file, 0)).toMatchObject({ rule: { id: "1" }, atMs: 5 * dayMs });
  });

  test.each([
    [{ prefix: "logs/", tags: { kind: "app log", ä: "" }, largerThan: 99, smallerThan: 101 }, true],
    [{ prefix: "logs/b" }, false],
    [{ tags: { kind: "app log", other: "" } }, false],
    [{ tags: { kind: "app" } }, false],
    [{ largerThan: 100 }, false],
    [{ smallerThan: 100 }, false],
  ])("with the filter %j, expires the file: %s", (filter, expires) => {
    expect(policyOf({ ...filter, expireDays: 1 }).current(file, 0) !== undefined).toBe(expires);
  });

  test("expires a lone delete marker at once or by age, unless the rule filters by size", () => {
    expect(policyOf({ expireMarkers: true }).current(marker, dayMs).atMs).toBe(0);
    expect(policyOf({ expireMarkers: true }).current(file, 0)).toBeUndefined();
    expect(policyOf({ expireDays: 1 }).current(marker, 0).atMs).toBe(dayMs);
    expect(policyOf({ expireDays: 1, smallerThan: 9 }).current(marker, 0)).toBeUndefined();
  });

  test("removes an older version only if both its age and the number of newer ones allow it", () => {
    const timeOf = (rule, newer) => policyOf(rule).older(file, { sinceMs: dayMs, newer })?.atMs;
    expect([1, 2].map((newer) => timeOf({ expireOlderDays: 3, keepOlder: 2 }, newer))).toEqual([undefined, 4 * dayMs]);
    expect([1, 2].map((newer) => timeOf({ keepOlder: 2 }, newer))).toEqual([undefined, 0]);
    expect(timeOf({ expireDays: 1 }, 9)).toBeUndefined();
  });
});

test.each([
  {},
  { expireDays: 0 },
  { expireDays: 1.5 },
  { expireDays: "1" },
  { expireAtMs: dayMs + 1 },
  { expireDays: 1, expireAtMs: dayMs },
  { expireDays: 1, largerThan: 5, smallerThan: 5 },
  { expireDays: 1, transitionDays: 1 },
  { keepOlder: 0 },
  { expireMarkers: false },
  { expireMarkers: true, tags: { a: "b" } },
  { abortUploadsDays: 1, largerThan: 0 },
])("the lifecycle rule %j is refused", (rule) => {
  expect(() => checkLifecycleRules([{ id: "a", ...rule }])).toThrow(
    expect.objectContaining({ code: "invalid_argument" }),
  );
});

test.each([
  ["d/", { mode: "40700" }, false],
  ["d/", { mode: "16832" }, false],
  ["d/", { mode: "40755", uid: "7" }, false],
  ["d/", { mode: "40755" }, true],
  ["d/", {}, true],
  ["f", { mode: "100600" }, true],
])("an expiry never changes who may use a mounted directory: %s with %j", (path, attributes, expires) => {
  const policy = new LifecyclePolicy([{ id: "all", expireDays: 1 }]);
  expect(policy.current({ path, size: 0, attributes }, 0) !== undefined).toBe(expires);
});
