/** A dry run checks names and conditions, but not the key's rights, and prints what the command would do. */
import { conditionFailed, ignore } from "@quorumfs/core";
import type { FileInfo, PutOptions } from "@quorumfs/client";
import type { Settings } from "@quorumfs/service/settings";
import { type Context, readOptions } from "../context.js";

export const dryRunOption = {
  "dry-run": {
    alias: "n",
    type: "boolean",
    default: false,
    describe: "Show what would be done, without changing anything",
  },
} satisfies Settings;

/**
 * Checks a write's conditions.
 *
 * @returns the current file, or undefined if there is none
 * @throws QuorumError if a condition is not met
 */
export async function checkTarget(
  context: Context,
  name: string,
  { ifAbsent, ifVersion, ifMatch }: Pick<PutOptions, "ifAbsent" | "ifVersion" | "ifMatch">,
): Promise<FileInfo | undefined> {
  const file = await find(context, name);
  const failureDetails = { file: name, currentVersion: file?.version ?? 0 };
  if (ifAbsent && file) throw conditionFailed({ ...failureDetails, condition: { kind: "absent" } });
  if (ifVersion !== undefined && file?.version !== ifVersion) {
    throw conditionFailed({ ...failureDetails, condition: { kind: "version", counter: ifVersion } });
  }
  if (ifMatch !== undefined && file?.etag !== ifMatch.toLowerCase()) {
    throw conditionFailed({ ...failureDetails, condition: { kind: "etag", etag: Buffer.from(ifMatch, "hex") } });
  }
  return file;
}

async function find(context: Context, name: string): Promise<FileInfo | undefined> {
  const cluster = await context.cluster();
  return (await cluster.stat(name, readOptions(context)).catch(ignore("not_found")))?.file;
}

/** A write to a bucket that does not exist would fail. @throws QuorumError `not_found` */
export async function requireBucket(context: Context, bucket: string): Promise<void> {
  for await (const _ of (await context.cluster()).list(bucket, { ...readOptions(context), pageSize: 1 })) return;
}
