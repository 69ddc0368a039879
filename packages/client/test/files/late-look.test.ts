import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { Mutation } from "@quorumfs/proto";
import { VirtualClock } from "../../../platform/test/virtual-clock.js";
import { runWithLateLook } from "../../src/files/late-look.js";
import type { FileInfo } from "../../src/model/file.js";

/** Runs a mutation that ends in doubt unless it has seen version 40. @returns its outcome, and what each run had seen */
async function run(given: Partial<Mutation> & { changedAfterMs: number; code?: QuorumError["code"] }) {
  const { changedAfterMs, code = "unknown_outcome", ...fields } = given;
  const clock = new VirtualClock();
  const mutation = Mutation.fromPartial({ ...fields, seenVersion: 3 });
  const file = { version: 40, modifiedAt: new Date(clock.wallMs() + changedAfterMs) } as FileInfo;
  const seen: number[] = [];
  const outcome = await runWithLateLook({
    ...{ mutation, clock, timeoutMs: 1000 },
    stat: async () => ({ file }),
    run: async () => {
      seen.push(mutation.seenVersion);
      if (mutation.seenVersion < file.version) throw new QuorumError({ code, message: "in doubt" });
      return mutation.mayHaveRun ? "applied" : "applied without a look for the first attempt";
    },
  }).catch((thrown: unknown) => {
    const error = QuorumError.from(thrown);
    return error.details.retryAfterMs === undefined ? error.code : `${error.code}, try again`;
  });
  return [outcome, seen];
}

test("a mutation is repeated from the file's version if that is older than the mutation", async () => {
  expect(await run({ changedAfterMs: -1 })).toEqual(["applied", [3, 40]]);
});

test("the outcome stays unknown if the file has changed since the mutation began", async () => {
  expect(await run({ changedAfterMs: 1 })).toEqual(["unknown_outcome, try again", [3]]);
});

test("the outcome stays unknown if an earlier call may have made the mutation", async () => {
  expect(await run({ changedAfterMs: -1, mayHaveRun: true })).toEqual(["unknown_outcome", [3]]);
});

test("the outcome of a mutation with a condition stays unknown", async () => {
  const condition = { test: { $case: "ifVersion", value: 3 } } as const;
  expect(await run({ changedAfterMs: -1, condition })).toEqual(["unknown_outcome", [3]]);
});

test("a definite failure is not repeated", async () => {
  expect(await run({ changedAfterMs: -1, code: "unavailable" })).toEqual(["unavailable", [3]]);
});
