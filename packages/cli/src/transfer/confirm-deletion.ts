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
 * @throws QuorumError unless emptying them is confirmed
 */
export async function confirmBuckets(
  context: Context,
  buckets: readonly string[],
  { isFiltered }: { isFiltered: boolean },
): Promise<void> {
  if (buckets.length === 0) return;
  const names = buckets.map((bucket) => bucket.replace("/", "")).join(", ");
  const isConfirmed = await confirm(context, `Delete all ${isFiltered ? "matching " : ""}files in ${names}?`);
  const doubtful = buckets.find((bucket) => mayLackPath(bucket));
  if (isConfirmed || doubtful === undefined) return;
  throw invalidArgument(
    `${doubtful} has no path; to delete the whole bucket, write ${doubtful.slice(0, -1)} or add --yes`,
  );
}

/** Yields the files to delete. If there are many, it first waits for the user's confirmation. */
export async function* confirmMany(
  context: Context,
  found: AsyncIterable<RemoteFile | QuorumError>,
): AsyncGenerator<RemoteFile | QuorumError> {
  let waiting: (RemoteFile | QuorumError)[] | undefined = [];
  let listed = 0;
  for await (const item of found) {
    if (!waiting) {
      yield item;
      continue;
    }
    waiting.push(item);
    // Only listed files count; a file that was named explicitly has no size yet.
    if (!(item instanceof QuorumError) && item.size !== undefined) listed += 1;
    if (listed < manyFiles) continue;
    await confirm(context, `Delete ${manyFiles} files or more?`);
    yield* waiting;
    waiting = undefined;
  }
  if (waiting) yield* waiting;
}

/** @returns false if there is no terminal @throws QuorumError `cancelled` */
async function confirm({ terminal }: Context, question: string): Promise<boolean> {
  const answer = await terminal.confirm(question);
  if (answer === false) throw new QuorumError({ code: "cancelled", message: "nothing was deleted" });
  return answer === true;
}
