/** Runs every mode on several choices of R and W. A bucket's quorums are fixed, so each choice gets a bucket of its own. */
import { writeFile } from "node:fs/promises";
import { connect, type QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import type { WorkloadConfig } from "../config.js";
import { type Mode, modes, readRatioOf } from "../plan/mix.js";
import { type QuorumChoices, quorumsOf } from "../plan/quorums.js";
import { comparisonAsHtml, formatComparison } from "../report/comparison.js";
import type { Report } from "../report/report.js";
import { reportAsTable } from "../report/table.js";
import {
  cleanUpUnlessStopped,
  measure,
  newRunId,
  print,
  requireLinearizable,
  type RunContext,
} from "./run-workload.js";

export async function runComparison(
  config: WorkloadConfig,
  choices: QuorumChoices,
  context: RunContext,
): Promise<void> {
  await using cluster = await connect({ endpoints: config.endpoints, timeoutMs: config.timeoutMs });
  const quorums = quorumsOf(choices, (await cluster.status()).replicas);
  const id = newRunId();
  const buckets: string[] = [];
  const reports: Report[] = [];

  const run = async (title: string, mode: Mode, bucket: string): Promise<readonly Report[]> => {
    if (context.stop.aborted) return [];
    if (config.progress === "auto") process.stderr.write(`${title} in ${bucket}\n`);
    const mix = mode === "state-query" ? { readRatio: 1, verify: false } : { readRatio: readRatioOf(mode) };
    const [own, runId] = [{ ...config, ...mix, mode, bucket }, newRunId()];
    const report = (await measure(own, runId, { ...context, hasVersions: false }))?.report;
    if (report?.verification?.verdict.ok === false) {
      process.stderr.write(reportAsTable(report));
      requireLinearizable(report);
    }
    await cleanUpUnlessStopped(own, runId, { stopped: context.stop.aborted, hasVersions: false });
    return report?.complete ? [report] : [];
  };

  try {
    for (const { read, write } of quorums) {
      const name = `workload-${id}-r${read}-w${write}`;
      await cluster.buckets.create(name, { readQuorum: read, writeQuorum: write });
      buckets.push(name);
    }
    // Otherwise the first choice would pay for compiling the code of client and servers.
    for (const bucket of buckets) await run("warm-up", "balanced", bucket);
    for (const mode of modes) for (const bucket of buckets) reports.push(...(await run(mode, mode, bucket)));
    if (reports.length === 0) return;
    await print(formatComparison(reports, config.output));
    if (config.report !== undefined) await writeFile(config.report, comparisonAsHtml(reports));
  } finally {
    if (!config.keep) await Promise.all(buckets.map((bucket) => removeIfEmpty(cluster, bucket)));
  }
}

async function removeIfEmpty(cluster: QuorumFs, bucket: string): Promise<void> {
  try {
    await cluster.buckets.delete(bucket);
  } catch (thrown) {
    process.stderr.write(`bucket ${bucket} was kept: ${QuorumError.from(thrown).message}\n`);
  }
}
