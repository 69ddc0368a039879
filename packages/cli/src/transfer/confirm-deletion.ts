/**
 * Asks for confirmation before a large deletion. Without a terminal it proceeds, unless the command looks like a
 * mistake.
 */
import { invalidArgument, QuorumError } from "@quorumfs/core";
import type { Context } from "../context.js";
import { mayLackPath, type RemoteFile } from "./remote-files.js";

/** Deleting this many files needs confirmation, since nobody would check them all in the output. */
export const manyFiles = 100;

/**
 * @param buckets as typed: `files` or `files/`
 * @throws QuorumError if the user declines, or if there is no terminal and a bucket was typed as `files/`
 */
export async function confirmBuckets(
  context: Context,
  buckets: readonly string[],
  { isFiltered }: { isFiltered: boolean },
): Promise<void> {
  if (buckets.length === 0) return;
  const names = buckets.map((bucket) => bucket.replace("/", "")).join(", ");
  const isConfirmed = await confirm(context, `Delete all ${isFiltered ? "matching " : ""}files in ${names}?`);
  const suspiciousOperand = buckets.find((bucket) => mayLackPath(bucket));
  if (isConfirmed || suspiciousOperand === undefined) return;
  throw invalidArgument(
    `${suspiciousOperand} has no path; to delete the whole bucket, write ${suspiciousOperand.slice(0, -1)} or add --yes`,
  );
}

/** Yields the files to delete. If there are many, it first waits for the user's confirmation. */
export async function* confirmMany(
  context: Context,
  files: AsyncIterable<RemoteFile | QuorumError>,
): AsyncGenerator<RemoteFile | QuorumError> {
  let heldBack: (RemoteFile | QuorumError)[] | undefined = [];
  let listedCount = 0;
  for await (const item of files) {
    if (!heldBack) {
      yield item;
      continue;
    }
    heldBack.push(item);
    // Only listed files count; a file that was named explicitly has no size yet.
    if (!(item instanceof QuorumError) && item.size !== undefined) listedCount += 1;
    if (listedCount < manyFiles) continue;
    await confirm(context, `Delete ${manyFiles} files or more?`);
    yield* heldBack;
    heldBack = undefined;
  }
  if (heldBack) yield* heldBack;
}

/** @returns false if there is no terminal @throws QuorumError `cancelled` */
async function confirm({ terminal }: Context, question: string): Promise<boolean> {
  const answer = await terminal.confirm(question);
  if (answer === false) throw new QuorumError({ code: "cancelled", message: "nothing was deleted" });
  return answer === true;
}
