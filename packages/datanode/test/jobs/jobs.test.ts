import { afterEach, describe, expect, test } from "@jest/globals";
import { pause, silentLog } from "@quorumfs/core";
import { JobState } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { type JobName, Jobs } from "../../src/jobs/jobs.js";

const mebibyte = 2 ** 20;

/** A node whose disk manages 200 MiB/s. Its clients queue up when the jobs leave them less than they want. */
class Node {
  readonly clock = new VirtualClock();
  readonly stop = new AbortController();
  /** In MiB/s. */
  clientsWant = 0;
  fixedRate = 0;
  readonly jobs = new Jobs({
    clock: this.clock,
    log: silentLog,
    isBusy: () => this.clientsWant > 0 && this.clientsWant + this.#rate(1) > 200,
    fixedRate: () => this.fixedRate * mebibyte,
  });
  readonly #steps: { name: JobName; atMs: number }[] = [];

  /** Handles chunks of 4 MiB for ever. */
  run(name: JobName): this {
    void (async () => {
      while (!this.stop.signal.aborted) {
        await Promise.all([this.jobs.get(name).spend(4 * mebibyte, this.stop.signal), pause(this.clock, 20)]);
        this.#steps.push({ name, atMs: this.clock.nowMs() });
      }
    })();
    return this;
  }

  /** Lets time pass. @returns the MiB/s of a job, or of all */
  async measure(seconds: number, name?: JobName): Promise<number> {
    await this.clock.advance(seconds * 1000);
    return this.#rate(seconds, name);
  }

  #rate(seconds: number, only?: JobName): number {
    const sinceMs = this.clock.nowMs() - seconds * 1000;
    return (4 * this.#steps.filter(({ name, atMs }) => atMs > sinceMs && name === (only ?? name)).length) / seconds;
  }
}

let node: Node;
const start = () => (node = new Node());
afterEach(() => node.stop.abort());

describe("the throttle", () => {
  test("does not slow an idle node", async () => {
    expect(await start().run("chunks").measure(5)).toBe(200);
  });

  test.each([60, 120])(
    "leaves clients the %d MiB/s that they want, and gives repair most of the rest",
    async (want) => {
      start().clientsWant = want;
      await node.run("chunks").measure(5);
      const rate = await node.measure(20);
      expect(rate).toBeLessThan(200 - want);
      expect(rate).toBeGreaterThan(0.75 * (200 - want));
    },
  );

  test("repairs at 16 MiB/s on a node that is never idle, and speeds up when its clients leave", async () => {
    start().clientsWant = 1000;
    expect(await node.run("chunks").measure(10)).toBe(16);
    node.clientsWant = 0;
    await node.measure(20);
    expect(await node.measure(2)).toBe(200);
  });

  test("keeps a fifth of the speed that repair has reached, however busy the node becomes", async () => {
    await start().run("chunks").measure(3);
    node.clientsWant = 1000;
    await node.measure(10);
    expect(await node.measure(10)).toBeCloseTo(40, 0);
  });

  test("follows a new fixed rate within seconds, in both directions and whatever the clients want", async () => {
    start().run("chunks").run("takeover").clientsWant = 1000;
    for (const rate of [1, 100, 8]) {
      node.fixedRate = rate;
      await node.measure(2);
      expect(await node.measure(8)).toBeCloseTo(rate, -0.3);
    }
  });

  test("gives repair most of the rate, and the scrub a little", async () => {
    start().fixedRate = 90;
    expect(await node.run("scrub").measure(4)).toBeCloseTo(90, -1);
    await node.run("chunks").measure(4);
    expect(await node.measure(10, "chunks")).toBeGreaterThan(75);
    expect(await node.measure(10, "scrub")).toBeGreaterThan(5);
  });

  test("counts a small record as 32 KiB", async () => {
    start().fixedRate = 1;
    let records = 0;
    for (let record = 0; record < 100; record += 1) {
      void node.jobs
        .get("catch-up")
        .spend(10, new AbortController().signal)
        .then(() => (records += 1));
    }
    await node.clock.advance(1001);
    expect(records).toBe(32);
  });
});

describe("a job's status", () => {
  test("has its backlog, its recent rate and the time left at that rate", async () => {
    start().fixedRate = 40;
    const job = node.jobs.get("chunks");
    job.watch(() => ({ items: 600 }));
    await node.run("chunks").measure(10);
    expect(job.status.backlogItems).toBe(600);
    expect(job.status.bytesPerSecond / mebibyte).toBeCloseTo(40, -0.5);
    expect(job.status.remainingMs / 1000).toBeCloseTo(60, -0.5);
    node.stop.abort();
    await node.clock.advance(60_000);
    expect(job.status).toMatchObject({ state: JobState.JOB_STATE_WAITING, bytesPerSecond: 0, remainingMs: 0 });
  });

  test("takes the time left and the obstacle from a backlog that knows them", () => {
    const job = start().jobs.get("takeover");
    job.watch(() => ({ items: 5, remainingMs: 9000, obstacle: "no quorum" }));
    expect(job.status).toMatchObject({ backlogItems: 5, remainingMs: 9000, lastError: "no quorum" });
  });

  test("shows a failed pass as waiting, and keeps its error after the retry has succeeded", async () => {
    const job = start().jobs.get("quarantine");
    const failures = ["no quorum"];
    const worker = job.worker({
      work: async (signal) => {
        await pause(node.clock, 100, signal);
        if (failures.length > 0) throw new Error(failures.pop());
        return true;
      },
    });
    worker.start();
    expect(job.status).toMatchObject({ state: JobState.JOB_STATE_RUNNING, lastError: "" });
    await node.clock.advance(200);
    expect(job.status).toMatchObject({ state: JobState.JOB_STATE_WAITING });
    await node.clock.advance(1000);
    expect(job.status).toMatchObject({ state: JobState.JOB_STATE_IDLE, lastError: expect.stringMatching("no quorum") });
    await worker.close();
  });
});
