import { describe, expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { LargePuts, type LargePutRequest } from "../../../src/serve/large-files/large-puts.js";
import type { UploadVerdict } from "../../../src/serve/large-files/upload-check.js";
import type { MutateResult, MutateRequest } from "../../../src/vote/coordinator/operations.js";
import { clusterOf, extent, upload } from "./fixture.js";

const { view, bucket } = clusterOf(3);
const manifest = { extents: [extent(1)], hashState: new Uint8Array(0) };

class Subject {
  readonly clock = new VirtualClock();
  readonly mutations: MutateRequest[] = [];
  /** Ends the check. */
  verdict: (verdict: UploadVerdict) => void = () => {};
  checked: AbortSignal | undefined;
  readonly puts = new LargePuts({
    clock: this.clock,
    check: {
      check: (_request, signal) =>
        new Promise((resolve, reject) => {
          this.verdict = resolve;
          const abort = () => reject(new QuorumError({ code: "cancelled", message: "given up" }));
          signal.addEventListener("abort", abort);
        }),
    },
    mutate: (request, done) => {
      this.mutations.push(request);
      done(undefined, this.#mutated(request));
      return () => {};
    },
    coordinator: {
      settle: () => {
        throw new Error("nothing is to be settled");
      },
    },
  });

  #mutated({ path, requestId }: MutateRequest): MutateResult {
    const placement = view.placement(bucket, path);
    if (!placement) throw new Error("every file has its place");
    const version = { counter: 1, node: 1, incarnation: 1 };
    const value = {
      kind: "live",
      version,
      size: 1,
      etag: requestId,
      modifiedAtMs: 0,
      content: { kind: "omitted" },
      attributes: new Map<string, string>(),
      ring: [],
    } as const;
    return { value, version: 1, replaced: undefined, acknowledged: [], placement };
  }

  put(): { readonly outcome: Promise<unknown>; readonly cancel: () => void } {
    const intent = {
      kind: "put",
      size: 1,
      etag: new Uint8Array(32),
      content: { kind: "manifest", bytes: new Uint8Array(0) },
      attributes: new Map<string, string>(),
    } as const;
    const request: LargePutRequest = {
      bucket,
      path: "a",
      deadlineMs: this.clock.nowMs() + 10_000,
      intent,
      manifest,
      condition: { kind: "none" },
      requestId: upload(1),
      mayHaveRun: false,
      mayBeRepeated: false,
      seenVersion: 0,
    };
    let cancel = () => {};
    const outcome = new Promise((resolve, reject) => {
      cancel = this.puts.put(request, (error, result) => (result ? resolve(result) : reject(QuorumError.from(error))));
    });
    return { outcome, cancel };
  }
}

describe("a large put", () => {
  test("gets its timestamp before the chunk check, so that a pause between check and vote is detected", async () => {
    const subject = new Subject();
    const startedAtMs = subject.clock.wallMs();
    const { outcome } = subject.put();
    await settle();
    await subject.clock.advance(9000);
    subject.verdict({ kind: "durable", ranges: [] });
    await outcome;
    expect(subject.mutations).toMatchObject([{ modifiedAtMs: startedAtMs }]);
  });

  test("fails as unavailable, without a vote, if the check reaches the deadline", async () => {
    const subject = new Subject();
    const { outcome } = subject.put();
    const expectation = expect(outcome).rejects.toMatchObject({ code: "unavailable" });
    await subject.clock.advance(10_000);
    await expectation;
    expect(subject.mutations).toEqual([]);
    expect(subject.clock.timers).toBe(0);
  });

  test("is cancelled, without a vote, if the caller disconnects during the check", async () => {
    const subject = new Subject();
    const { outcome, cancel } = subject.put();
    await settle();
    cancel();
    await expect(outcome).rejects.toMatchObject({ code: "cancelled" });
    expect(subject.mutations).toEqual([]);
    expect(subject.clock.timers).toBe(0);
  });
});
