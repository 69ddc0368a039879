import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { buildOnce, buildTimeoutMs, type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { ask, askJson } from "@quorumfs/test-support/console-requests";
import type { ApiError, WorkloadRun, WorkloadView } from "../../src/api/index.js";
import { EventStream } from "../support/event-stream.js";
import { consoleFor } from "../support/own-console.js";

let cluster: Cluster;
let url: string;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ nodes: 1, console: true });
  url = cluster.consoleUrl ?? "";
}, buildTimeoutMs);

afterAll(() => cluster.close());

const start = (body: unknown) => askJson(url, "/api/workload", "POST", body);
const view = async () => (await ask(url, "/api/workload")).json as WorkloadView;

describe("workload", () => {
  test("streams a run's progress, keeps its results, and rejects a second run meanwhile", async () => {
    await using tab = await EventStream.open(url);
    const started = await start({ mode: "balanced", operations: 300, files: 20, verify: true });
    expect(started.status).toBe(202);
    expect(started.json).toMatchObject({ id: 1, state: "starting", result: null, error: null });
    const second = await start({ mode: "balanced" });
    expect({ status: second.status, code: (second.json as ApiError).code }).toEqual({
      status: 409,
      code: "precondition_failed",
    });
    await waitUntil("it is done", async () => (await view()).current === null);
    const run = (await view()).finished[0];
    expect(run).toMatchObject({ id: 1, state: "done", error: null, progress: { done: 300, total: 300, fraction: 1 } });
    expect(run?.result).toMatchObject({ complete: true, linearizable: true });
    expect(run?.result?.groups.map(({ name }) => name)).toEqual(["reads", "writes", "all"]);
    const all = run?.result?.groups.at(-1);
    expect(all?.count).toBe(300);
    expect(all?.p99Ms).toBeGreaterThan(0);
    await waitUntil("the tab is told", () => tab.last("workload")?.finished.length === 1);
    const states = new Set(tab.all("workload").map(({ current }) => current?.state));
    expect([...states]).toEqual(expect.arrayContaining(["starting"]));
  });

  test("stops a run on request", async () => {
    await start({ mode: "read-heavy", durationSeconds: 600, files: 10 });
    await waitUntil("it runs", async () => (await view()).current?.state === "running");
    const stopping = await ask(url, "/api/workload", { method: "DELETE" });
    expect({ status: stopping.status, state: (stopping.json as WorkloadRun).state }).toEqual({
      status: 202,
      state: "stopping",
    });
    await waitUntil("it has stopped", async () => (await view()).current === null);
    expect((await view()).finished[0]).toMatchObject({ state: "stopped", error: null, result: { complete: false } });
    expect((await ask(url, "/api/workload", { method: "DELETE" })).status).toBe(404);
  });

  test("reports why a run failed", async () => {
    await start({ mode: "balanced", operations: 10, bucket: "nowhere" });
    await waitUntil("it has ended", async () => (await view()).current === null);
    const [run] = (await view()).finished;
    expect(run).toMatchObject({ state: "failed", result: null });
    expect(run?.error).toContain("nowhere");
  });

  test("explains a refusal in the words of the form", async () => {
    await start({ mode: "balanced", size: "1GiB" });
    await waitUntil("it has ended", async () => (await view()).current === null);
    expect((await view()).finished[0].error).toMatch(/^the file size must be at most \d+KiB$/);
  });

  test("deletes the files of a run that fails at a quota", async () => {
    const client = await cluster.client();
    await client.buckets.create("small");
    await start({ mode: "balanced", files: 1_000_000, bucket: "small" });
    await waitUntil("it has written files", async () => (await view()).current?.progress.done > 0);
    await client.buckets.setSettings("small", { quotaBytes: 1 });
    await waitUntil("it has ended", async () => (await view()).current === null);
    expect((await view()).finished[0]).toMatchObject({ state: "failed", error: expect.stringContaining("quota") });
    expect(await Array.fromAsync(client.list("small"))).toHaveLength(0);
  });

  test("another console shows the results after a restart of the SuperNode", async () => {
    const { finished } = await view();
    const { workloadReports } = await cluster.client();
    await waitUntil("all are stored", async () => (await workloadReports.list()).length === finished.length);
    await cluster.restart("supernode");
    await cluster.ready();
    await using page = await consoleFor(cluster);
    expect(finished).not.toEqual([]);
    expect((await ask(page.url, "/api/workload")).json).toEqual({ current: null, finished });
  });

  test("leaves no versions, whether it ends or is stopped, and refuses a bucket that would lock its files", async () => {
    const client = await cluster.client();
    await client.buckets.create("history", { versioning: "enabled" });
    await client.buckets.create("vault", { objectLock: { defaultRetention: { mode: "compliance", days: 1 } } });
    const outcome = async (bucket: string) => {
      await waitUntil("it has ended", async () => (await view()).current === null);
      for await (const { path } of client.versions(bucket)) throw new Error(`${path} is left`);
      return (await view()).finished[0];
    };
    await start({ mode: "balanced", operations: 100, files: 10, bucket: "history" });
    expect(await outcome("history")).toMatchObject({ state: "done", error: null });
    await start({ mode: "balanced", durationSeconds: 600, ratePerSecond: 20, files: 10, bucket: "history" });
    await waitUntil("it runs", async () => (await view()).current?.state === "running");
    await ask(url, "/api/workload", { method: "DELETE" });
    expect(await outcome("history")).toMatchObject({ state: "stopped", error: null });
    await start({ mode: "balanced", operations: 10, files: 1, bucket: "vault" });
    expect(await outcome("vault")).toMatchObject({ state: "failed", error: expect.stringContaining("locks each") });
  });

  test("ends a run when the console closes", async () => {
    const page = await consoleFor(cluster);
    await askJson(page.url, "/api/workload", "POST", { mode: "balanced", durationSeconds: 600 });
    await page.close();
    await expect(ask(page.url, "/api/workload")).rejects.toThrow();
  });
});
