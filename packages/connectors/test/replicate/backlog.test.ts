import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Backlog } from "../../src/replicate/backlog.js";

function open() {
  const attempts: { path: string; end: (retryMs?: number) => void }[] = [];
  const stop = new AbortController();
  const backlog = new Backlog({
    parallel: 2,
    clock: new VirtualClock(),
    signal: stop.signal,
    attempt: ({ path }) => new Promise((end) => attempts.push({ path, end })),
  });
  return { backlog, attempts, stop };
}

it("processes a path again if it changes during an attempt", async () => {
  const { backlog, attempts } = open();
  for (const sinceMs of [1, 3, 2, 4]) backlog.add({ path: "a", sinceMs });
  expect(attempts).toHaveLength(1);
  attempts[0]?.end();
  await nextTurn();
  expect(backlog.entries).toMatchObject([{ path: "a", sinceMs: 2 }]);
  attempts[1]?.end();
  await backlog.drained();
  expect(backlog.entries).toEqual([]);
});

it("keeps slow and failing paths pending without blocking others", async () => {
  const { backlog, attempts } = open();
  for (const path of ["slow", "failing", "quick"]) backlog.add({ path, sinceMs: 1 });
  attempts[1]?.end(1000);
  await nextTurn();
  attempts[2]?.end();
  await nextTurn();
  expect(backlog.entries.map(({ path }) => path)).toEqual(["slow", "failing"]);
});

it("blocks producers while the backlog is full, and releases them when it is stopped", async () => {
  const { backlog, stop } = open();
  for (let index = 0; index < 1000; index += 1) backlog.add({ path: String(index), sinceMs: 1 });
  const waiting = backlog.waitForRoom();
  await nextTurn();
  stop.abort(new Error("stopped"));
  await expect(waiting).rejects.toThrow("stopped");
});
