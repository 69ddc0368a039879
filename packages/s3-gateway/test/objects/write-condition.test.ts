import { describe, expect, test } from "@jest/globals";
import { conditionFailed, QuorumError } from "@quorumfs/core";
import type { Call } from "../../src/operations/call.js";
import { runConditional, type WriteOptions } from "../../src/objects/write-condition.js";
import { MemoryFiles } from "../fakes/memory-files.js";

const name = "photos/a";
const requestId = "0".repeat(32);

/** Returns the writes sent to the cluster, in order. Each ends as `outcomes` specifies. */
async function termsOf(
  headers: { readonly ifMatch?: string; readonly ifNoneMatch?: string },
  {
    mayHaveRun,
    exists,
    outcomes = [],
  }: { mayHaveRun: boolean; exists: boolean; outcomes?: readonly ("lost" | "unknown")[] },
): Promise<{ readonly terms: readonly WriteOptions[]; readonly end: string }> {
  const files = new MemoryFiles();
  if (exists) await files.fs.put(name, "x");
  const terms: WriteOptions[] = [];
  const run = async (given: WriteOptions): Promise<string> => {
    const outcome = outcomes[terms.length];
    terms.push(given);
    if (outcome === "lost") throw conditionFailed({ file: name, condition: { kind: "absent" }, currentVersion: 1 });
    if (outcome === "unknown") throw new QuorumError({ code: "unknown_outcome", message: "nobody knows" });
    return "done";
  };
  const { ifMatch, ifNoneMatch } = headers;
  const write = { name, ifMatch, ifNoneMatch, mutation: { requestId, mayHaveRun }, isRepeatable: true, run };
  const end = await runConditional({ fs: files.fs } as unknown as Call, write).catch(
    (thrown: unknown) => (thrown as { code: string }).code,
  );
  return { terms, end };
}

describe("a write that an SDK retries", () => {
  // The cluster would return `unknown_outcome` forever if the object's history has been forgotten.
  test.each([
    ["without a condition", {}, true],
    ["with If-None-Match: * on a missing object", { ifNoneMatch: "*" }, false],
    ["with If-Match: * on an existing object", { ifMatch: "*" }, true],
  ])("%s: does not depend on the first attempt's outcome", async (_, headers, exists) => {
    const { terms, end } = await termsOf(headers, { mayHaveRun: true, exists });
    expect(end).toBe("done");
    expect(terms).toMatchObject([{ requestId, mayHaveRun: false }]);
  });

  test("succeeds despite a failed condition only if an earlier attempt took effect", async () => {
    for (const headers of [{ ifNoneMatch: "*" }, { ifMatch: '"other"' }]) {
      const found = await termsOf(headers, { mayHaveRun: true, exists: true });
      expect(found).toMatchObject({ end: "done", terms: [{ requestId, mayHaveRun: true, ifMatch: "0".repeat(64) }] });
      const refused = await termsOf(headers, { mayHaveRun: true, exists: true, outcomes: ["lost"] });
      expect(refused.end).toBe("PreconditionFailed");
      expect(refused.terms).toHaveLength(1);
    }
  });
});

describe("a conditional write", () => {
  test("is not sent to the cluster if its condition fails", async () => {
    const { terms, end } = await termsOf({ ifMatch: '"other"' }, { mayHaveRun: false, exists: true });
    expect({ terms, end }).toEqual({ terms: [], end: "PreconditionFailed" });
    expect((await termsOf({ ifMatch: "*" }, { mayHaveRun: false, exists: false })).end).toBe("NoSuchKey");
  });

  test("is retried after losing to a write that still satisfies the ETag condition", async () => {
    const { terms, end } = await termsOf(
      { ifMatch: "*" },
      { mayHaveRun: false, exists: true, outcomes: ["lost", "lost"] },
    );
    expect(end).toBe("done");
    expect(terms).toHaveLength(3);
    expect(terms.every(({ ifVersion }) => ifVersion === 1)).toBe(true);
  });

  test("is not retried after an unknown outcome, which is reported to the client", async () => {
    const { terms } = await termsOf({ ifMatch: "*" }, { mayHaveRun: false, exists: true, outcomes: ["unknown"] });
    expect(terms).toHaveLength(1);
  });
});
