import { once } from "node:events";
import { QuorumError, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { healthRoute, type HttpServing, metricsRoute, serveHttp } from "@quorumfs/service/http";
import { Metrics, processMetrics } from "@quorumfs/service/metrics";
import type { Running } from "@quorumfs/service/process";
import type { Output, WorkloadConfig } from "../config.js";
import { workloadMetrics } from "../metrics.js";
import { reportAsCsv } from "../report/csv.js";
import { type Report, reportAsJson } from "../report/report.js";
import { reportAsTable } from "../report/table.js";
import { cleanUp } from "../run/clean-up.js";
import { FileSpace } from "../run/file-space.js";
import type { Share } from "../run/share.js";
import { Workload, type WorkloadResult } from "../run/workload.js";
import { connectTarget } from "./connect-target.js";
import { ForkedRunner } from "./forked-runner.js";
import { keptVersionsOf, purgeAll, requireDeletable } from "./kept-versions.js";
import { localRunner } from "./local-runner.js";
import { machineClock } from "./machine-clock.js";
import { showProgress } from "./progress-display.js";
import { requireWritable, writePage } from "./write-page.js";

/** The time to check the history and write the report after a signal. */
const reportTimeoutMs = 15_000;

export interface RunContext {
  readonly version: string;
  /** Ends the run early; it then reports the results so far. */
  readonly stop: AbortSignal;
}

/** Starts work that prints its results when it ends, or when it is closed. */
export function startRun(config: WorkloadConfig, work: (stop: AbortSignal) => Promise<void>): Running {
  const stop = new AbortController();
  let hasEnded = false;
  const run = async (): Promise<void> => {
    if (config.report !== undefined) await requireWritable(config.report);
    await work(stop.signal);
  };
  const ended = run().finally(() => {
    hasEnded = true;
  });
  // `close` reports the failure; until then, it must not be an unhandled rejection.
  ended.catch(() => undefined);
  return {
    ended,
    closeTimeoutMs: config.stopGraceMs + reportTimeoutMs,
    close: async () => {
      if (hasEnded) return;
      stop.abort();
      await ended;
      throw new QuorumError({ code: "cancelled", message: "stopped by a signal" });
    },
  };
}

export async function runWorkload(config: WorkloadConfig, context: RunContext): Promise<void> {
  const runId = newRunId();
  const hasVersions = await checkBucket(config, runId);
  const result = await measure(config, runId, { ...context, hasVersions });
  if (result) {
    await print(formatReport(result.report, config.output));
    if (config.report !== undefined) await writePage(config.report, result);
    requireLinearizable(result.report);
  }
  await cleanUpUnlessStopped(config, runId, { stopped: context.stop.aborted, hasVersions });
}

/** @returns whether it keeps versions. @throws QuorumError `precondition_failed` if the files could not be deleted */
async function checkBucket(config: WorkloadConfig, runId: string): Promise<boolean> {
  const files = new FileSpace({ ...config, runId });
  await using target = await connectTarget(config);
  const versions = await keptVersionsOf(target, files, config.timeoutMs);
  if (versions && !config.keep) await requireDeletable(versions, files);
  return versions !== undefined;
}

export function newRunId(): string {
  return systemRandom().bytes(4).toHex();
}

/** @returns undefined if it was stopped before it ran */
export async function measure(
  config: WorkloadConfig,
  runId: string,
  { version, stop, hasVersions }: RunContext & { readonly hasVersions: boolean },
): Promise<WorkloadResult | undefined> {
  if (stop.aborted) return undefined;
  const clock = machineClock();
  const shares = Array.from({ length: config.processes }, (_, process): Share => ({ config, runId, process }));
  const workload = new Workload({
    config,
    runId,
    version,
    clock,
    startedAt: new Date(clock.wallMs()).toISOString(),
    runners: shares.map((share) => (config.processes === 1 ? localRunner(share) : new ForkedRunner(share))),
  });
  const metricsServer = config.metrics && startMetricsServer(config, workload, version);
  const hideProgress = showProgress({ config, progress: () => ({ ...workload.progress, runId }), clock });
  const onStop = () => workload.stop();
  stop.addEventListener("abort", onStop);
  try {
    await metricsServer;
    return await workload.run();
  } catch (thrown) {
    // Deleting them could take long, or fail for the same reason.
    const { phase, done } = workload.progress;
    if (phase === "running" || done > 0) await cleanUpUnlessStopped(config, runId, { stopped: true, hasVersions });
    throw thrown;
  } finally {
    stop.removeEventListener("abort", onStop);
    hideProgress();
    await metricsServer?.then((serving) => serving.close()).catch(() => undefined);
  }
}

async function startMetricsServer(config: WorkloadConfig, workload: Workload, version: string): Promise<HttpServing> {
  const metrics = new Metrics();
  processMetrics(metrics, { process: "quorumfs-workload", version });
  workloadMetrics(metrics, () => ({ config, live: workload.live, progress: workload.progress }));
  const { host, port } = config.metrics ?? { host: "127.0.0.1", port: 0 };
  const serving = await serveHttp({
    host,
    port,
    routes: { "/metrics": metricsRoute(() => [metrics]), "/healthz": healthRoute(() => "serving") },
    log: silentLog,
  });
  const url = `${serving.url}/metrics`;
  if (config.progress === "json") process.stderr.write(`${JSON.stringify({ metrics: url })}\n`);
  else process.stderr.write(`metrics: ${url}\n`);
  return serving;
}

function formatReport(report: Report, output: Output): string {
  switch (output) {
    case "table":
      return reportAsTable(report);
    case "json":
      return reportAsJson(report);
    case "csv":
      return reportAsCsv(report);
  }
}

/** Waits until the pipe has drained, because the process exits soon after. */
export async function print(text: string): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, "drain");
}

export function requireLinearizable({ verification, config, runId }: Report): void {
  if (!verification || verification.verdict.ok) return;
  throw new QuorumError({
    code: "internal",
    message: `the history is not linearizable; the files were kept under ${config.bucket}/workload/${runId}`,
  });
}

/** A user who stops a run does not want to wait for thousands of deletes, and the measurements do not need them. */
export async function cleanUpUnlessStopped(
  config: WorkloadConfig,
  runId: string,
  { stopped, hasVersions }: { readonly stopped: boolean; readonly hasVersions: boolean },
): Promise<void> {
  const files = new FileSpace({ bucket: config.bucket, runId, files: config.files });
  const place = `${files.bucket}/${files.prefix}`;
  const command = `quorumfs rm -r ${place}${hasVersions ? " --all-versions" : ""}`;
  const advice = config.s3 ? `they are under ${place}\n` : `to delete them: ${command}\n`;
  const keptNotice = `the files were kept; ${advice}`;
  if (config.keep || stopped) {
    process.stderr.write(keptNotice);
    return;
  }
  try {
    await using target = await connectTarget(config);
    const versions = await keptVersionsOf(target, files, config.timeoutMs);
    if (versions) return await purgeAll(versions);
    const undeletedCount = await cleanUp({ target, files, timeoutMs: config.timeoutMs, clock: machineClock() });
    if (undeletedCount > 0) process.stderr.write(`${undeletedCount} of the files could not be deleted; ${advice}`);
  } catch (thrown) {
    process.stderr.write(`${QuorumError.from(thrown).message}; ${keptNotice}`);
  }
}
