import type { BucketSpace, SpaceReport, VolumeSpace } from "@quorumfs/client";
import { formatBytes, QuorumError } from "@quorumfs/core";
import {
  bucketTitle,
  describeBucketSpace,
  describeVolumeSpace,
  spaceCaveats,
  type SpaceLine,
  volumeTitle,
} from "@quorumfs/diagnostics";
import { command } from "../command.js";
import { operationOptions } from "../context.js";
import { tableText } from "../output/table.js";
import { printable, timeText } from "../output/wording.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";

export const df = command({
  names: ["df"],
  operands: "[bucket]",
  shape: "[BUCKET]",
  describe: "Show what takes the space on each volume, and what frees it",
  details: "Sizes are those on disk, with all copies. Content that files, versions and snapshots share counts once.",
  options: {},
  examples: [
    ["$0 df", "Each volume, then each bucket"],
    ["$0 df photos", "One bucket, and its share of each volume"],
  ],
  async run({ operands: [name] }, context) {
    const { printer } = context;
    const cluster = await context.cluster();
    const options = operationOptions(context);
    const bucket = name === undefined ? undefined : await cluster.buckets.info(name, options);
    const whole = await cluster.checkup.space(options);
    const report = bucket ? withOnly(bucket.id, whole) : whole;
    const blocks = bucket ? bucketBlocks(report) : clusterBlocks(report);
    await printer.one(report, [...blocks, ...spaceCaveats(report).map(printable)].join("\n\n"));
    const failures = report.missing.map(
      ({ member, code, message }) => new QuorumError({ code, message: `${member}: ${message}` }),
    );
    for (const error of failures) printer.problem(error);
    const [first] = failures;
    if (first) throw new Reported(first, partialSuccess);
  },
});

function withOnly(bucket: number, report: SpaceReport): SpaceReport {
  const only = (buckets: readonly BucketSpace[]) => buckets.filter(({ id }) => id === bucket);
  const volumes = report.volumes.map((volume) => ({ ...volume, buckets: only(volume.buckets) }));
  return { ...report, volumes, buckets: only(report.buckets) };
}

function clusterBlocks({ volumes, buckets }: SpaceReport): string[] {
  const rows = buckets.map((bucket) => [bucketTitle(bucket), ...sizesOf(bucket)]);
  return [...volumes.map(volumeText), ...sizeTable("BUCKET", rows)];
}

function bucketBlocks({ volumes, buckets: [bucket] }: SpaceReport): string[] {
  const rows = volumes.flatMap((volume) => volume.buckets.map((share) => [volumeTitle(volume), ...sizesOf(share)]));
  return [linesText(describeBucketSpace(bucket)), ...(rows.length > 1 ? sizeTable("VOLUME", rows) : [])];
}

function volumeText(volume: VolumeSpace): string {
  const title = `${printable(volumeTitle(volume))} (${formatBytes(volume.totalBytes)})`;
  return `${title}\n${linesText(describeVolumeSpace(volume))}`;
}

function linesText(lines: readonly SpaceLine[]): string {
  const rows = lines.map(({ title, bytes, freedBy, until }) => [
    title,
    formatBytes(bytes).padStart(10),
    freedBy.replaceAll("`", "") + (until ? ` until ${timeText(until)}` : ""),
  ]);
  return tableText(["WHAT", "SIZE".padStart(10), "FREED BY"], rows);
}

function sizesOf(bucket: BucketSpace): string[] {
  return describeBucketSpace(bucket).map(({ bytes }) => formatBytes(bytes));
}

function sizeTable(first: string, rows: readonly string[][]): string[] {
  const titles = describeBucketSpace().map(({ title }) => title.toUpperCase());
  return rows.length > 0 ? [tableText([first, ...titles], rows)] : [];
}
