/** Finds what a bucket's lifecycle rules remove. Only the prefixes that rules name are listed. */
import type { Expiry, LifecyclePolicy, LifecycleRule } from "@quorumfs/core";
import type { LifecycleAction } from "../model/lifecycle.js";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";

export interface Removal extends Pick<LifecycleAction, "kind" | "name" | "id" | "size"> {
  readonly rule: LifecycleRule;
  /** Fails with `precondition_failed` or `not_found` if the file has changed since it was listed. */
  readonly remove: () => Promise<unknown>;
}

interface Scan {
  readonly fs: QuorumFs;
  readonly bucket: string;
  readonly call: OperationOptions;
  /** The rules that still apply. */
  readonly policy: () => LifecyclePolicy;
  readonly nowMs: number;
  readonly onExamined: () => void;
}

export async function* dueRemovals(scan: Scan): AsyncGenerator<Removal> {
  const { rules } = scan.policy();
  for (const prefix of prefixesOf(rules.filter((rule) => rule.expireDays ?? rule.expireAtMs))) {
    yield* dueFiles(scan, prefix);
  }
  for (const prefix of prefixesOf(rules.filter((rule) => rule.abortUploadsDays))) yield* dueUploads(scan, prefix);
}

/** Leaves out prefixes that another one covers. */
function prefixesOf(rules: readonly LifecycleRule[]): readonly string[] {
  const all = [...new Set(rules.map(({ prefix = "" }) => prefix))].sort();
  return all.filter((prefix) => !all.some((other) => other !== prefix && prefix.startsWith(other)));
}

function dueRule({ nowMs, onExamined }: Scan, expiry: Expiry | undefined): LifecycleRule | undefined {
  onExamined();
  return expiry && expiry.atMs <= nowMs ? expiry.rule : undefined;
}

async function* dueFiles(scan: Scan, prefix: string): AsyncGenerator<Removal> {
  const { fs, bucket, call, policy } = scan;
  for await (const file of fs.list(bucket, { ...call, prefix })) {
    if (file.kind !== "file" || policy().rules.length === 0) return;
    const { name, size, version: ifVersion } = file;
    const rule = dueRule(scan, policy().current(file, file.modifiedAt.getTime()));
    if (rule) yield { kind: "file", name, size, rule, remove: () => fs.delete(name, { ...call, ifVersion }) };
  }
}

async function* dueUploads(scan: Scan, prefix: string): AsyncGenerator<Removal> {
  const { fs, bucket, call, policy } = scan;
  const { uploads } = await fs.uploads.list(bucket, { ...call, prefix });
  for (const { name, uploadId, storedBytes: size, activeAt, startedAt = activeAt } of uploads) {
    const rule = dueRule(scan, policy().upload(name.slice(bucket.length + 1), startedAt.getTime()));
    const remove = () => fs.uploads.abort(name, { ...call, uploadId });
    if (rule) yield { kind: "upload", name, id: uploadId, size, rule, remove };
  }
}
