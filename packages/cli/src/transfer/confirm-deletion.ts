/** Asks on a terminal before a lot is deleted. Where nobody can be asked it goes on, unless it may be a mistake. */
import { invalidArgument, QuorumError } from "@quorumfs/core";
import type { Context } from "../context.js";
import { mayLackPath, type RemoteFile } from "./remote-files.js";

/** More than anybody looks through in the output. */
export const manyFiles = 100;

/** @param buckets as they were given: `files` or `files/` @throws QuorumError unless all of them are to be emptied */
export async function confirmBuckets(
  context: Context,
  buckets: readonly string[],
  { isFiltered }: { isFiltered: boolean },
): Promise<void> {
  if (buckets.length === 0) return;
  const names = buckets.map((bucket) => bucket.replace("/", "")).join(", ");
  const isAgreed = await agree(context, `Delete all ${isFiltered ? "matching " : ""}files in ${names}?`);
  const doubtful = buckets.find((bucket) => mayLackPath(bucket));
  if (isAgreed || doubtful === undefined) return;
  throw invalidArgument(
    `${doubtful} has no path; to delete the whole bucket, write ${doubtful.slice(0, -1)} or add --yes`,
  );
}

/** Hands on what is to be deleted; if that is a lot, nothing before somebody has agreed. */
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
    // A file that was named, not found, has no size yet.
    if (!(item instanceof QuorumError) && item.size !== undefined) listed += 1;
    if (listed < manyFiles) continue;
    await agree(context, `Delete ${manyFiles} files or more?`);
    yield* waiting;
    waiting = undefined;
  }
  if (waiting) yield* waiting;
}

/** @returns false if nobody is there to be asked @throws QuorumError `cancelled` */
async function agree({ terminal }: Context, question: string): Promise<boolean> {
  const answer = await terminal.confirm(question);
  if (answer === false) throw new QuorumError({ code: "cancelled", message: "nothing was deleted" });
  return answer === true;
}
