/** What a job costs the server, and a client that reads a few objects from memory meanwhile. */
import { sleep } from "../load.js";
import { cpuMicroseconds, residentMemory } from "../proc.js";
import type { S3Client } from "../s3/client.js";
import { run } from "../s3/workload.js";
import type { Job } from "./jobs.js";
import type { Machine } from "./machine.js";
import { contentOf, keyOf } from "./objects.js";
import { blockingReads } from "./server.js";

export interface JobFigures {
  /** Until the job is under way and the server serves; for damage, that is the outage. */
  readonly beginMs: number;
  /** These two cover the beginning too. */
  readonly serverMs: number;
  readonly peakAnonymousBytes: number;
  /** Of the command, or of the largest other server. */
  readonly othersPeakAnonymousBytes: number;
  readonly p99Ms: number;
  readonly slowestMs: number;
  readonly blockingReads: number;
  readonly failed: number;
  readonly firstError: string | undefined;
}

const warmObjects = 16;
const clients = 4;
const getEveryMs = 10;
const sampleEveryMs = 100;

export async function measureJob(machine: Machine, job: Job, measureMs: number): Promise<JobFigures> {
  await job.prepare?.(machine);
  using usage = watchUsage(machine);
  const sinceMs = performance.now();
  await job.begin?.(machine);
  const beginMs = performance.now() - sinceMs;
  await warmGets(machine, 2 * warmObjects * getEveryMs);
  const blockedBefore = await blockingReads();
  const interruption = new AbortController();
  const { signal } = interruption;
  const [gets, commandError] = await Promise.all([
    warmGets(machine, measureMs).finally(() => interruption.abort()),
    job.command === undefined ? undefined : errorOf(machine.quorumfs(job.command, signal), signal),
  ]);
  const figures = { beginMs, ...usage.figures, ...gets, blockingReads: (await blockingReads()) - blockedBefore };
  const endError = job.end && (await errorOf(job.end(machine)));
  const killed = machine.options.limit.kills > 0 ? "the server has run out of memory" : undefined;
  return { ...figures, firstError: killed ?? commandError ?? endError ?? gets.firstError };
}

function errorOf(work: Promise<unknown>, interruption?: AbortSignal): Promise<string | undefined> {
  return work.then(
    () => undefined,
    (error: unknown) => (interruption?.aborted ? undefined : String(error)),
  );
}

/** A GET counts from when it was due. Otherwise a long stall would show in only one GET of each client. */
export async function warmGets(
  { server }: Machine,
  durationMs: number,
): Promise<Pick<JobFigures, "p99Ms" | "slowestMs" | "failed" | "firstError">> {
  const latencies: number[] = [];
  const sinceMs = performance.now();
  let count = 0;
  const get = async (client: S3Client): Promise<void> => {
    const [object, dueMs] = [count % warmObjects, sinceMs + count * getEveryMs];
    count += 1;
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    await client.verify(keyOf(object), contentOf(object));
    latencies.push(performance.now() - dueMs);
  };
  const load = { kib: 0, inFlight: clients, durationMs: Infinity, requestsMax: durationMs / getEveryMs };
  const { failed, firstError } = await run(server, get, load);
  const p99Ms = latencies.sort((a, b) => a - b)[Math.floor(latencies.length * 0.99)] ?? NaN;
  return { p99Ms, slowestMs: latencies.at(-1) ?? NaN, failed, firstError };
}

/** Takes samples, because processes come and go. */
function watchUsage({ options: { limit }, otherPids }: Machine) {
  const figures = { serverMs: 0, peakAnonymousBytes: 0, othersPeakAnonymousBytes: 0 };
  const used = new Map(limit.pids.map((pid) => [pid, cpuMicroseconds([pid])]));
  const bytesOf = (pid: number): number => residentMemory(pid)?.ownBytes || 0;
  const timer = setInterval(() => {
    let bytes = 0;
    for (const pid of limit.pids) {
      const before = used.get(pid) ?? 0;
      const now = cpuMicroseconds([pid]) ?? before;
      used.set(pid, now);
      figures.serverMs += (now - before) / 1000;
      bytes += bytesOf(pid);
    }
    figures.peakAnonymousBytes = Math.max(figures.peakAnonymousBytes, bytes);
    figures.othersPeakAnonymousBytes = Math.max(figures.othersPeakAnonymousBytes, ...[...otherPids].map(bytesOf));
  }, sampleEveryMs);
  return { figures, [Symbol.dispose]: () => clearInterval(timer) };
}
