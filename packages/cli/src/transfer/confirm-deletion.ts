/**
 * Asks for confirmation before a large deletion. Without a terminal it proceeds, unless the command looks like a
 * mistake.
 */
import { invalidArgument, QuorumError } from "@quorumfs/core";
import type { Context } from "../context.js";
import { mayLackPath, type RemoteFile } from "./remote-files.js";
import { remoteGlob } from "./remote-glob.js";

/** Deleting this many files needs confirmation, since nobody would check them all in the output. */
export const manyFiles = 100;

/** For `lifecycle add`. @throws QuorumError if `remote` may lack its path, unless the user confirms it on a terminal */
export async function confirmRulePath(context: Context, remote: string): Promise<void> {
  const bucket = remote.slice(0, -1);
  if (!mayLackPath(remote) || (await confirm(context, `Apply this rule to all files in ${bucket}?`))) return;
  throw invalidArgument(`${remote} has no path; to apply the rule to the whole bucket, write ${bucket} or add --yes`);
}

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

/**
 * A name with `?` or `*` in it looks just like a pattern, so a script has to say which of the two it means.
 *
 * @returns whether there was a pattern to confirm
 * @throws QuorumError if the user declines, or there is no terminal
 */
export async function confirmPatterns(
  context: Context,
  operands: readonly string[],
  { verb, literal }: { readonly verb: "delete" | "move"; readonly literal: boolean },
): Promise<boolean> {
  const patterns = literal ? [] : operands.filter((operand) => remoteGlob(operand));
  if (patterns.length === 0) return false;
  const question = `${verb === "move" ? "Move" : "Delete"} all files that match ${patterns.join(", ")}?`;
  if (await confirm(context, question, verb === "move" ? "moved" : "deleted")) return true;
  throw invalidArgument(
    `${patterns[0]} is a pattern; to ${verb} all files that match it, add --yes; for the file of that name, add --literal`,
  );
}

/** For `sync --delete`. @throws QuorumError if a side may lack its path, unless the user confirms it on a terminal */
export async function confirmSides(context: Context, { from, to }: { from: string; to: string }): Promise<void> {
  // `./$DIR/` leaves two slashes, which mean the same to the system as one.
  const suspicious = [to, from].find((side) => /^[^/]*\/+$/.test(side));
  if (suspicious === undefined || (await confirm(context, `Delete all files in ${to} that are not in ${from}?`)))
    return;
  const whole = suspicious.replace(/\/+$/, "") || "/.";
  throw invalidArgument(`${suspicious} has no path; if --delete is meant for all of it, write ${whole} or add --yes`);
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
async function confirm({ terminal }: Context, question: string, done = "deleted"): Promise<boolean> {
  const answer = await terminal.confirm(question);
  if (answer === false) throw new QuorumError({ code: "cancelled", message: `nothing was ${done}` });
  return answer === true;
}
