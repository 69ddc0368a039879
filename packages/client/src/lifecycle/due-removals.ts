/** Finds what is due for removal under a bucket's lifecycle rules. Only the rules' prefixes are listed. */
import {
  type Expiry,
  fileOfPrefix,
  type LifecyclePolicy,
  type LifecycleRule,
  type ListingGap,
  QuorumError,
  removesAllVersions,
} from "@quorumfs/core";
import type { LifecycleAction } from "../model/lifecycle.js";
import type { VersionInfo } from "../model/version.js";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";

export interface Removal extends Pick<LifecycleAction, "kind" | "name" | "id" | "size"> {
  readonly rule: LifecycleRule;
  /** The listing shows a lock. This only saves a request, since the DataNodes enforce locks anyway. */
  readonly isLocked?: boolean;
  /** It must wait for the removals that were found before it. */
  readonly comesLast?: boolean;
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
  /**
   * A lost version only makes the older ones look younger and fewer, so none is removed early. The DataNodes refuse to
   * purge a current version whose successor may be lost.
   */
  readonly onGap: (gap: ListingGap) => void;
}

/** How often the removal of an older version is tried while its file keeps getting new ones. */
const attemptsMax = 3;
/** On a single machine, the pass shares its thread with all requests, and those wait for each page. */
const pageSize = 250;
/** The page size when one file is listed again. Small, since the listing also returns files whose paths start alike. */
const recheckPageSize = 100;

export async function* dueRemovals(scan: Scan): AsyncGenerator<Removal> {
  const { rules } = scan.policy();
  const { versioning } = await scan.fs.buckets.info(scan.bucket, scan.call);
  const fileRules = rules.filter((rule) => rule.expireDays ?? rule.expireAtMs);
  const versionRules = rules.filter(
    (rule) => rule.expireMarkers || rule.expireOlderDays || rule.keepOlder || rule.expireDeletedDays,
  );
  if (versioning) for (const prefix of prefixesOf([...fileRules, ...versionRules])) yield* dueVersions(scan, prefix);
  else for (const prefix of prefixesOf(fileRules)) yield* dueFiles(scan, prefix);
  for (const prefix of prefixesOf(rules.filter((rule) => rule.abortUploadsDays))) yield* dueUploads(scan, prefix);
}

/** Leaves out prefixes that another one covers. */
function prefixesOf(rules: readonly LifecycleRule[]): readonly string[] {
  const all = [...new Set(rules.map(({ prefix = "" }) => fileOfPrefix(prefix) ?? prefix))].sort();
  return all.filter((prefix) => !all.some((other) => other !== prefix && prefix.startsWith(other)));
}

function dueRule({ nowMs, onExamined }: Scan, expiry: Expiry | undefined): LifecycleRule | undefined {
  onExamined();
  return expiry && expiry.atMs <= nowMs ? expiry.rule : undefined;
}

async function* dueFiles(scan: Scan, prefix: string): AsyncGenerator<Removal> {
  const { fs, bucket, call, policy, onGap } = scan;
  for await (const file of fs.list(bucket, { ...call, prefix, pageSize, onGap })) {
    // Without a delimiter, every entry is a file. Stop if all rules have been withdrawn during the pass.
    if (file.kind !== "file" || policy().rules.length === 0) return;
    const { name, size, version: ifVersion } = file;
    const rule = dueRule(scan, policy().current(file, file.modifiedAt.getTime()));
    if (rule) yield { kind: "file", name, size, rule, remove: () => fs.delete(name, { ...call, ifVersion }) };
  }
}

/** The versions of one file that the listing has returned so far. */
interface FileHistory {
  readonly current: VersionInfo;
  /** The removal of the current version, if it is due. */
  readonly expiry?: Removal | undefined;
  /** The entry listed last. Its creation time is when the next entry stopped being current. */
  last: VersionInfo;
  /** The number of older versions, not counting delete markers. */
  older: number;
  /** Whether one of the older versions is locked. */
  hasLock?: boolean;
  /** A new listing of the file that is under way. The removals of one batch share it. */
  recheck?: Promise<Recheck> | undefined;
}

/** What a new listing of one file shows. */
interface Recheck {
  readonly current: VersionInfo | undefined;
  /** The `sequence` of each older version that is due. */
  readonly due: ReadonlySet<number>;
}

async function* dueVersions(scan: Scan, prefix: string): AsyncGenerator<Removal> {
  const { fs, bucket, call, policy, nowMs, onGap } = scan;
  let fileHistory: FileHistory | undefined;
  const currentRemovalOf = (history?: FileHistory) => (history ? currentRemovals(scan, history) : []);
  for await (const version of fs.versions(bucket, { ...call, prefix, pageSize, onGap })) {
    if (version.kind !== "version" || policy().rules.length === 0) return;
    const { name, size, versionId: id } = version;
    if (version.isLatest) {
      yield* currentRemovalOf(fileHistory);
      fileHistory = { current: version, expiry: dueCurrent(scan, version), last: version, older: 0 };
    } else if (fileHistory?.current.name === name) {
      const history = fileHistory;
      const rule = dueRule(scan, addOlder(scan, history, version));
      const isLocked = hasLock(version, nowMs);
      history.hasLock ||= isLocked;
      const needsRecheck = rule !== undefined && (rule.tags !== undefined || removesAllVersions(rule));
      const remove = () => purgeOlder(scan, history, { version, needsRecheck });
      if (rule) yield { kind: "version", name, id, size, rule, isLocked, remove };
    }
  }
  yield* currentRemovalOf(fileHistory);
}

function hasLock({ lock }: VersionInfo, nowMs: number): boolean {
  return lock?.legalHold === true || (lock?.retention?.until.getTime() ?? 0) > nowMs;
}

/** What is due for the current version, once all versions of its file have been listed. */
function currentRemovals(scan: Scan, history: FileHistory): readonly Removal[] {
  const { current, expiry, last } = history;
  // Removing a delete marker that still has versions behind it would bring the file back. It has none if it is both
  // the last entry listed and the current version (`isLatest`).
  const ordinary = expiry && (expiry.kind === "file" || last.isLatest) ? [expiry] : [];
  const rule = allVersionsDue(scan, current)?.rule;
  const isLocked = history.hasLock === true || hasLock(current, scan.nowMs);
  if (!rule || (isLocked && ordinary.length > 0)) return ordinary;
  const { name, size, versionId: id, isDeleteMarker } = current;
  const remove = () => purgeLast(scan, current);
  return [{ kind: isDeleteMarker ? "marker" : "file", name, id, size, rule, isLocked, comesLast: true, remove }];
}

function allVersionsDue({ policy, nowMs }: Scan, current: VersionInfo): Expiry | undefined {
  const expiry = policy().allVersions(current, current.modifiedAt.getTime());
  return expiry && expiry.atMs <= nowMs ? expiry : undefined;
}

/** Purges a current version only if no other is left, which would take its place. */
async function purgeLast(scan: Scan, listed: VersionInfo): Promise<unknown> {
  const { fs, bucket, call } = scan;
  const left: VersionInfo[] = [];
  for await (const version of fs.versions(bucket, { ...call, prefix: listed.path, pageSize: 2 })) {
    if (version.kind !== "version" || version.path !== listed.path || left.push(version) === 2) break;
  }
  const [current, older] = left;
  if (current?.sequence === listed.sequence && !older && allVersionsDue(scan, current))
    return purge(scan, current, current);
  throw new QuorumError({ code: "precondition_failed", message: `${listed.name} has changed, or has other versions` });
}

/** Adds the next listed version to its file's history, and returns its expiry. */
function addOlder(scan: Scan, history: FileHistory, version: VersionInfo): Expiry | undefined {
  // Versions are listed newest first, so the older versions counted so far are all newer than this one.
  const expiry = scan.policy().older(version, { sinceMs: history.last.modifiedAt.getTime(), newer: history.older });
  history.last = version;
  if (!version.isDeleteMarker) history.older += 1;
  // While a lock keeps the file, it keeps its history too.
  return (hasLock(history.current, scan.nowMs) ? undefined : allVersionsDue(scan, history.current)) ?? expiry;
}

function dueCurrent(scan: Scan, current: VersionInfo): Removal | undefined {
  const { fs, call, policy } = scan;
  const { name, size, versionId: id, version: ifVersion } = current;
  const rule = dueRule(scan, policy().current(current, current.modifiedAt.getTime(), { keepsVersions: true }));
  if (!rule) return undefined;
  return current.isDeleteMarker
    ? { kind: "marker", name, id, size, rule, remove: () => purge(scan, current, current) }
    : { kind: "file", name, size, rule, remove: () => fs.delete(name, { ...call, ifVersion }) };
}

/**
 * Purges an older version, on condition that the current one is unchanged: otherwise this version may have become
 * current meanwhile. If the condition fails, a new listing decides whether the version is still due, since a file that
 * is written constantly must lose its old versions too. The condition does not cover the tags of an older version, the
 * lock of the current one, or which delete marker is current, so a purge that depends on those starts with a new listing.
 */
async function purgeOlder(
  scan: Scan,
  history: FileHistory,
  { version, needsRecheck }: { readonly version: VersionInfo; readonly needsRecheck: boolean },
): Promise<unknown> {
  for (let attempt = 1; ; attempt += 1) {
    const current = needsRecheck || attempt > 1 ? await confirmDue(scan, history, version) : history.current;
    try {
      return await purge(scan, version, current);
    } catch (thrown) {
      if (QuorumError.from(thrown).code !== "precondition_failed" || attempt === attemptsMax) throw thrown;
    }
  }
}

/** @returns the file's current version @throws QuorumError `precondition_failed` if `version` is no longer due */
async function confirmDue(scan: Scan, history: FileHistory, version: VersionInfo): Promise<VersionInfo> {
  history.recheck ??= recheck(scan, history.last).finally(() => (history.recheck = undefined));
  const { current, due } = await history.recheck;
  if (current && due.has(version.sequence)) return current;
  const message = `version ${version.versionId} of ${version.name} is no longer due`;
  throw new QuorumError({ code: "precondition_failed", message });
}

/** Lists one file's versions again, from the current one down to `oldest`. */
async function recheck(scan: Scan, oldest: VersionInfo): Promise<Recheck> {
  const { fs, bucket, call, nowMs } = scan;
  let history: FileHistory | undefined;
  const due = new Set<number>();
  for await (const version of fs.versions(bucket, { ...call, prefix: oldest.path, pageSize: recheckPageSize })) {
    if (version.kind !== "version" || version.path !== oldest.path) break;
    if (version.isLatest) history = { current: version, last: version, older: 0 };
    else if (history && (addOlder(scan, history, version)?.atMs ?? Infinity) <= nowMs) due.add(version.sequence);
    if (version.sequence <= oldest.sequence) break;
  }
  return { current: history?.current, due };
}

/** Passes `sequence` as the id. They are equal except for the id `null`, which may pass to a newer version. */
function purge({ fs, call }: Scan, { name, sequence }: VersionInfo, current: VersionInfo): Promise<unknown> {
  const condition = current.isDeleteMarker ? { ifAbsent: true } : { ifVersion: current.version };
  return fs.delete(name, { ...call, versionId: String(sequence), ...condition });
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
