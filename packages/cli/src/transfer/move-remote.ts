/** What `mv` does beyond a copy: it gives the copy the lock of its source, and deletes the source. */
import type { FileInfo, PutResult } from "@quorumfs/client";
import { missingLock, type MoveBudget, parseFileName, QuorumError } from "@quorumfs/core";
import { type Context, operationOptions } from "../context.js";
import { copyRemote, type RemoteCopy } from "./copy-remote.js";
import { notWhole } from "./judgement.js";

/** Deletes the source once the copy is whole and durable, and only if nobody has written to it since before the copy began. */
export async function moveRemote(context: Context, copy: RemoteCopy, budget: MoveBudget): Promise<PutResult> {
  const { file } = await (await context.cluster()).stat(copy.from, operationOptions(context));
  await requireObjectLock(context, file, copy);
  return budget.run(file.size, () => copyAndDelete(context, file, copy));
}

async function copyAndDelete(context: Context, file: FileInfo, copy: RemoteCopy): Promise<PutResult> {
  const { from, to } = copy;
  const cluster = await context.cluster();
  const result = await copyRemote(context, copy);
  await carryLock(context, { original: file, copy: result.file }, copy);
  try {
    await cluster.delete(from, { ...operationOptions(context), ifVersion: file.version });
  } catch (cause) {
    const { code, message, details } = QuorumError.from(cause);
    // The source is already gone (version 0 means no file), so the move is complete.
    if (code === "not_found" || details.currentVersion === 0) return result;
    const outcome = code === "unknown_outcome" ? "may not have been deleted" : "was not deleted";
    throw new QuorumError({ code, message: `${from} was copied to ${to}, but ${outcome}: ${message}`, details, cause });
  }
  return result;
}

/** Leaves a locked file where it is if the target's bucket can have no locks. */
export async function requireObjectLock(
  context: Context,
  { name, lock }: FileInfo,
  { to, judgement }: Pick<RemoteCopy, "to" | "judgement">,
): Promise<void> {
  if (!missingLock({ original: lock, copy: undefined }, context.clock.wallMs())) return;
  const { bucket } = parseFileName(to);
  if ((await (await context.cluster()).buckets.info(bucket, operationOptions(context))).objectLock) return;
  const message = `it has a lock, and ${bucket} has no Object Lock; run \`quorumfs bucket set ${bucket} --lock on\``;
  if (judgement.lose({ part: "copy-locks", subject: name, message }) !== "allowed") throw notWhole();
}

/** The lock follows the copy, so that it cannot replace a longer default retention of the target's bucket. */
async function carryLock(
  context: Context,
  { original, copy }: Readonly<Record<"original" | "copy", FileInfo>>,
  { judgement }: RemoteCopy,
): Promise<void> {
  const lock = missingLock({ original: original.lock, copy: copy.lock }, context.clock.wallMs());
  if (!lock || judgement.verdictOn("copy-locks") === "allowed") return;
  const cluster = await context.cluster();
  try {
    await cluster.lock(copy.name, { ...operationOptions(context), ...lock, versionId: copy.versionId });
  } catch (thrown) {
    const message = `it stays, because its copy ${copy.name} lacks the lock: ${QuorumError.from(thrown).message}`;
    judgement.lose({ part: "copy-locks", subject: original.name, message });
    throw notWhole();
  }
}
