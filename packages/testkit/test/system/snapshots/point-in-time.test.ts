import { expect, test } from "@jest/globals";
import { absent, findPointInTimeViolation } from "../../../src/system/snapshots/point-in-time.js";

const writes = [
  { path: "target", state: "new", startedAt: 10, endedAt: 20 },
  { path: "pointer", state: "new", startedAt: 30, endedAt: 40 },
];
const check = (startedAt, endedAt, target, pointer) =>
  findPointInTimeViolation({ startedAt, endedAt, states: new Map(Object.entries({ target, pointer })) }, writes);

test("a snapshot may show any moment while it was taken", () => {
  expect(check(0, 50, absent, absent)).toBeUndefined();
  expect(check(0, 50, "new", absent)).toBeUndefined();
  expect(check(0, 50, "new", "new")).toBeUndefined();
});

test("it may not have a write and lack an earlier one", () => {
  expect(check(0, 50, absent, "new")).toMatch("target is absent");
});

test("it may not lack a write from before, nor have one from afterwards", () => {
  expect(check(25, 26, absent, absent)).toMatch("target is absent");
  expect(check(25, 26, "new", "new")).toMatch("pointer is new");
});
