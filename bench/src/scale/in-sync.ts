import type { QuorumFs } from "@quorumfs/client";
import { sleep } from "../load.js";

const pollMs = 50;
const timeoutMs = 600_000;

/** Resolves when every DataNode has this many chunks, and reports that it lacks nothing. */
export async function untilInSync(client: QuorumFs, chunks: number): Promise<void> {
  const sinceMs = Date.now();
  for (; Date.now() - sinceMs < timeoutMs; await sleep(pollMs)) {
    const loads = (await client.nodes()).map(({ state, load }) => (state === "up" ? load : undefined));
    if (loads.every((load) => load?.sync?.state === "in_sync" && load.chunks === chunks)) return;
  }
  throw new Error("the DataNodes did not get in sync");
}

/** Resolves when no DataNode has work left for this background job. */
export async function untilIdle(client: QuorumFs, job: string): Promise<void> {
  const sinceMs = Date.now();
  for (; Date.now() - sinceMs < timeoutMs; await sleep(pollMs)) {
    const jobs = (await client.jobs.list()).nodes.flatMap((node) => node.jobs);
    if (jobs.every(({ name, state }) => name !== job || state === "idle")) return;
  }
  throw new Error(`the job ${job} did not end`);
}
