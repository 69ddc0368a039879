import { describe, expect, test } from "@jest/globals";
import { checkLinearizable, type Operation } from "@quorumfs/workload-generator";
import { asWrites, nameOfEtag } from "../../src/system/workload/appends.js";
import { Contents } from "../../src/system/workload/contents.js";
import type { Append } from "../../src/system/workload/history.js";

const file = "box/log";

/** Whether this history is linearizable: put `a`, append `b`, append `c`, then read the fragments in `seen`. */
function history(options: { seen: readonly string[]; outcomeOfB?: "unknown" | "failed"; byEtag?: boolean }) {
  const { seen, outcomeOfB, byEtag = false } = options;
  const contents = new Contents();
  const fragments = new Map(["a", "b", "c"].map((id) => [id, contents.make(id, 20 + id.charCodeAt(0))]));
  const joined = (ids: readonly string[]) => Buffer.concat(ids.map((id) => fragments.get(id) ?? Buffer.alloc(0)));
  const referenceContents = new Contents();
  for (const id of fragments.keys()) referenceContents.make(id, 20 + id.charCodeAt(0));
  // Computed separately, so that `contents` learns only the etags, as from a listing.
  const etagOf = (ids: readonly string[]) => referenceContents.etagOf(referenceContents.identify(joined(ids)) ?? "");
  const value = byEtag ? nameOfEtag(contents, etagOf(seen)) : contents.identify(joined(seen));
  const timed = (startedAt: number) => ({ file, client: "c1", startedAt, endedAt: startedAt + 1 });
  const operations: readonly Operation[] = [
    { kind: "write", ...timed(0), value: "a", outcome: { kind: "done", version: 1 } },
    { kind: "read", ...timed(9), outcome: { kind: "found", value: value ?? "torn" } },
  ];
  const fragmentsAfterC = outcomeOfB ? (seen.includes("b") ? ["a", "b", "c"] : ["a", "c"]) : ["a", "b", "c"];
  const appends: readonly Append[] = [
    {
      ...timed(2),
      fragment: "b",
      outcome: outcomeOfB ? { kind: outcomeOfB } : { kind: "done", version: 2, etag: etagOf(["a", "b"]) },
    },
    { ...timed(4), fragment: "c", outcome: { kind: "done", version: 3, etag: etagOf(fragmentsAfterC) } },
  ];
  return checkLinearizable(asWrites({ operations, appends, contents })).ok;
}

describe("appends in a history", () => {
  test.each([true, false])("accepts a read of all fragments in order (by etag: %s)", (byEtag) => {
    expect(history({ seen: ["a", "b", "c"], byEtag })).toBe(true);
  });

  test.each([
    ["a fragment is lost", ["a", "c"]],
    ["a fragment appears twice", ["a", "b", "b", "c"]],
    ["the last fragment appears twice", ["a", "b", "c", "c"]],
    ["the fragments are out of order", ["a", "c", "b"]],
    ["the earlier content is missing", ["b", "c"]],
  ])("rejects a read in which %s", (_, seen) => {
    expect(history({ seen })).toBe(false);
    expect(history({ seen, byEtag: true })).toBe(false);
  });

  test.each([true, false])("an append of unknown outcome may appear at most once (by etag: %s)", (byEtag) => {
    expect(history({ seen: ["a", "b", "c"], outcomeOfB: "unknown", byEtag })).toBe(true);
    expect(history({ seen: ["a", "c"], outcomeOfB: "unknown", byEtag })).toBe(true);
    expect(history({ seen: ["a", "b", "b", "c"], outcomeOfB: "unknown", byEtag })).toBe(false);
  });

  test("rejects an append that took effect although it reported failure", () => {
    expect(history({ seen: ["a", "b", "c"], outcomeOfB: "failed" })).toBe(false);
  });

  test("content whose last fragment is truncated is not recognized as written content", () => {
    const contents = new Contents();
    const fragment = contents.make("a", 100);
    expect(contents.identify(Buffer.concat([fragment, fragment.subarray(0, 99)]))).toBeUndefined();
  });
});
