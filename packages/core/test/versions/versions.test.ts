import { describe, expect, test } from "@jest/globals";
import {
  blockOf,
  checkStoredAttributes,
  clearPending,
  comparePaths,
  entryPath,
  entryWrite,
  hasBlock,
  mayBeForgotten,
  parseEntryPath,
  parseVersionId,
  planChange,
  tombstoneAt,
  visibleEntry,
  withBlock,
} from "../../src/index.js";

const at = (counter) => ({ counter, node: 1, incarnation: 1 });
const live = (block) => ({
  ...tombstoneAt(at(block.id), 0),
  kind: "live",
  content: { kind: "inline", bytes: new Uint8Array(0) },
  attributes: withBlock([], { revision: block.id, ...block }),
});
const plan = (change, history) => planChange(change, { isSuspended: false, nowMs: 100, certainMs: 100, ...history });

test("entries sort like their files, and newest first", () => {
  const entries = [
    ["a", 2 ** 40],
    ["a", 10],
    ["a", 9],
    ["a\u0001", 5],
    ["a/", 7],
  ];
  const paths = entries.map(([path, id]) => entryPath(path, id));
  expect(paths.toSorted(comparePaths)).toEqual(paths);
  expect(paths.map((path) => Object.values(parseEntryPath(path)))).toEqual(entries);
});

test("a block that is asked for twice in a row is parsed once", () => {
  const [first, second] = [live({ id: 1 }), live({ id: 2 })];
  expect(blockOf(first)).toBe(blockOf(first));
  expect([first, second, first].map((value) => blockOf(value).id)).toEqual([1, 2, 1]);
});

test.each(["", "0", "01", "-1", "1e3", "NULL", "9".repeat(16)])("%j is refused as a version id", (text) => {
  expect(() => parseVersionId(text)).toThrow("is not a version id");
});

test.each(["", "null", '{"id":1}', '{"id":-1,"revision":1}'])("a peer's version block %j is refused", (text) => {
  expect(() => checkStoredAttributes(new Map([["", text]]))).toThrow("the version block is not valid");
});

test("the current version is listed once, and a pending change is visible before its entry is written", () => {
  const head = { id: 5, revision: 6 };
  expect(visibleEntry(head, live({ id: 5 }))).toBeUndefined();
  expect(visibleEntry({ ...head, pending: { kind: "remove", id: 3 } }, live({ id: 3 }))).toBeUndefined();
  const pending = { kind: "amend", id: 3, attributes: [], lock: { legalHold: true } };
  expect(blockOf(visibleEntry({ ...head, pending }, live({ id: 3 }))).lock).toEqual({ legalHold: true });
});

describe("a write to an entry for head revision 7", () => {
  const write = entryWrite(live({ id: 5 }), { revision: 7, unchangedSince: 7 });

  test.each([
    ["fills an empty register", undefined, 7, "apply"],
    ["replaces what an earlier revision wrote", live({ id: 5, revision: 6 }), 99, "apply"],
    ["does not undo a later amendment", live({ id: 5, revision: 8 }), 0, "outdated"],
    ["does not replace a later removal", tombstoneAt(at(9), 0), 0, "outdated"],
    ["does not fill a register from which a later removal may have been erased", undefined, 8, "outdated"],
  ])("%s", (_, current, erased, verdict) => {
    expect(write.judge(current, erased)).toBe(verdict);
  });
});

test("a change applies only at the revision that it was planned for", () => {
  const { update } = plan({ kind: "delete" }, { head: live({ id: 5 }) });
  expect([live({ id: 5 }), live({ id: 5, revision: 6 })].map((head) => update.judge(head, 0))).toEqual([
    "apply",
    "outdated",
  ]);
});

test("a retention ends only when even the earliest possible current time is past its end", () => {
  const head = live({ id: 5, lock: { retention: { mode: "compliance", untilMs: 50 } } });
  const purge = { kind: "purge", version: 5, bypass: true };
  expect(plan(purge, { head, target: head, certainMs: 49 }).refusal?.kind).toBe("locked");
  expect(plan(purge, { head, target: head, certainMs: 50 }).refusal).toBeUndefined();
});

test("a locked null version is not replaced by a node that still believes versioning is suspended", () => {
  const plain = live({ id: 5, isNull: true, nullId: 5 });
  const hold = { kind: "amend", version: "null", legalHold: true, bypass: false };
  const head = plan(hold, { head: plain, target: plain }).update.make(at(6));
  const { update, copiesHead } = plan({ kind: "delete" }, { head, isSuspended: true });
  expect([copiesHead, blockOf(update.make(at(7))).pending]).toEqual([true, undefined]);
});

test("purging a file's last version drops its versioning metadata, but only once the removal is complete", () => {
  const head = live({ id: 5 });
  const emptied = plan({ kind: "purge", version: 5, bypass: false }, { head, target: head }).update.make(at(6));
  expect(blockOf(emptied).pending).toEqual({ kind: "remove", id: 5 });
  expect(hasBlock(clearPending(emptied).make(at(7)))).toBe(false);
});

test("a purge missing from a full list of recent requests may have run, even if the version is unchanged", () => {
  const ring = Array.from({ length: 8 }, (_, index) => ({ requestId: new Uint8Array(16), counter: 20 + index }));
  expect(mayBeForgotten({ value: { ...live({ id: 5, revision: 27 }), ring }, erased: 0, lowest: 10 })).toBe(true);
});

describe.each([
  ["a retention", { retention: { mode: "compliance", untilMs: 101 } }],
  ["a legal hold", { legalHold: true }],
])("under %s", (_, lock) => {
  const facts = (etag) => JSON.stringify({ of: "0".repeat(16), etag });
  const attributes = withBlock([["owner", "ada"]], { id: 5, revision: 5, lock });
  const head = { ...live({ id: 5 }), etag: new Uint8Array(32), attributes };

  test.each([
    ["an attribute cannot be removed", {}, "locked"],
    ["an attribute cannot be added", { owner: "ada", more: "" }, "locked"],
    ["the ETag cannot change", { owner: "ada", "s3:content": facts("other") }, "locked"],
    ["the derived ETag can be stored", { owner: "ada", "s3:content": facts(`${"0".repeat(32)}-1`) }, undefined],
    ["tags and ACL can change", { owner: "ada", "s3:tags": "a=b", "s3:acl": "public-read" }, undefined],
  ])("%s", (_name, after, refusal) => {
    const change = { kind: "amend", version: 5, attributes: new Map(Object.entries(after)), bypass: true };
    expect(plan(change, { head, target: head }).refusal?.kind).toBe(refusal);
  });
});
