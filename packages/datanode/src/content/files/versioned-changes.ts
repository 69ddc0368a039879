/**
 * Runs the changes to files that keep their past, as versions or in snapshots (PROTOCOL.md, "Versions" and
 * "Snapshots"). Core plans each change, and this file runs its rounds:
 *
 *   read the head ─▶ complete its pending change ─▶ plan ─▶ copy the current version ─▶ vote on the head ─▶ complete
 *        ▲                                                              │                      │
 *        └─────────────────────── the head has changed meanwhile ───────┴──────────────────────┘
 *
 * A head's "pending change" is the removal or amendment of one entry, decided but perhaps not yet carried out.
 */
import {
  backOffMs,
  blockOf,
  type CancelSignal,
  type ChangePlan,
  type ChangeRefusal,
  checkRetentionEnd,
  clearPending,
  type Clock,
  conditionHolds,
  entryRemoval,
  entryWrite,
  expiryTimeMs,
  hasBlock,
  isTwinBucketId,
  KeyedQueue,
  type Log,
  noop,
  pause,
  planChange,
  QuorumError,
  type Random,
  releaseOf,
  shownBy,
  type Update,
  type Value,
  type VersionChange,
  versionIdOf,
  type VersionLock,
  visibleEntry,
  withPreservation,
  withSharing,
  claimOf,
  planGraft,
  type VersionOrigin,
} from "@quorumfs/core";
import type { Snapshot } from "@quorumfs/proto";
import type { TagCheck } from "@quorumfs/security";
import type { BucketView } from "../../cluster/cluster-view.js";
import { type Epochs, missingSnapshotError } from "../../cluster/epochs.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import { nameOf } from "../../store/records/file-name.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import {
  type CancelOperation,
  type Done,
  type FileRequest,
  mayReplaceLost,
  type MutateResult,
  type MutateRequest,
  noRequestId,
  type SettleResult,
  type UpdateResult,
} from "../../vote/coordinator/operations.js";
import { errorOfOutcome, deleteMarkerError, refusedVoteError } from "../../vote/coordinator/outcome-errors.js";
import { asPromise, startCancellable } from "./current-file.js";
import { DeferredClears } from "./deferred-clears.js";
import { checkVersioningIsKnown, entryOf, type VersionHistory } from "./history.js";
import type { KeyFence } from "./key-fence.js";

export interface VersionedChangesOptions {
  readonly coordinator: Pick<Coordinator, "update" | "settle" | "guess" | "noRoomErrorFor">;
  readonly epochs: Pick<Epochs, "current" | "pauseOf">;
  readonly history: VersionHistory;
  /** For restores and rewraps. The caller guards puts. */
  readonly keyFence: Pick<KeyFence, "guard">;
  /** Whether a recovery may have set this file back. */
  readonly isAtRisk: (file: FileRequest) => boolean;
  /** Throws if a small file, whose content is part of its record, has no room to be restored. */
  readonly checkRoomToRestore?: (file: FileRequest) => void;
  /** Called when a version that may have had chunks has been removed. */
  readonly onChunksRemoved: (owner: FileOwner) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export type ChangeRequest = Omit<MutateRequest, "intent" | "lock"> & {
  readonly change: VersionChange;
  /** A restore takes the file from here, and not from a version. */
  readonly snapshot?: Snapshot | undefined;
  readonly checkTarget?: TagCheck | undefined;
};

export interface VersionChangeResult extends MutateResult {
  /**
   * The version that the change targets, in its previous state. If an earlier attempt made the change: in its present
   * state, or undefined if it is gone or cannot be identified any more.
   */
  readonly target: Value | undefined;
}

/** One change, across its attempts. */
interface RunningChange extends ChangeRequest {
  readonly signal: CancelSignal;
  /** With the snapshots that the attempt is planned for. */
  bucket: BucketView;
  /** Also set once a vote of this change has ended with an unknown outcome. */
  mayHaveRun: boolean;
  /** Set once the head has turned out to be lost. */
  replacesLost?: boolean;
  condition: ChangeRequest["condition"];
}

// The same limits as for the mutations of other files.
const waitingPerFileMax = 64;
const attemptsMax = 6;
const conflictBackOff = { firstMs: 16, longestMs: 128 };
const clearTimeoutMs = 5000;
const dayMs = 86_400_000;

// Options for the Swedish locale, which formats dates as ISO 8601 does.
const isoDateOptions = { timeZone: "UTC", dateStyle: "short", timeStyle: "medium" } as const;

const idempotentParams = {
  condition: { kind: "none" },
  requestId: noRequestId,
  mayHaveRun: false,
  mayBeRepeated: false,
} as const;

export class VersionedChanges {
  readonly #options: VersionedChangesOptions;
  /** Serializes changes per file: concurrent ones would only force each other to restart. */
  readonly #queues = new KeyedQueue(waitingPerFileMax);
  readonly #clears: DeferredClears;

  constructor(options: VersionedChangesOptions) {
    this.#options = options;
    this.#clears = new DeferredClears(options.clock);
  }

  close(): void {
    this.#clears.close();
  }

  /** Works like {@link Coordinator.mutate}. A put creates a new version, and a delete creates a delete marker. */
  mutate(request: MutateRequest, done: Done<MutateResult>): CancelOperation {
    const { intent, bucket, lock, origin } = request;
    const roomError = this.#options.coordinator.noRoomErrorFor(request);
    if (roomError) {
      done(roomError, undefined);
      return noop;
    }
    // A version from elsewhere has the lock that it had there.
    const settings = origin ? {} : bucket;
    const change = intent.kind === "put" ? { ...intent, lock: this.lockOfNewVersion(settings, lock) } : intent;
    return startCancellable<MutateResult>((signal) => this.change({ ...request, change }, signal), done);
  }

  /** Adds the bucket's default retention, unless the writer has specified one. */
  lockOfNewVersion(
    { objectLock }: Pick<BucketView, "objectLock">,
    requestedLock: VersionLock = {},
  ): VersionLock | undefined {
    const defaultRetention = objectLock?.defaultRetention;
    if (requestedLock.retention || !defaultRetention)
      return requestedLock.retention || requestedLock.legalHold ? requestedLock : undefined;
    const days = defaultRetention.days ?? 365 * (defaultRetention.years ?? 0);
    const untilMs = Math.trunc(this.#options.clock.wallMs()) + days * dayMs;
    return { ...requestedLock, retention: { mode: defaultRetention.mode, untilMs } };
  }

  /** @throws QuorumError as a put; `not_found`; `permission_denied` if the version is locked */
  async change(request: ChangeRequest, signal: CancelSignal): Promise<VersionChangeResult> {
    const retention = requestedRetention(request.change);
    if (retention) checkRetentionEnd(retention.untilMs, this.#options.clock.wallMs());
    const run: RunningChange = { ...request, signal };
    try {
      return await this.#queues.run(nameOf(run.bucket.id, run.path), () => this.#change(run));
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      // If a vote of this call may have taken effect, a later error must not look like a definite failure.
      const isInDoubt = run.mayHaveRun && !request.mayHaveRun && !isFinal(error);
      if (!isInDoubt) throw error;
      throw errorOfOutcome({ kind: "unknown", reason: error.message }, displayName(run));
    }
  }

  /** Completes a head's pending change, such as one left by a crashed coordinator. Never throws. */
  async completePendingChange(file: FileRequest, signal: CancelSignal): Promise<void> {
    const { history } = this.#options;
    await this.#bestEffort(file, () =>
      this.#queues.run(nameOf(file.bucket.id, file.path), async () => {
        const head = await history.read(file, { withContent: true, signal });
        if (head) await this.#finish(file, head.value, signal);
      }),
    );
  }

  /**
   * Drops from a file's head what only deleted snapshots showed.
   *
   * @returns the head afterwards
   * @throws QuorumError as a put
   */
  releasePreserved(request: FileRequest, signal: CancelSignal): Promise<Value | undefined> {
    const { coordinator, epochs } = this.#options;
    return this.#queues.run(nameOf(request.bucket.id, request.path), async () => {
      // A read could miss an undecided head that lists the entry.
      const { value: head } = await asPromise<SettleResult>((done) => coordinator.settle(request, done), signal);
      const file = { ...request, bucket: epochs.current(request.bucket) };
      const release = head && file.bucket.snapshots && releaseOf(head, file.bucket.snapshots);
      if (!release) return head;
      const outcome =
        (await this.#completePending(file, head, signal)) && (await this.#update(file, release, { signal }));
      if (outcome && outcome.kind === "applied") return outcome.value;
      throw errorOfOutcome({ kind: "contended" }, displayName(file));
    });
  }

  /** Removes an entry that `head` has released, and lets the tombstone of a file without a past be collected. */
  async removePreserved(
    request: FileRequest,
    { head, entry }: { readonly head: Value | undefined; readonly entry: Value },
    signal: CancelSignal,
  ): Promise<void> {
    const { epochs, clock } = this.#options;
    const file = { ...request, bucket: epochs.current(request.bucket) };
    const { id, preserved, pending } = blockOf(head);
    if (head && hasBlock(head) && id === 0 && !preserved && !pending) {
      const { kind } = await this.#update(file, clearPending(head), { signal });
      if (kind !== "applied") throw errorOfOutcome({ kind: "contended" }, displayName(file));
    }
    const { id: entryId, revision: seenVersion } = blockOf(entry);
    await this.#update(entryOf(file, entryId), entryRemoval(Math.trunc(clock.wallMs())), { seenVersion, signal });
  }

  async #change(run: RunningChange): Promise<VersionChangeResult> {
    const { coordinator, epochs, clock, random } = this.#options;
    const { signal } = run;
    if (clock.nowMs() >= run.deadlineMs) throw unavailable("timed out behind earlier changes to the file; try again");
    let head = (coordinator.guess(run) ?? (await this.#readHead(run)))?.value;
    for (let attempt = 1; ; attempt += 1) {
      await epochs.pauseOf(run.bucket.id);
      run.bucket = epochs.current(run.bucket);
      const changed = await this.#attempt(run, head);
      if (changed) return changed;
      if (attempt === attemptsMax) throw errorOfOutcome({ kind: "contended" }, displayName(run));
      if (attempt > 1) await pause(clock, random.fraction() * backOffMs(attempt - 1, conflictBackOff), signal);
      // Use an identity round: a read could keep missing a half-written value that the vote keeps finding.
      const { bucket, path, deadlineMs, tracer } = run;
      const file = { bucket, path, deadlineMs, tracer, replacesLost: run.replacesLost === true };
      head = (await asPreparatoryRound(asPromise<SettleResult>((done) => coordinator.settle(file, done), signal)))
        .value;
    }
  }

  /** A new version may replace a head that is lost. The older versions then continue below it. */
  async #readHead(run: RunningChange): Promise<{ readonly value: Value } | undefined> {
    const { change, condition, signal } = run;
    try {
      return await this.#options.history.read(run, { withContent: true, signal });
    } catch (thrown) {
      const mayReplace = change.kind === "reinstate" || mayReplaceLost(change.kind, condition);
      if (QuorumError.from(thrown).code !== "corrupt" || !mayReplace || run.origin?.snapshot) throw thrown;
      run.replacesLost = true;
      run.condition = { kind: "none" };
      return undefined;
    }
  }

  /** @returns undefined if the file's head is no longer `head` */
  async #attempt(run: RunningChange, head: Value | undefined): Promise<VersionChangeResult | undefined> {
    const { bucket, path, origin, signal } = run;
    // A reinstatement goes on even if the pending change cannot be completed: a recovery has rolled the head back, so
    // the entry may have a later amendment than the head knows.
    if (head && !(await this.#completePending(run, head, signal)) && run.change.kind !== "reinstate") return undefined;
    checkVersioningIsKnown(bucket, path, head);
    if (origin?.snapshot !== undefined) return this.#graft(run, head, origin);
    const { plan, target } = await this.#plan(run, head);
    const restored = run.change.kind === "restore" ? target : undefined;
    if (restored?.content.kind === "inline" && !plan.refusal) this.#options.checkRoomToRestore?.(run);
    return this.#carryOut(run, head, { plan: withSharing(plan, { head, restored }), target });
  }

  async #graft(run: RunningChange, head: Value | undefined, origin: VersionOrigin) {
    const { bucket, change, snapshot, signal } = run;
    const arriving = bucket.snapshots?.list.find((one) => one.name === origin.snapshot && one.ready && one.arrivesAs);
    if (!arriving) throw unavailable(`this DataNode knows no arriving snapshot ${origin.snapshot}`);
    const claim = await this.#update(run, claimOf(head, Math.trunc(this.#options.clock.wallMs())), { signal });
    if (claim.kind !== "applied") return undefined;
    const target = snapshot && (await this.#shownBy(snapshot, run, claim.value));
    if (snapshot && !target) throw versionNotFound(displayName(run), undefined);
    const plan = planGraft(claim.value, {
      epoch: arriving.epoch,
      body: change.kind === "put" ? change : target,
      origin,
    });
    return this.#carryOut(run, claim.value, { plan, target });
  }

  async #carryOut(
    run: RunningChange,
    head: Value | undefined,
    { plan, target }: { readonly plan: ChangePlan; readonly target: Value | undefined },
  ): Promise<VersionChangeResult | undefined> {
    const { coordinator, keyFence, onChunksRemoved } = this.#options;
    const { bucket, path, condition, signal } = run;
    const source = conditionHolds(condition, head) ? plan.preserves : undefined;
    if (source && !(await this.#writeEntry(run, { source, revision: blockOf(head).revision }, signal)))
      return undefined;
    // Skip the copy if the condition fails at this revision; the vote will report the failure.
    const needsCopy = head && plan.copiesHead && conditionHolds(condition, head);
    if (needsCopy && !(await this.#writeEntry(run, { source: head, revision: blockOf(head).revision }, signal))) {
      return undefined;
    }
    const outcome = await keyFence.guard(attributesWithNewEnvelope(run.change, target), () =>
      asPromise<UpdateResult>((done) => coordinator.update({ ...run, intent: plan.update }, done), signal),
    );
    if (outcome.kind === "outdated") {
      run.mayHaveRun = outcome.mayHaveRun;
      return undefined;
    }
    if (outcome.kind === "condition_failed") throw refusalError(run, plan.refusal, outcome);
    const { value, version, replaced, acknowledged, placement } = outcome;
    this.#clears.drop(nameOf(bucket.id, path));
    const mayPurgeMore = run.change.kind === "purge" && blockOf(value).id !== 0;
    await this.#bestEffort(run, () => (mayPurgeMore ? this.#finishSoon(run, value) : this.#finish(run, value, signal)));
    // After an earlier attempt, the file may have changed again, or have lost its block with its last version.
    const { id, chunksRemovedAt = 0 } = blockOf(value);
    if (chunksRemovedAt >= version || (id === 0 && !replaced)) onChunksRemoved({ bucket: bucket.id, path });
    const changed = replaced ? target : targetOfEarlierAttempt(run.change, target, outcome);
    return { value, version, replaced, acknowledged, placement, target: changed };
  }

  async #plan(run: RunningChange, head: Value | undefined): Promise<{ plan: ChangePlan; target: Value | undefined }> {
    const { history, clock } = this.#options;
    const { change, bucket, origin, signal } = run;
    const block = blockOf(head);
    const name = "version" in change ? change.version : undefined;
    const isCurrent = name !== undefined && block.id !== 0 && versionIdOf(name, block) === block.id;
    const isRestore = change.kind === "restore";
    const readOptions = { withContent: isRestore, signal };
    const older = name === undefined ? undefined : await history.olderNamed(run, { head: block, name }, readOptions);
    const version = isCurrent ? head : older?.value;
    const target = run.snapshot ? await this.#shownBy(run.snapshot, run, head) : version;
    const successor = isCurrent && change.kind === "purge" ? await this.#newestOlder(run, head) : undefined;
    const nowMs = Math.trunc(run.modifiedAtMs ?? clock.wallMs());
    const isSuspended = bucket.versioning === "suspended";
    const isPlain = !bucket.versioning;
    const forbidden = run.checkTarget?.(target);
    const isHeadLost = run.replacesLost === true && !head;
    const olderNames = isHeadLost && !isPlain ? await history.survivingNames(run, signal) : undefined;
    const planAt = (certainMs: number) =>
      planChange(change, {
        siteId: bucket.siteId,
        head,
        target,
        forbidden,
        successor,
        olderNames,
        isSuspended,
        isPlain,
        nowMs,
        origin,
        certainMs,
      });
    const plan = planAt(expiryTimeMs(clock));
    if (plan.refusal?.kind === "locked" && clock.isInDoubt === true && !planAt(nowMs).refusal) {
      throw unavailable("no retention ends while the cluster is not sure of the time; run `quorumfs doctor`");
    }
    if (!bucket.snapshots) return { plan, target };
    const survivors = run.replacesLost || this.#options.isAtRisk(run) ? await history.preserved(run, signal) : [];
    return { plan: withPreservation(plan, { head, survivors, isHeadLost }, bucket.snapshots), target };
  }

  async #shownBy({ epoch, name }: Snapshot, run: RunningChange, head: Value | undefined): Promise<Value | undefined> {
    const { bucket, signal } = run;
    if (!bucket.snapshots?.list.some((kept) => kept.epoch === epoch)) {
      const error = missingSnapshotError(bucket, name);
      throw run.mayHaveRun ? errorOfOutcome({ kind: "unknown", reason: error.message }, displayName(run)) : error;
    }
    const shown = shownBy(epoch, head);
    if (typeof shown !== "number") return shown && head;
    return (await this.#options.history.entry(run, shown, { withContent: true, signal }))?.value;
  }

  async #newestOlder(run: RunningChange, head: Value | undefined): Promise<Value | undefined> {
    const { history } = this.#options;
    const { signal, deadlineMs } = run;
    for await (const listedVersion of history.allOlder(run, blockOf(head), { deadlineMs: () => deadlineMs, signal })) {
      // If the entry was removed after it was listed, the head has changed too, and the vote will detect that.
      return (await history.entry(run, blockOf(listedVersion).id, { withContent: true, signal }))?.value;
    }
    return undefined;
  }

  /** Completes the head's pending change to an entry, then clears it from the head. */
  async #finish(file: FileRequest, head: Value, signal: CancelSignal): Promise<void> {
    if (!blockOf(head).pending || head.content.kind === "omitted") return;
    if (await this.#completePending(file, head, signal)) await this.#update(file, clearPending(head), { signal });
  }

  /** Like {@link #finish}, but clears the change later. */
  async #finishSoon(run: RunningChange, head: Value): Promise<void> {
    const { pending, revision } = blockOf(head);
    if (!pending || !(await this.#completePending(run, head, run.signal))) return;
    const { bucket, path } = run;
    const { epochs, clock } = this.#options;
    this.#clears.add(nameOf(bucket.id, path), revision, (signal) => {
      const file = { bucket: epochs.current(bucket), path, deadlineMs: clock.nowMs() + clearTimeoutMs };
      return this.completePendingChange(file, signal);
    });
  }

  /** @returns false if the head has changed meanwhile */
  async #completePending(file: FileRequest, head: Value, signal: CancelSignal): Promise<boolean> {
    const { history, clock } = this.#options;
    const block = blockOf(head);
    const { pending, revision } = block;
    if (!pending || this.#clears.has(nameOf(file.bucket.id, file.path), revision)) return true;
    if (pending.kind === "remove") {
      const removal = entryRemoval(Math.trunc(clock.wallMs()));
      await this.#update(entryOf(file, pending.id), removal, { seenVersion: revision, signal });
      return true;
    }
    const entry = await history.entry(file, pending.id, { withContent: true, signal });
    const source = entry && visibleEntry(block, entry.value);
    if (source) return this.#writeEntry(file, { source, revision }, signal);
    // Unless the head has changed, the entry was lost with its replicas.
    return blockOf((await history.read(file, { withContent: false, signal }))?.value).revision === revision;
  }

  /** @returns false if the head no longer has this revision */
  async #writeEntry(
    file: FileRequest,
    { source, revision }: { readonly source: Value; readonly revision: number },
    signal: CancelSignal,
  ): Promise<boolean> {
    const entry = entryOf(file, blockOf(source).id);
    for (let attempt = 1, unchangedSince = revision; attempt <= attemptsMax; attempt += 1) {
      const write = entryWrite(source, { revision, unchangedSince });
      const outcome = await this.#update(entry, write, { seenVersion: unchangedSince, signal });
      if (outcome.kind !== "outdated") return true;
      // The replicas cannot rule out that the entry was removed. If the head is unchanged, any removal must come after
      // their promise, so it is safe to write.
      const head = await this.#options.history.read(file, { withContent: false, signal });
      if (blockOf(head?.value).revision !== revision) return false;
      unchangedSince = outcome.counter;
    }
    return false;
  }

  /** An update that may be applied any number of times. */
  #update(
    { bucket, path, deadlineMs, tracer }: FileRequest,
    intent: Update,
    { seenVersion = 0, signal }: { readonly seenVersion?: number; readonly signal: CancelSignal },
  ): Promise<UpdateResult> {
    // An entry is a copy of what the head has decided, so a lost one may be written again.
    const replacesLost = isTwinBucketId(bucket.id);
    const request = { bucket, path, deadlineMs, tracer, intent, seenVersion, replacesLost, ...idempotentParams };
    return asPreparatoryRound(
      asPromise<UpdateResult>((done) => this.#options.coordinator.update(request, done), signal),
    );
  }

  /**
   * Logs and ignores a failure. That is safe: readers apply a pending change themselves, and the file's next change or
   * listing completes it.
   */
  async #bestEffort({ bucket, path }: FileRequest, step: () => Promise<void>): Promise<void> {
    try {
      await step();
    } catch (thrown) {
      const reason = QuorumError.from(thrown).message;
      this.#options.log.debug("version.left-pending", { bucket: bucket.id, path, reason });
    }
  }
}

/**
 * Wraps a round that does not change the history. Even if its outcome is unknown, the caller's change has not taken
 * effect.
 */
async function asPreparatoryRound<Result>(round: Promise<Result>): Promise<Result> {
  try {
    return await round;
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (error.code !== "unknown_outcome") throw error;
    throw unavailable("too few replicas answered while the change was being prepared; try again", error);
  }
}

function attributesWithNewEnvelope(change: VersionChange, target: Value | undefined): Value["attributes"] | undefined {
  if (change.kind === "restore") return target?.attributes;
  return change.kind === "amend" && change.rewrap ? change.attributes : undefined;
}

function requestedRetention(change: VersionChange): VersionLock["retention"] {
  if (change.kind === "put") return change.lock?.retention;
  return change.kind === "amend" && change.retention !== "none" ? change.retention : undefined;
}

/** `current` and `null` may stand for another version now than when an earlier attempt made the change. */
function targetOfEarlierAttempt(
  change: VersionChange,
  plannedTarget: Value | undefined,
  { value: head, version }: Pick<MutateResult, "value" | "version">,
): Value | undefined {
  if ("version" in change && change.version === "current") {
    // Whichever version became current since then has given the head a higher counter.
    return change.kind === "amend" && head.version.counter <= version ? head : undefined;
  }
  return blockOf(plannedTarget).id < version ? plannedTarget : undefined;
}

function refusalError(
  run: RunningChange,
  refusal: ChangeRefusal | undefined,
  outcome: Extract<UpdateResult, { kind: "condition_failed" }>,
): QuorumError {
  const { change, condition, keyGuard } = run;
  const { current, before } = outcome;
  const file = displayName(run);
  // `before`: an earlier attempt already failed, so `current` may not be the value that it found.
  if (!refusal || (!before && !conditionHolds(condition, current))) {
    const intent = change.kind === "delete" ? "delete" : "put";
    return refusedVoteError({ intent, condition, file, keyGuard }, outcome);
  }
  const targetVersion = "version" in change && change.version !== "current" ? change.version : undefined;
  switch (refusal.kind) {
    case "forbidden":
      return refusal.error;
    case "no_version":
      return versionNotFound(file, targetVersion);
    case "not_reserved": {
      const message = `${file} cannot get a version ${run.origin?.versionId}: its first version has not reserved that number`;
      return new QuorumError({ code: "precondition_failed", message });
    }
    case "marker":
      return deleteMarkerError(file, refusal.marker);
    case "locked": {
      const advice = change.kind === "amend" && change.attributes ? "; only its tags and its ACL can change" : "";
      const message = `${targetVersion === undefined ? "" : `version ${targetVersion} of `}${file} ${lockText(refusal.lock)}${advice}`;
      return new QuorumError({ code: "permission_denied", message, details: { locked: true } });
    }
  }
}

export function versionNotFound(file: string, version: number | string | undefined): QuorumError {
  const message = version === undefined ? `${file} does not exist` : `${file} has no version ${version}`;
  return new QuorumError({ code: "not_found", message });
}

function lockText({ retention, legalHold }: VersionLock): string {
  if (legalHold || !retention) return "is under a legal hold";
  const until = `is retained until ${new Intl.DateTimeFormat("sv", isoDateOptions).format(retention.untilMs)} UTC`;
  return retention.mode === "compliance"
    ? `${until} in compliance mode, which can only be extended`
    : `${until} in governance mode; a key with the bypass right can override that`;
}

/** Whether this error was decided by the vote, so that no other attempt can still take effect. */
function isFinal({ code, details }: QuorumError): boolean {
  return (
    code === "precondition_failed" || code === "not_found" || code === "unknown_outcome" || details.locked === true
  );
}

function displayName({ bucket, path }: FileRequest): string {
  return `${bucket.name}/${path}`;
}

function unavailable(message: string, cause?: unknown): QuorumError {
  return new QuorumError({ code: "unavailable", message, cause });
}
