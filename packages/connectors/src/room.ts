/** Tells a dry run whether what it would write fits onto the cluster's disks. */
import type { OperationOptions, QuorumFs, StorePlan } from "@quorumfs/client";
import { type CopyLoss, type CopyRemark, formatBytes, QuorumError } from "@quorumfs/core";
import { unlessDenied } from "./unless-missing.js";

export interface PlannedBytes {
  readonly bucket: string;
  readonly bytes: number;
  /** The scheme that the bucket would get, if the cluster is large enough for it. Default: the one that it has. */
  readonly scheme?: string | undefined;
}

/** @returns a loss of content if it does not fit, and otherwise a remark; undefined if nothing would be written */
export async function judgeRoom(
  cluster: Pick<QuorumFs, "buckets">,
  planned: readonly PlannedBytes[],
  call: OperationOptions,
): Promise<(CopyRemark & Partial<CopyLoss>) | undefined> {
  const bytes = sumOf(planned);
  if (bytes === 0) return undefined;
  const subject = "the cluster's disks";
  const schemes = new Map(
    (await cluster.buckets.list(call)).map(({ name, store }) => [name, store?.scheme ?? "copies"]),
  );
  // The parts of the room that it takes, once it has its schemes, and before that.
  let [stored, asCopies] = [0, 0];
  for (const group of Map.groupBy(planned, ({ bucket, scheme }) => `${scheme} ${schemes.get(bucket)}`).values()) {
    const plan = group[0] && (await unlessDenied(planFor(cluster, group[0], call)));
    if (plan?.after.roomBytes === undefined || plan.copiesRoomBytes === undefined)
      return {
        subject,
        message: `cannot tell whether ${formatBytes(bytes)} fit, since this key sees no free space for them`,
      };
    stored += sumOf(group) / Math.max(1, plan.after.roomBytes);
    asCopies += sumOf(group) / Math.max(1, plan.copiesRoomBytes);
  }
  const room = `there is room for about ${formatBytes(Math.floor(bytes / stored))}`;
  if (stored > 1)
    return { part: "content", subject, message: `${formatBytes(bytes)} do not fit: ${room}; add disks, or copy less` };
  const condition = asCopies > 1 ? ", but not as the copies that small and new files are" : "";
  return { subject, message: `${formatBytes(bytes)} fit${condition}: ${room}` };
}

function sumOf(planned: readonly PlannedBytes[]): number {
  return planned.reduce((sum, { bytes }) => sum + bytes, 0);
}

async function planFor(
  { buckets }: Pick<QuorumFs, "buckets">,
  { bucket, scheme }: PlannedBytes,
  call: OperationOptions,
): Promise<StorePlan> {
  try {
    return await buckets.planStore(bucket, scheme === undefined ? {} : { scheme }, call);
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "precondition_failed") throw thrown;
    return await buckets.planStore(bucket, {}, call);
  }
}
