import { getEventListeners } from "node:events";
import { describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { asPromise } from "../../../src/content/files/current-file.js";
import type { Done } from "../../../src/vote/coordinator/operations.js";

describe("wrapping an operation in a promise", () => {
  it("leaves no listener on the signal, whether it ends at once, later or with an error", async () => {
    const { signal } = new AbortController();
    const failure = new QuorumError({ code: "unavailable", message: "no" });
    const ways: ((done: Done<string>) => void)[] = [
      (done) => done(undefined, "a"),
      (done) => queueMicrotask(() => done(undefined, "a")),
      (done) => done(failure, undefined),
    ];
    for (const way of ways) {
      const operation = asPromise<string>((done) => {
        way(done);
        return () => undefined;
      }, signal);
      await operation.catch(() => undefined);
      expect(getEventListeners(signal, "abort")).toHaveLength(0);
    }
  });

  it("is cancelled by the signal", () => {
    const stop = new AbortController();
    let given = 0;
    void asPromise<string>(() => () => (given += 1), stop.signal);
    stop.abort();
    expect(given).toBe(1);
    void asPromise<string>(() => () => (given += 1), stop.signal);
    expect(given).toBe(2);
  });
});
