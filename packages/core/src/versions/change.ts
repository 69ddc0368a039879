/**
 * Decides each change to a versioned file (PROTOCOL.md, "Versions"). The result is one update of the file's *head*, the
 * register that holds its current version, and whether that version has to be copied to its entry first.
 */
import { assert, AssertionError } from "../assert.js";
import { addsWrapping, keepingEnvelope, s3EnvelopeAttribute } from "../content/envelope.js";
import type { QuorumError } from "../errors.js";
import type { Ballot } from "../register/ballot.js";
import { sameBytes } from "../register/condition.js";
import { isRefusal } from "../register/request-ring.js";
import type { Update } from "../register/update.js";
import { inlineBytesMax, tombstoneAt, type Value } from "../register/value.js";
import {
  blockOf,
  type ForeignVersionId,
  hasBlock,
  type PendingChange,
  type Retention,
  type VersionBlock,
  type VersionLock,
  withBlock,
  withoutBlock,
} from "./block.js";
import { changesOnlyTagsAndAcl } from "./locked-attributes.js";
import { numberOfVersionId, type VersionOrigin, siteVersionId } from "./origin.js";

/** A version as users name it; `current` is whichever is the newest. */
export type VersionName = number | "null" | "current" | ForeignVersionId;

export type Body = Pick<Value, "size" | "etag" | "content" | "attributes">;

export type VersionChange =
  | ({ readonly kind: "put"; readonly lock?: VersionLock | undefined; readonly keepsModifiedAt?: boolean } & Body)
  | { readonly kind: "delete" }
  /** Makes a new version with the content of an existing one. */
  | { readonly kind: "restore"; readonly version: VersionName; readonly lock?: VersionLock | undefined }
  | { readonly kind: "purge"; readonly version: VersionName; readonly bypass: boolean }
  | Amendment
  | Reinstatement;

/** After a recovery: replaces a head that is older than its entries (PROTOCOL.md, "Recovery"). */
export interface Reinstatement {
  readonly kind: "reinstate";
  /** The newest entry, with its content. The head's own version stays if it is newer, or if only snapshots have entries. */
  readonly entry: Value | undefined;
  /** The id of the newest entry that is a null version. */
  readonly nullId: number | undefined;
  /** Whether the head's version has an entry already. */
  readonly isHeadCopied: boolean;
}

/** Changes a version in place. Undefined fields are left unchanged. */
export interface Amendment {
  readonly kind: "amend";
  readonly version: VersionName;
  readonly attributes?: ReadonlyMap<string, string> | undefined;
  /** See {@link keepingEnvelope}. */
  readonly rewrap?: boolean | undefined;
  /** The attributes that change. Default: all. */
  readonly only?: readonly string[] | undefined;
  readonly retention?: Retention | "none" | undefined;
  readonly legalHold?: boolean | undefined;
  readonly bypass: boolean;
}

/** The input of a decision. The head's pending change has been completed, and all values have their content. */
export interface History {
  readonly head: Value | undefined;
  /** The version that the change names, if it exists: the head, or an entry. */
  readonly target?: Value | undefined;
  /** Set if the caller may not make this change to `target`. */
  readonly forbidden?: QuorumError | undefined;
  /** If the current version is purged: the newest older one. */
  readonly successor?: Value | undefined;
  /** If the head is lost: what the next one needs to find the surviving versions by their ids. */
  readonly olderNames?: Pick<VersionBlock, "aliasesBelow" | "nullId"> | undefined;
  readonly isSuspended: boolean;
  /** This cluster's id, if the bucket has had a second site. */
  readonly siteId?: string | undefined;
  /** The bucket has snapshots, but no versioning. */
  readonly isPlain?: boolean;
  /** The creation time of a new version, unless it has an origin. */
  readonly nowMs: number;
  /** For a put or a delete. Its vote must use a counter above `reservedIds`. */
  readonly origin?: VersionOrigin | undefined;
  /** A lower bound on the current time. It decides whether a retention has ended. */
  readonly certainMs: number;
}

/**
 * `no_version`: the named version does not exist. `marker`: it is a delete marker, which cannot be restored or amended.
 * `locked`: a retention or a legal hold forbids the change. `not_reserved`: the origin's id is a number that could be
 * taken for one of the file's own ids.
 */
export type ChangeRefusal =
  | { readonly kind: "no_version" }
  | { readonly kind: "not_reserved" }
  /** The caller may not change a version with these tags. */
  | { readonly kind: "forbidden"; readonly error: QuorumError }
  | { readonly kind: "marker"; readonly marker: VersionBlock }
  | { readonly kind: "locked"; readonly lock: VersionLock };

export interface ChangePlan {
  readonly update: Update;
  /** Whether the current version is being replaced. If so, it must be copied to its entry before the update is sent. */
  readonly copiesHead: boolean;
  /** An entry for the snapshots that show the current version. It too must be written before the update is sent. */
  readonly preserves?: Value | undefined;
  /**
   * Set if the change is refused. The refusal still goes through a vote, so that every attempt gets the same answer.
   */
  readonly refusal?: ChangeRefusal;
}

/**
 * The id of the version that a name stands for; 0 if there can be none.
 *
 * @returns `older` if the name can only be the alias of an older version, which the head does not know
 */
export function versionIdOf(name: VersionName, head: VersionBlock): number | "older" {
  if (name === "current") return head.id;
  if (name === "null") return head.nullId ?? 0;
  if (typeof name === "number" && name >= (head.aliasesBelow ?? 0)) return name;
  if (head.aliasesBelow === undefined) return 0;
  return head.alias === String(name) ? head.id : "older";
}

/** @throws QuorumError `invalid_argument` if the attributes of an amended older version do not fit the head's block */
export function planChange(change: VersionChange, history: History): ChangePlan {
  if (change.kind === "put") return newVersion(history, { ...change, body: change });
  if (change.kind === "delete") return newVersion(history, {});
  if (change.kind === "reinstate") return reinstate(history, change);
  const { target, forbidden } = history;
  if (forbidden) return refusalPlan(history, { kind: "forbidden", error: forbidden });
  if (!target) return refusalPlan(history, { kind: "no_version" });
  if (change.kind === "purge") return purge(history, target, change.bypass);
  const block = blockOf(target);
  if (block.isMarker) return refusalPlan(history, { kind: "marker", marker: block });
  if (change.kind === "restore") return newVersion(history, { body: target, lock: change.lock });
  return amend(history, target, change);
}

/** Drops a head's pending change, once it is complete. The history stays the same, and so does the revision. */
export function clearPending(head: Value): Update {
  const block = blockOf(head);
  // Drop the block along with the last version, so that the tombstone can be collected.
  const isEmpty = block.id === 0 && !block.preserved;
  const attributes = isEmpty ? new Map() : withBlock(head.attributes, { ...block, pending: undefined });
  // Without a block, the version orders the KEEP notices, so it must not be below the last revision.
  const needsNewVersion = isEmpty && block.revision > head.version.counter;
  return updateOf(head, (ballot) => ({ ...versionOf(head, needsNewVersion ? ballot : head.version), attributes }));
}

/**
 * The `chunksRemovedAt` that the next head inherits. A file loses its block with its last version, and then only the
 * marks of its tombstone show that the versions were removed and not lost.
 */
export function lastRemovalOf(head: Value | undefined): number | undefined {
  if (head?.kind !== "tombstone" || hasBlock(head)) return blockOf(head).chunksRemovedAt;
  return head.ring.every(isRefusal) ? undefined : head.version.counter;
}

interface NewVersion {
  /** Undefined for a delete. */
  readonly body?: Body;
  readonly lock?: VersionLock | undefined;
  readonly keepsModifiedAt?: boolean;
}

/** An ordinary put or delete, with a block that snapshots can add to. */
function plainWrite({ head, origin, nowMs }: History, { body, ...details }: NewVersion): ChangePlan {
  const isSame = body !== undefined && head?.kind === "live" && sameBytes(head.etag, body.etag);
  const keepsModifiedAt = isSame && details.keepsModifiedAt === true;
  const modifiedAtMs = keepsModifiedAt ? head.modifiedAtMs : (origin?.modifiedAtMs ?? nowMs);
  const update = updateOf(head, (version) => {
    const id = version.counter;
    const chunksRemovedAt = hasChunks(head) ? id : lastRemovalOf(head);
    const block = { id: 0, isPlain: true, revision: id, chunksRemovedAt } as const;
    if (!body) return { ...tombstoneAt(version, modifiedAtMs), attributes: withBlock([], block) };
    const attributes = withBlock(body.attributes, { ...block, id, isNull: true, nullId: id });
    return { kind: "live", version, size: body.size, etag: body.etag, content: body.content, modifiedAtMs, attributes };
  });
  return { update: { ...update, keepsModifiedAt }, copiesHead: false };
}

function newVersion(history: History, details: NewVersion): ChangePlan {
  if (history.isPlain) return plainWrite(history, details);
  const { head, origin, olderNames } = history;
  const { body, lock } = details;
  const before = blockOf(head);
  const modifiedAtMs = origin?.modifiedAtMs ?? history.nowMs;
  const keptId = origin?.versionId === "null" ? undefined : origin?.versionId;
  if (before.id !== 0 && (numberOfVersionId(keptId ?? "") ?? 0) >= (before.aliasesBelow ?? 1)) {
    return refusalPlan(history, { kind: "not_reserved" });
  }
  const wantsNull = origin?.versionId === undefined ? history.isSuspended : origin.versionId === "null";
  // Object Lock keeps versioning enabled for good, so after a lock, `suspended` can only be this node's stale view.
  const isSuspended = wantsNull && !before.wasNullLocked;
  // A null version takes the place of the previous one.
  const removedId = isSuspended ? before.nullId : undefined;
  // A null version other than the head has not been read, so assume that it has chunks.
  const removesChunks = removedId !== undefined && (removedId !== before.id || hasChunks(head));
  const update = updateOf(head, (version) => {
    const id = version.counter;
    const alias = keptId ?? (history.siteId && !isSuspended ? siteVersionId(id, history.siteId) : undefined);
    const block: VersionBlock = {
      id,
      isNull: isSuspended || undefined,
      alias,
      aliasesBelow:
        olderNames?.aliasesBelow ??
        aliasesBelowOf(before, { id, hasAliases: alias !== undefined || (origin?.reservedIds ?? 0) > 0 }),
      isMarker: body ? undefined : true,
      lock,
      revision: id,
      nullId: isSuspended ? id : (olderNames ?? before).nullId,
      wasNullLocked: before.wasNullLocked ?? (origin && isSuspended && lock ? true : undefined),
      chunksRemovedAt: removesChunks ? id : lastRemovalOf(head),
      pending: removedId === undefined ? undefined : { kind: "remove", id: removedId },
    };
    if (!body) return { ...tombstoneAt(version, modifiedAtMs), attributes: withBlock([], block) };
    const { size, etag, content, attributes } = body;
    return {
      kind: "live",
      version,
      size,
      etag,
      content,
      modifiedAtMs,
      attributes: withBlock(attributes, block),
    };
  });
  return { update, copiesHead: before.id !== 0 && before.id !== removedId };
}

/** Only the first version of a history can reserve numbers, since the ids of existing versions may be any. */
function aliasesBelowOf(before: VersionBlock, { id, hasAliases }: { id: number; hasAliases: boolean }) {
  if (before.id === 0) return hasAliases ? id : undefined;
  return before.aliasesBelow ?? (hasAliases ? 1 : undefined);
}

function purge(history: History, target: Value, bypass: boolean): ChangePlan {
  const { head, successor, nowMs, certainMs } = history;
  const { id, lock = {} } = blockOf(target);
  if (lock.legalHold || isRetained(lock.retention, { certainMs, bypass })) {
    return refusalPlan(history, { kind: "locked", lock });
  }
  assert(head !== undefined, "a file with a version has a head");
  const before = blockOf(head);
  const removesChunks = hasChunks(target);
  const update = updateOf(head, (ballot) => {
    const revision = ballot.counter;
    const changed = {
      revision,
      nullId: before.nullId === id ? undefined : before.nullId,
      wasNullLocked: before.wasNullLocked,
      chunksRemovedAt: removesChunks ? revision : before.chunksRemovedAt,
      // Remove its entry too, since even the current version may have one.
      pending: { kind: "remove", id } satisfies PendingChange,
    };
    // Purging an older version changes only the head's block.
    if (id !== before.id)
      return { ...versionOf(head), attributes: withBlock(head.attributes, { ...before, ...changed }) };
    if (!successor) return { ...tombstoneAt(ballot, nowMs), attributes: withBlock([], { id: 0, ...changed }) };
    // Keep the successor's entry: a listing that has already read the old head still needs it.
    return promoteToHead(successor, ballot, { ...changed, hasEntry: true });
  });
  return { update, copiesHead: false };
}

function reinstate({ head, isPlain, nowMs }: History, { entry, nullId, isHeadCopied }: Reinstatement): ChangePlan {
  const before = blockOf(head);
  const newest = head && (!entry || before.id > blockOf(entry).id) ? head : entry;
  const update = updateOf(head, (ballot) =>
    promoteToHead(newest ?? { ...tombstoneAt(ballot, nowMs), ring: [] }, ballot, {
      isPlain: isPlain || undefined,
      revision: ballot.counter,
      nullId: Math.max(nullId ?? 0, before.nullId ?? 0) || undefined,
      wasNullLocked: before.wasNullLocked,
      pending: undefined,
    }),
  );
  return { update, copiesHead: before.id !== 0 && newest !== head && !isHeadCopied };
}

/** Builds the head that makes an existing version current. The version keeps its id. */
function promoteToHead(version: Value, ballot: Ballot, changed: Partial<VersionBlock>): Omit<Value, "ring"> {
  const block = { ...blockOf(version), isPlain: undefined, ...changed };
  const body = block.isMarker ? tombstoneAt(ballot, version.modifiedAtMs) : versionOf(version, ballot);
  return { ...body, attributes: withBlock(version.attributes, block) };
}

/** A rewrap changes nothing but the envelope, so it cannot undo a concurrent change of tags. */
function amendedAttributes(target: Value, change: Amendment): ReadonlyMap<string, string> | undefined {
  const { attributes, rewrap } = change;
  const wanted = attributes && keepingEnvelope(attributes, { stored: target.attributes, rewrap });
  const only = rewrap ? [s3EnvelopeAttribute] : change.only;
  if (!wanted || !only) return wanted;
  const kept = [...withoutBlock(target.attributes)].filter(([name]) => !only.includes(name));
  return new Map([...kept, ...[...wanted].filter(([name]) => only.includes(name))]);
}

function amend(history: History, target: Value, change: Amendment): ChangePlan {
  const { head, certainMs } = history;
  const { id, lock: oldLock = {} } = blockOf(target);
  const retention = change.retention === "none" ? undefined : (change.retention ?? oldLock.retention);
  const isUnderRetention = isRetained(oldLock.retention, { certainMs, bypass: change.bypass });
  const wanted = amendedAttributes(target, change);
  const isSafeRewrap = change.rewrap && wanted && addsWrapping({ before: target.attributes, after: wanted });
  const changesMetadata = wanted && !isSafeRewrap && !changesOnlyTagsAndAcl(target, wanted);
  if (changesMetadata && (isUnderRetention || oldLock.legalHold)) {
    return refusalPlan(history, { kind: "locked", lock: oldLock });
  }
  if (isUnderRetention && !isExtension(retention, oldLock.retention)) {
    return refusalPlan(history, { kind: "locked", lock: { retention: oldLock.retention } });
  }
  assert(head !== undefined, "a file with a version has a head");
  const legalHold = (change.legalHold ?? oldLock.legalHold) || undefined;
  const lock = retention || legalHold ? { retention, legalHold } : undefined;
  const attributes = wanted ?? withoutBlock(target.attributes);
  const block = { ...blockOf(head), isPlain: undefined };
  const before: VersionBlock = lock && id === block.nullId ? { ...block, wasNullLocked: true } : block;
  const update = updateOf(head, (ballot) => {
    const revision = ballot.counter;
    if (id !== before.id) {
      const pending: PendingChange = { kind: "amend", id, attributes: [...attributes], lock };
      return { ...versionOf(head), attributes: withBlock(head.attributes, { ...before, revision, pending }) };
    }
    // New attributes get a new version number, so that conditions and the feed see a change. A new lock does not.
    const current = change.attributes ? versionOf(head, ballot) : versionOf(head);
    return { ...current, attributes: withBlock(attributes, { ...before, lock, revision, pending: undefined }) };
  });
  // `make` must not throw during the vote, so try it now. The highest counter gives the longest block.
  update.make({ ...head.version, counter: Number.MAX_SAFE_INTEGER });
  return { update, copiesHead: false };
}

function isRetained(
  retention: Retention | undefined,
  { certainMs, bypass }: { readonly certainMs: number; readonly bypass: boolean },
): boolean {
  if (!retention || retention.untilMs <= certainMs) return false;
  return retention.mode === "compliance" || !bypass;
}

function isExtension(requested: Retention | undefined, existing: Retention | undefined): boolean {
  return requested?.mode === existing?.mode && (requested?.untilMs ?? 0) >= (existing?.untilMs ?? 0);
}

export function refusalPlan({ head }: Pick<History, "head">, refusal: ChangeRefusal): ChangePlan {
  const update: Update = {
    kind: "update",
    judge: (current) => (isSameRevision(current, head) ? "refuse" : "outdated"),
    make: () => {
      throw new AssertionError("a refusal makes no value");
    },
  };
  return { update, copiesHead: false, refusal };
}

/** An update that applies only while the head has its present revision. */
export function updateOf(head: Value | undefined, make: Update["make"]): Update {
  return { kind: "update", judge: (current) => (isSameRevision(current, head) ? "apply" : "outdated"), make };
}

function isSameRevision(current: Value | undefined, head: Value | undefined): boolean {
  return blockOf(current).revision === blockOf(head).revision;
}

/**
 * Copies a value without its ring and attributes, optionally under a new version. Not a spread: the fields of a stored
 * value may be getters.
 */
export function versionOf(value: Value, version: Ballot = value.version): Omit<Value, "ring" | "attributes"> {
  const { kind, size, etag, modifiedAtMs, content } = value;
  return { kind, version, size, etag, modifiedAtMs, content };
}

function hasChunks(value: Value | undefined): boolean {
  return (value?.size ?? 0) > inlineBytesMax;
}
