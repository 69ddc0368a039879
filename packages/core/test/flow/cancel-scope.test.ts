import { getEventListeners } from "node:events";
import { expect, test } from "@jest/globals";
import { CancelScope } from "../../src/index.js";

test("a scope is aborted with any of its signals, even one that was aborted before", () => {
  const caller = new AbortController();
  using scope = new CancelScope(undefined, new AbortController().signal, caller.signal);
  expect(scope.aborted).toBe(false);
  caller.abort();
  expect(scope.aborted).toBe(true);
  using late = new CancelScope(caller.signal);
  expect(late.aborted).toBe(true);
});

test("the end of its block aborts it, and leaves no listener and no timer behind", () => {
  const { signal } = new AbortController();
  const timers = new Set<() => void>();
  const after = (_delayMs: number, action: () => void) => {
    timers.add(action);
    return () => void timers.delete(action);
  };
  const scope = new CancelScope(signal).abortAfter({ after }, 10);
  expect([timers.size, getEventListeners(signal, "abort").length]).toEqual([1, 1]);
  scope[Symbol.dispose]();
  expect([scope.aborted, timers.size, getEventListeners(signal, "abort").length]).toEqual([true, 0, 0]);
});
