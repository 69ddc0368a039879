import type { FileInfo } from "@quorumfs/client";
import {
  type ByteSource,
  type Clock,
  type CopyJudgement,
  corrupt,
  ignore,
  isContentHash,
  type ListingGaps,
  missingLock,
  QuorumError,
  s3TagsAttribute,
  sideBySide,
} from "@quorumfs/core";
import { digestOf, downloading } from "@quorumfs/platform";
import { hiddenAttributesAdvice } from "../hidden-attributes.js";
import { unlessMissing } from "../unless-missing.js";
import type { ClusterBucket } from "./cluster-bucket.js";
import type { Downtimes } from "./downtimes.js";
import { type FileLoss, FileLosses } from "./losses.js";
import type { SourceHistory } from "./source-history.js";
import { hasFiles, type Target, type TargetFile, type Task } from "./target.js";

export interface Sides {
  readonly source: ClusterBucket;
  readonly target: Target;
  /** Delete files that were deleted in the source. */
  readonly deletes: boolean;
  /** Read each copy back instead of trusting the target's metadata. */
  readonly readsBack: boolean;
  readonly judgement: CopyJudgement;
  readonly clock: Clock;
}

/** What the replicator knows beside a task's proof. */
export interface Evidence {
  readonly history: SourceHistory;
  readonly downtimes: Downtimes;
  readonly wasKept: boolean;
}

type CheckedSides = Sides & Evidence;

interface Pair {
  readonly file: FileInfo;
  readonly copy: TargetFile;
}

/** Finds and mends the differences, for a replicator. */
export interface Copier {
  /** Whether it copies all versions of a path, and can set aside what only the copy has. */
  readonly copiesHistory?: true;
  /** Whether a change of only a lock concerns it. That begins when the source gets Object Lock. */
  copiesLocks?(): boolean;
  /** Adds what the source has lost to `gaps`, and leaves out the copies of that. */
  compare(after: string, gaps: ListingGaps): AsyncIterable<ComparedPath>;
  reconcile(task: Task, evidence: Evidence): Promise<Outcome>;
}

export interface ComparedPath extends Pick<Task, "path" | "proof" | "isListed"> {
  /** True only if the listings alone prove that source and target are equal. */
  readonly isEqual: boolean;
}

export interface Outcome {
  /** `kept`: the copy differs from the source, and nothing proves that it is outdated. */
  readonly action: "copied" | "deleted" | "unchanged" | "kept";
  readonly bytes: number;
}

/** Copies the current version of each file. */
export function fileCopier(sides: Sides): Copier {
  const { source, target, deletes } = sides;
  const copiesLocks = () => source.hasObjectLock && wantsLocks(sides);
  return {
    copiesLocks,
    async *compare(after, gaps) {
      const rows = sideBySide([source.list(after, gaps.add), target.list(after)], (one) => one.path);
      for await (const [path, [file, copy]] of rows) {
        if (!file && gaps.mayHide(source.scope.prefix + path)) continue;
        const isCopy = file && copy && !file.hasHiddenAttributes && target.isCopyOf(copy, file);
        // Listings show no locks.
        const isEqual = Boolean(isCopy) && !copiesLocks() && (await keyProblemOf(sides, path, file)) === undefined;
        if (file ?? deletes) yield { path, isEqual, isListed: Boolean(copy) };
      }
    },
    reconcile: (task, evidence) => reconcile({ ...sides, ...evidence }, task),
  };
}

/**
 * Makes one path in the target match the current source. It looks only at the current state, so repeated and skipped
 * changes do no harm. A copy is replaced or deleted only if the task has a proof, and the source has not gone back.
 */
async function reconcile(sides: CheckedSides, task: Task): Promise<Outcome> {
  const { source, target } = sides;
  const { path } = task;
  // Read the target first, so that what is read from the source is at least as new as the copy.
  const copy = await findCopy(sides, path);
  const file = await source.stat(path);
  if (file) checkHiddenTags(sides, file);
  const mayBeNewer = copy !== undefined && sides.downtimes.cover(copy);
  if (file && (await defectOf(sides, path, { copy, file })) !== undefined) {
    // `readsBack` repairs damage, but a tag that only the copy has may be there to hide it.
    const mayRepair = sides.readsBack && !(copy && hasOwnTags({ copy, file }));
    if (mayBeNewer || (copy && !task.proof && !mayRepair)) return { action: "kept", bytes: 0 };
    return transfer(sides, task, copy);
  }
  if (file && !task.isListed) await requireListed(target, path);
  await abandonUpload(target, task);
  if (file && copy) await requireWhole(sides, path, { copy, file });
  if (file || !copy || !sides.deletes) return { action: "unchanged", bytes: 0 };
  if (mayBeNewer) return { action: "kept", bytes: 0 };
  // A file that was written and is gone has a delete further on in the feed.
  if (task.proof !== "deleted") return { action: task.proof === "written" ? "unchanged" : "kept", bytes: 0 };
  await sides.history.confirm();
  await target.delete(path, copy);
  return { action: "deleted", bytes: 0 };
}

function hasOwnTags({ copy, file }: Pair): boolean {
  const tags = copy.attributes[s3TagsAttribute];
  return tags !== undefined && tags !== file.attributes[s3TagsAttribute];
}

/** Treats a name that the target rejects as having no copy, so that deleting the source file clears the error. */
async function findCopy({ source, target }: Sides, path: string): Promise<TargetFile | undefined> {
  try {
    return await target.stat(path);
  } catch (thrown) {
    // An answer to HEAD has no body, so an expired token looks like a bad name. The listing in `hasFiles` throws only
    // for the token. Any other error is ignored only if neither side has the file.
    if (QuorumError.from(thrown).code === "invalid_argument") await hasFiles(target);
    else if ((await source.stat(path)) || (await target.isListed(path))) throw thrown;
    return undefined;
  }
}

async function transfer(sides: CheckedSides, task: Task, replacing: TargetFile | undefined): Promise<Outcome> {
  const { source, target } = sides;
  const sourceRead = await unlessMissing(source.read(task.path));
  // The source file was deleted a moment ago, which the feed will report.
  if (!sourceRead) return { action: "unchanged", bytes: 0 };
  const { file } = sourceRead;
  const put = async (content: ByteSource): Promise<void> => {
    checkHiddenTags(sides, file);
    // Even a new file waits: after a restore that went unnoticed, an older change could destroy its copy.
    await sides.history.confirm();
    // If this copy turns out wrong, the next attempt may replace it.
    task.proof ??= "written";
    if (task.upload?.version !== file.version) await abandonUpload(target, task);
    const protection = { needsEncryption: source.reliesOnDisks(file), isUnderDeny: source.denies };
    await target.put(task, { file, content, ...protection, losses: lossesOf(sides, file) }, replacing);
  };
  await downloading(sourceRead, put, { checksHash: !target.bucket });
  const copy = await target.stat(task.path);
  if (copy) sides.downtimes.noteOwn(copy);
  const defect = await defectOf(sides, task.path, { copy, file });
  if (!copy || defect !== undefined) throw corrupt(`the target accepted the file, but ${defect}`);
  if (sides.readsBack && !task.isListed) await requireListed(target, task.path);
  await requireWhole(sides, task.path, { copy, file });
  return { action: "copied", bytes: file.size };
}

function lossesOf({ judgement }: Sides, file: FileInfo): FileLosses {
  return new FileLosses(judgement, file.name);
}

function checkHiddenTags(sides: Sides, file: FileInfo): void {
  if (!file.hasHiddenAttributes || s3TagsAttribute in file.attributes) return;
  const message = `the source's key may not read the tags or the ACL; ${hiddenAttributesAdvice}`;
  lossesOf(sides, file).acceptWithoutTags(message);
}

/** For a copy that is there. What it lacks is found again by each attempt, so no later run takes it for whole. */
async function requireWhole(sides: Sides, path: string, pair: Pair): Promise<void> {
  const { target } = sides;
  const { file } = pair;
  const losses = lossesOf(sides, file);
  const found = [...((await target.mend?.(path, file)) ?? []), ...(await mendLock(sides, path, pair))];
  for (const loss of found) losses.accept(loss);
  const keyProblem = await keyProblemOf(sides, path, file);
  if (keyProblem !== undefined) losses.accept({ part: "settings", message: keyProblem });
  // An S3 store gets no ACLs.
  if (target.bucket && file.hasHiddenAttributes && s3TagsAttribute in file.attributes)
    losses.accept({ part: "acl", message: "its copy lacks the ACL; the source's key needs s3:GetObject*Acl" });
}

/** A user may keep encrypted copies in a cluster that is not meant to read them. */
async function keyProblemOf({ target, judgement }: Sides, path: string, file: TargetFile | undefined) {
  return file && judgement.verdictOn("settings") !== "allowed" ? target.keyProblemOf?.(path, file) : undefined;
}

/** A lock cannot always be taken back, so whoever accepts their loss gets none. */
function wantsLocks({ judgement }: Sides): boolean {
  return judgement.verdictOn("copy-locks") !== "allowed";
}

/**
 * The lock follows the write, so that it cannot replace a longer default retention of the target. None is ever lifted.
 *
 * @returns what the copy still lacks
 */
async function mendLock(sides: Sides, path: string, { copy, file }: Pair): Promise<FileLoss[]> {
  const lock = missingLock({ original: file.lock, copy: copy.lock }, sides.clock.wallMs());
  try {
    if (lock && wantsLocks(sides)) await sides.target.addLock(path, copy, lock);
    return [];
  } catch (thrown) {
    const { retryable, message } = QuorumError.from(thrown);
    if (retryable) throw thrown;
    return [{ part: "copy-locks", message: `its copy lacks the lock: ${message}` }];
  }
}

/** @returns what is wrong with the copy, or undefined if the copy is good */
async function defectOf(
  sides: Sides,
  path: string,
  { copy, file }: { readonly copy: TargetFile | undefined; readonly file: TargetFile },
): Promise<string | undefined> {
  const { target, readsBack } = sides;
  if (!copy || !target.isCopyOf(copy, file)) return "does not return it as it was sent";
  if (!readsBack) return undefined;
  const alteredNames = await target.alteredAttributes(path, file);
  if (alteredNames.length > 0) return `returns other values for ${alteredNames.join(", ")}`;
  return (await hasSameContent(sides, path, file)) ? undefined : "returns other content";
}

async function hasSameContent({ source, target }: Sides, path: string, file: TargetFile): Promise<boolean> {
  const expected = isContentHash(file.etag) ? file.etag : await downloading(await source.read(path), digestOf);
  return (await target.digest(path, file).catch(ignore("corrupt"))) === expected;
}

async function requireListed(target: Target, path: string): Promise<void> {
  if (await target.isListed(path)) return;
  throw corrupt(
    "the target has the file but does not list it, so a restore would miss it; another name may be hiding it",
  );
}

async function abandonUpload(target: Target, task: Task): Promise<void> {
  if (task.upload) await target.abandon(task.path, task.upload);
  task.upload = undefined;
}
