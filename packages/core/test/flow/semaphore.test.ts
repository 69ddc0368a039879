import { describe, expect, test } from "@jest/globals";
import { QuorumError, Semaphore } from "../../src/index.js";

/** Runs all pending promise callbacks. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn += 1) await Promise.resolve();
}

describe("semaphore", () => {
  test("admits callers in order of arrival, however few units they need", async () => {
    const semaphore = new Semaphore({ unitsMax: 10 });
    const entered: string[] = [];
    const enter = async (name: string, units: number) => {
      const leave = await semaphore.acquire(units);
      entered.push(name);
      return leave;
    };
    const first = await enter("first", 6);
    const large = enter("large", 8);
    const small = enter("small", 1);
    await settle();
    // The small request would fit, but must not overtake.
    expect(entered).toEqual(["first"]);
    first();
    first();
    (await large)();
    (await small)();
    expect(entered).toEqual(["first", "large", "small"]);
    expect(semaphore.taken).toBe(0);
  });

  test("a waiter that gives up leaves the queue, and unblocks those behind it", async () => {
    const semaphore = new Semaphore({ unitsMax: 10 });
    const leave = await semaphore.acquire(6);
    const abort = new AbortController();
    const large = semaphore.acquire(8, abort.signal);
    const small = semaphore.acquire(2);
    abort.abort();
    await expect(large).rejects.toMatchObject({ code: "cancelled" });
    (await small)();
    leave();
    expect([semaphore.taken, semaphore.waiting]).toEqual([0, 0]);
    await expect(semaphore.acquire(1, abort.signal)).rejects.toMatchObject({ code: "cancelled" });
  });

  test("refuses at once, with the configured error, when the queue is full", async () => {
    const refusal = { message: "come again", details: { retryAfterMs: 70 } };
    const semaphore = new Semaphore({ unitsMax: 1, waitingMax: 2, refusal });
    const leave = await semaphore.acquire();
    const waiting = [semaphore.acquire(), semaphore.acquire()];
    await expect(semaphore.acquire()).rejects.toMatchObject({ code: "resource_exhausted", ...refusal });
    leave();
    for (const one of waiting) (await one)();
    expect(semaphore.taken).toBe(0);
  });

  test("refuses while all units are taken if waitingMax is 0", async () => {
    const semaphore = new Semaphore({ unitsMax: 1, waitingMax: 0 });
    const leave = await semaphore.acquire();
    await expect(semaphore.run(async () => "it ran")).rejects.toMatchObject({ code: "resource_exhausted" });
    leave();
    expect(await semaphore.run(async () => "it ran")).toBe("it ran");
  });

  test("rejects waiting and new callers once it is closed", async () => {
    const semaphore = new Semaphore({ unitsMax: 1 });
    await semaphore.acquire();
    const waiting = semaphore.acquire();
    semaphore.close(new QuorumError({ code: "unavailable", message: "over" }));
    await expect(waiting).rejects.toMatchObject({ code: "unavailable" });
    await expect(semaphore.acquire()).rejects.toMatchObject({ code: "unavailable" });
  });

  test("limits how many tasks run at once, and starts the others in order", async () => {
    const semaphore = new Semaphore({ unitsMax: 2 });
    const ends: (() => void)[] = [];
    const begun: number[] = [];
    const runs = [1, 2, 3, 4].map((number) =>
      semaphore.run(() => {
        begun.push(number);
        return new Promise<void>((resolve) => ends.push(resolve));
      }),
    );
    await settle();
    expect(begun).toEqual([1, 2]);
    ends[1]?.();
    await settle();
    expect(begun).toEqual([1, 2, 3]);
    for (let index = 0; index < 4; index += 1) {
      ends[index]?.();
      await settle();
    }
    await Promise.all(runs);
    expect(begun).toEqual([1, 2, 3, 4]);
  });

  test("a task that fails releases its unit", async () => {
    const semaphore = new Semaphore({ unitsMax: 1 });
    const failing = semaphore.run(() => Promise.reject(new Error("no")));
    const next = semaphore.run(() => Promise.resolve("yes"));
    await expect(failing).rejects.toThrow("no");
    expect(await next).toBe("yes");
  });

  test("settled() resolves when all earlier callers have released their units", async () => {
    const semaphore = new Semaphore({ unitsMax: 2 });
    await semaphore.settled();
    const leaves = [await semaphore.acquire(), await semaphore.acquire()];
    let isSettled = false;
    const settled = semaphore.settled().then(() => (isSettled = true));
    leaves[0]?.();
    await settle();
    expect(isSettled).toBe(false);
    leaves[1]?.();
    await settled;
    expect([semaphore.taken, semaphore.waiting]).toEqual([0, 0]);
  });
});
