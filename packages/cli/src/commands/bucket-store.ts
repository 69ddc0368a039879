/** The part of `bucket set` that changes how large files are stored. */
import type { BucketStoreChange, StorePlan } from "@quorumfs/client";
import { formatBytes, invalidArgument, QuorumError } from "@quorumfs/core";
import { describeStorePlan } from "@quorumfs/diagnostics";
import { type Context, operationOptions } from "../context.js";
import { convertsFiles, withDefaultScheme } from "../options/store-options.js";

/** Smaller files are never converted. */
const sizeMin = 256 * 1024;
/** Skip the estimate if counting takes longer, as it does for a huge bucket. */
const countWithinMs = 5000;

/**
 * Shows what the change costs and protects against, and asks before files are converted.
 *
 * @throws QuorumError `cancelled`; `invalid_argument` without a terminal; the SuperNode's error if it refuses the
 * change
 */
export async function confirmStore(
  context: Context,
  { name, change, yes }: { readonly name: string; readonly change: BucketStoreChange; readonly yes: boolean },
): Promise<void> {
  const { printer, terminal } = context;
  const cluster = await context.cluster();
  const { buckets } = cluster;
  const bucket = await buckets.info(name, operationOptions(context));
  const plan = await buckets.planStore(name, change, operationOptions(context));
  if (!convertsFiles(bucket, await withDefaultScheme(cluster, change, operationOptions(context)))) return;
  const isTableOutput = printer.format === "table";
  if (isTableOutput) {
    await printer.one(
      {},
      [...describeStorePlan(plan), ...(await sizeEstimateLines(context, name, plan)), ""].join("\n"),
    );
  }
  if (yes) return;
  const answer = isTableOutput ? await terminal.confirm(`Convert the files of ${name}?`) : undefined;
  if (answer === undefined) throw invalidArgument(`this converts the files of ${name}; add --yes to confirm that`);
  if (!answer) throw new QuorumError({ code: "cancelled", message: "nothing was changed" });
}

async function sizeEstimateLines(
  context: Context,
  bucket: string,
  { before, after }: StorePlan,
): Promise<readonly string[]> {
  if (before.scheme === after.scheme) return [];
  const cluster = await context.cluster();
  const timeout = new AbortController();
  const cancel = context.clock.after(countWithinMs, () => timeout.abort());
  const signal = AbortSignal.any([context.signal, timeout.signal]);
  const query = cluster.state({ ...operationOptions(context), signal, bucket, sizeMin, totalsOnly: true });
  // Ignore a failure, since the estimate is only informational.
  const totals = await query.totals().catch(() => undefined);
  cancel();
  const bytes = (totals?.bytes ?? 0) + (totals?.olderBytes ?? 0);
  if (bytes === 0) return [];
  const [sizeBefore, sizeAfter] = [before, after].map(({ cost }) => formatBytes(Math.round(bytes * cost)));
  return [
    `its ${formatBytes(bytes)} of large files will take about ${sizeAfter} on the disks instead of ${sizeBefore}`,
  ];
}
