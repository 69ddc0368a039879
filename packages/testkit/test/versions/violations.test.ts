import { expect, test } from "@jest/globals";
import { findVersionViolations } from "../../src/versions/violations.js";

const seen = (id: number, more = {}) => ({ id, value: `value ${id}`, isNull: false, ...more });
const done = (...versions) => ({ kind: "done", versions });
const unknown = { kind: "unknown" };

const put = (id: number, outcome = done(seen(id))) => [{ kind: "create", value: `value ${id}` }, outcome];
const purge = (id: number, outcome = done()) => [{ kind: "purge", id }, outcome];
const amend = (id: number, label: string) => [{ kind: "amend", id, label }, done()];
const list = (...versions) => [{ kind: "list" }, done(...versions.map((one) => (one.id ? one : seen(one))))];

/** The kinds of violation in operations that run one after the other. */
function kindsIn(steps): readonly string[] {
  const history = steps.map(([request, outcome], index) => {
    return { client: "c", file: "f", request, outcome, startedAt: 2 * index, endedAt: 2 * index + 1 };
  });
  return [...new Set(findVersionViolations(history).map(({ kind }) => kind))];
}

test.each([
  ["a purged version is gone", [put(1), put(2), list(2, 1), purge(1), list(2)]],
  ["a put of unknown outcome takes effect late", [put(1, unknown), list(), list(1)]],
  ["a purge of unknown outcome takes effect late", [put(1), purge(1, unknown), list(1), list()]],
  ["the last amendment is shown", [put(1), amend(1, "a"), amend(1, "b"), list(seen(1, { label: "b" }))]],
])("reports no violation if %s", (_what, steps) => {
  expect(kindsIn(steps)).toEqual([]);
});

test.each([
  ["lost", "a listing lacks an acknowledged version", [put(1), put(2), list(2)]],
  ["lost", "a version is gone after a purge that failed", [put(1), purge(1, { kind: "failed" }), list()]],
  ["lost", "a purge does not find an acknowledged version", [put(1), purge(1, { kind: "not_found" })]],
  ["lost", "a read finds an older version", [put(1), put(2), [{ kind: "read", id: "current" }, done(seen(1))]]],
  ["resurrected", "a purged version is listed", [put(1), purge(1), list(1)]],
  ["resurrected", "a version returns after a listing without it", [put(1), purge(1, unknown), list(), list(1)]],
  ["doubled", "a version is listed twice", [put(1), list(1, 1)]],
  ["doubled", "one put makes two versions", [put(1, unknown), list(seen(2, { value: "value 1" }), 1)]],
  ["doubled", "a put that failed makes a version", [put(1, { kind: "failed" }), list(1)]],
  ["stale", "an id is below an earlier one", [put(2), purge(2), put(1)]],
  ["stale", "an amendment is undone", [put(1), amend(1, "a"), amend(1, "b"), list(seen(1, { label: "a" }))]],
  ["corrupt", "the content of a version changes", [put(1), list(seen(1, { value: "other" }))]],
])("reports %s if %s", (kind, _what, steps) => {
  expect(kindsIn(steps)).toEqual([kind]);
});
