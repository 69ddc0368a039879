/**
 * Decides which of a file's saved versions to write, and judges what the file will lack. A history is written again,
 * oldest version first. A file that has other versions in the cluster gets at most the current one, since older ones
 * cannot be inserted.
 *
 * `history/` cannot line these versions up. It goes by times and ids, and a restored version may get new ones.
 */
import { type CopyPart, countText, hasEnvelope, numberOfVersionId } from "@quorumfs/core";
import type { Entry } from "./format.js";
import { type Failure, leaveOut, type Restoration } from "./restoration.js";
import { lockOf } from "./restore-locks.js";
import type { OriginOf, Origins } from "./restore-origins.js";
import type { Target } from "./restore-settings.js";
import type { FileWrites } from "./restore-writes.js";
import { countSkipped } from "./run.js";
import { hasSameId, type Histories, isSame, type PresentVersion } from "./same-version.js";
import { type ContentKey, keyRefusal } from "./sealed-content.js";

export interface ExaminedFile extends Histories {
  readonly path: string;
  /** The cluster has lost its record. That may be newer than the backup, and only a write without a condition replaces it. */
  readonly isLost: boolean;
  /** The entries that are in the result already. */
  readonly counted: ReadonlySet<Entry>;
}

interface PlannerOptions {
  readonly target: Target;
  readonly origins: Origins;
  readonly key: ContentKey | undefined;
}

export class HistoryPlanner {
  readonly #restoration: Restoration;
  readonly #options: PlannerOptions;
  readonly #isVersioned: boolean;
  /** Set if the bucket takes only encrypted content: why this client cannot encrypt. */
  readonly #encryptionObstacle: string | undefined;
  readonly #lostInBucket = new Set<CopyPart>();

  constructor(restoration: Restoration, options: PlannerOptions) {
    this.#restoration = restoration;
    this.#options = options;
    this.#isVersioned = options.target.versioning === "enabled";
    this.#encryptionObstacle = restoration.cluster.buckets.encryptionOf(restoration.bucket)?.obstacle;
  }

  /** Counts all versions that are not to be written. @returns undefined if there is nothing to write */
  plan(file: ExaminedFile): FileWrites | undefined {
    const writes = this.#plan(file);
    const written = new Set(writes?.entries);
    for (const entry of file.saved) if (!written.has(entry)) countSkipped(this.#restoration.run, entry.size);
    return written.size > 0 ? writes : undefined;
  }

  #plan(file: ExaminedFile): FileWrites | undefined {
    const { options, result, isNewerThanSnapshot } = this.#restoration;
    const { existing, isLost } = file;
    const failed = new Set<Entry>();
    const fail = (entry: Entry, failure: Failure | undefined): boolean => {
      const isLeftOut = failure !== undefined && leaveOut(this.#restoration, entry, failure);
      if (isLeftOut) failed.add(entry);
      return isLeftOut;
    };
    // An earlier run has left the refused versions out, so they must not take part in the comparison.
    const saved = file.saved.filter((entry) => {
      const isOlder = this.#isVersioned && entry !== file.saved.at(-1);
      const refusal = isOlder ? this.#plaintextRefusal(entry) : undefined;
      return !refusal || isPresent(entry, existing) || !fail(entry, refusal);
    });
    const current = existing.at(-1)?.isDeleteMarker ? undefined : existing.at(-1);
    // Without the current version, an older one would pass for it.
    const lacksCurrent =
      existing.length < saved.length && saved.slice(-1).some((entry) => this.#plaintextRefusal(entry));
    const canContinue = this.#isVersioned && !isLost && !lacksCurrent && isPartlyRestored({ saved, existing });
    // A file that a user has uploaded again can look partly restored. A bucket that a restore has created is newer.
    const isHistory = canContinue && (!current || options.overwrite || isNewerThanSnapshot);
    const wanted = isHistory ? saved : saved.slice(-1).filter(({ deleteMarker }) => !deleteMarker);
    const entries = wanted.filter((entry, index) => {
      const present = isHistory ? existing[index] : current;
      if (!present || !isSame(entry, present)) return !fail(entry, this.#obstacleTo(entry, { present, isLost }));
      if (!file.counted.has(entry)) result.unchanged += 1;
      return false;
    });
    // The whole history waits, since a version that is left out could not be inserted later.
    if (entries.some((entry) => this.#refusalsOf(entry, file).some((refusal) => fail(entry, refusal))))
      return undefined;

    const origins = { saved: isHistory ? saved : entries, existing, isHistory, allSaved: file.saved };
    const originOf = entries.length > 0 && !isLost ? this.#options.origins.of(origins) : undefined;
    const writes = { entries, version: isLost ? ("lost" as const) : current?.version, originOf, isHistory };
    const unlisted = file.saved.filter((entry) => !failed.has(entry));
    this.#judgeVersions({ ...file, saved: unlisted }, { ...writes, mayBePartlyRestored: canContinue && !isHistory });
    return writes;
  }

  /** Why this version cannot be written. */
  #obstacleTo(entry: Entry, { present, isLost }: { present: PresentVersion | undefined; isLost: boolean }) {
    if (entry.error !== undefined)
      return { count: "damaged", message: `it was unreadable during the backup: ${entry.error}` } as const;
    if (this.#restoration.options.overwrite || !(present || isLost)) return this.#plaintextRefusal(entry);
    const inCluster =
      present?.readError === undefined ? "has another version" : `cannot deliver it (${present.readError})`;
    const message = `the cluster ${isLost ? "has lost its record" : inCluster}; --overwrite replaces it`;
    return { count: "conflicts", message } as const;
  }

  #plaintextRefusal(entry: Entry): Failure | undefined {
    if (this.#encryptionObstacle === undefined || entry.size === 0 || hasEnvelope(entry)) return undefined;
    const message = `it is not encrypted, and ${this.#restoration.bucket} takes only encrypted content, but ${this.#encryptionObstacle}`;
    return { count: "refused", message };
  }

  /** Why this version cannot come back as safe as it was. */
  #refusalsOf(entry: Entry, { saved }: Histories): Failure[] {
    const { run, cluster, options, bucket, isOriginal } = this.#restoration;
    const { target, origins, key } = this.#options;
    const refusals: Failure[] = [];
    const refuse = (part: CopyPart, message: string) => refusals.push({ count: "refused", part, message });
    const wrongKey = keyRefusal(entry, key);
    if (wrongKey) refuse("content", wrongKey.message);
    if (lockOf(entry, run) && !target.objectLock)
      refuse(
        "locks",
        `it has a lock, and the bucket has no Object Lock; run \`quorumfs bucket set ${bucket} --lock on\``,
      );
    // Only the original bucket goes on counting above the saved ids.
    const mayReuseIds = this.#isVersioned && !isOriginal && origins.obstacle !== undefined && saved.some(hasNumberAsId);
    if (mayReuseIds && options.judgement.verdictOn("version-ids") !== "allowed") {
      const message = `its saved version ids could return other content, because ${origins.obstacle}; --allow-loss version-ids accepts that`;
      refuse("content", message);
    }
    if (entry.lacksAttributes) refuse("denials", "the backup lacks its tags or its ACL, on which a Deny may depend");
    if (entry.sealed && !cluster.buckets.areEncrypted() && !cluster.buckets.encryptionOf(bucket)) {
      const advice = "start the DataNodes with --encrypt-with, or give the bucket a default encryption";
      refuse("encryption", `it was on encrypted disks, and would be plain text here; ${advice}`);
    }
    return refusals;
  }

  /** Lists the versions and ids that the file lacks once the entries are written. */
  #judgeVersions(
    { path, saved, existing }: ExaminedFile,
    plan: { entries: readonly Entry[]; originOf: OriginOf | undefined; mayBePartlyRestored: boolean },
  ): void {
    const written = new Set(plan.entries);
    const byId = new Map(existing.map((file) => [file.versionId ?? "null", file]));
    const newId = (entry: Entry) => plan.originOf?.(entry).versionId ?? (this.#isVersioned ? undefined : "null");
    let [missingCount, renamedCount] = [0, 0];
    for (const entry of saved) {
      const withItsId = byId.get(entry.versionId ?? "null");
      if (withItsId && isSame(entry, withItsId)) continue;
      const arrives = written.has(entry) || isPresent(entry, existing);
      if (!arrives) missingCount += 1;
      if (entry.versionId === undefined || (written.has(entry) && newId(entry) === entry.versionId)) continue;
      // The id of a missing version is a loss of its own if it returns other content.
      if (arrives || (withItsId && withItsId.readError === undefined)) renamedCount += 1;
    }
    const { obstacle } = this.#options.origins;
    const unversioned = this.#isVersioned ? undefined : "its versioning is not on";
    if (missingCount > 0) {
      const advice = plan.mayBePartlyRestored
        ? "it may be partly restored, and --overwrite adds them"
        : "none can be inserted among those in the cluster, so restore --to a new bucket";
      const inBucket = unversioned && `it gets only current versions, because ${unversioned}`;
      this.#lose("versions", {
        path,
        inBucket,
        inFile: `it lacks ${countText(missingCount, "saved version")}; ${advice}`,
      });
    }
    if (renamedCount > 0) {
      const reason = unversioned ?? obstacle;
      const inBucket = reason && `its files do not keep their version ids, because ${reason}`;
      const inFile = `${countText(renamedCount, "saved version id")} cannot be kept, as beside other versions or after a recovery`;
      this.#lose("version-ids", { path, inBucket, inFile });
    }
  }

  /** What concerns the whole bucket is listed once. */
  #lose(part: CopyPart, { path, inBucket, inFile }: { path: string; inBucket: string | undefined; inFile: string }) {
    const { options, bucket } = this.#restoration;
    if (inBucket === undefined) options.judgement.lose({ part, subject: `${bucket}/${path}`, message: inFile });
    else if (!this.#lostInBucket.has(part)) {
      this.#lostInBucket.add(part);
      options.judgement.lose({ part, subject: `bucket ${bucket}`, message: inBucket });
    }
  }
}

function isPresent(entry: Entry, existing: readonly PresentVersion[]): boolean {
  return existing.some((file) => isSame(entry, file));
}

function hasNumberAsId({ versionId = "" }: Entry): boolean {
  return numberOfVersionId(versionId) !== undefined;
}

/**
 * Whether the file's saved history can be written, or continued: the cluster has no versions of the file, or only those
 * that an earlier restore may have written, starting with the oldest. If one of them is the original, the
 * result is false. A copy has a new time, or a new id, or a sequence number above that of its original.
 */
function isPartlyRestored({ saved, existing }: Histories): boolean {
  return existing.every((version, index) => {
    const entry = saved[index];
    if (entry === undefined || !isSame(entry, version)) return false;
    const hasSameName = entry.modifiedAt === version.modifiedAt.toISOString() && hasSameId(entry, version);
    return !hasSameName || (version.sequence ?? 0) > entry.version;
  });
}
