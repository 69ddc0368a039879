import { checkBucketName, invalidArgument, isInternalBucket, withoutUndefined } from "@quorumfs/core";
import type { WorkloadRequest } from "../api/index.js";
import { distributions, workloadModes } from "../api/values.js";
import { Fields } from "@quorumfs/service/http";

const fieldNames = [
  "mode",
  "operations",
  "durationSeconds",
  "ratePerSecond",
  "concurrency",
  "files",
  "size",
  "distribution",
  "bucket",
  "verify",
] as const satisfies readonly (keyof WorkloadRequest)[];

/** Limits for runs that are started from the page; the generator itself accepts more. */
const operationsMax = 100_000_000;
const durationSecondsMax = 86_400;
const rateMax = 1_000_000;
const concurrencyMax = 4_096;
const filesMax = 1_000_000;

/** @throws QuorumError `invalid_argument` */
export function workloadRequest(body: unknown): WorkloadRequest {
  const fields = new Fields(body, fieldNames);
  const mode = fields.oneOf("mode", workloadModes);
  if (mode === undefined) throw invalidArgument(`mode must be one of ${workloadModes.join(", ")}`);
  const ratePerSecond = fields.number("ratePerSecond");
  if (ratePerSecond !== undefined && !(ratePerSecond > 0 && ratePerSecond <= rateMax)) {
    throw invalidArgument(`ratePerSecond must be above 0 and at most ${rateMax}`);
  }
  const size = fields.text("size");
  // The generator parses the size; here we only make sure that it cannot be taken for a flag.
  if (size !== undefined && !/^[\w.]{1,40}$/.test(size))
    throw invalidArgument("the file size must be a size like 1KiB or a range like 4KiB..64KiB");
  const bucket = fields.text("bucket");
  if (bucket !== undefined && isInternalBucket(checkBucketName(bucket)))
    throw invalidArgument("a workload cannot run in an internal bucket");
  const given = withoutUndefined({
    operations: fields.whole("operations", operationsMax),
    durationSeconds: fields.whole("durationSeconds", durationSecondsMax),
    ratePerSecond,
    concurrency: fields.whole("concurrency", concurrencyMax),
    files: fields.whole("files", filesMax),
    size,
    distribution: fields.oneOf("distribution", distributions),
    bucket,
    verify: fields.flag("verify"),
  });
  return { mode, ...given };
}

/** The generator's command line. */
export function workloadArguments(request: WorkloadRequest, endpoints: readonly string[]): readonly string[] {
  const flags: readonly (readonly [string, string | number | undefined])[] = [
    ["mode", request.mode],
    ["ops", request.operations],
    ["duration", request.durationSeconds === undefined ? undefined : `${request.durationSeconds}s`],
    ["rate", request.ratePerSecond],
    ["concurrency", request.concurrency],
    ["files", request.files],
    ["size", request.size],
    ["distribution", request.distribution],
    ["bucket", request.bucket],
  ];
  return [
    ...flags.flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, String(value)])),
    ...(request.verify === true ? ["--verify"] : []),
    ...endpoints.flatMap((endpoint) => ["--endpoint", endpoint]),
    "--output",
    "json",
    "--progress",
    "json",
  ];
}
