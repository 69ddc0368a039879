import type { PutOptions, PutResult } from "@quorumfs/client";
import { type Context, operationOptions } from "../context.js";
import type { FileMeter } from "./transfer-meter.js";

export interface RemoteCopy {
  /** Both `bucket/path`. */
  readonly from: string;
  readonly to: string;
  readonly meter: FileMeter;
  /** Conditions on the target. */
  readonly options: PutOptions;
}

/** Copies one version of a file with its attributes, within a bucket or between buckets. */
export async function copyRemote(context: Context, { from, to, meter, options }: RemoteCopy): Promise<PutResult> {
  const cluster = await context.cluster();
  return cluster.copy(from, to, {
    ...operationOptions(context),
    ...options,
    onProgress: (progress) => meter.progress(progress),
  });
}
