/** Makes the cluster's history of one key equal to the source's. */
import { isDeepStrictEqual } from "node:util";
import {
  type ByteSink,
  hasEnvelope,
  inlineBytesMax,
  numberOfVersionId,
  QuorumError,
  reservedIdsMax,
  s3AclAttribute,
  s3EncryptionAttribute,
  s3TagsAttribute,
} from "@quorumfs/core";
import { bytesOf, copiedAttribute, factsOf, followSource, iteratedSource } from "@quorumfs/platform";
import { type Expected, expectedOf } from "../history/cluster-versions.js";
import { alignKey } from "../history/walk.js";
import { isOutage } from "../replicate/retries.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import { type BucketPass, reportLosses } from "./bucket-pass.js";
import { ContentCheck } from "./content-check.js";
import { fateOf, isLoss, type SourceLosses } from "./source-losses.js";
import { clientKeyMessage, conflictMessage, newIdLoss, passedMessage } from "./messages.js";
import { isMinioMetadata } from "./source-listing.js";
import { needsClientKey, wantedFor, withObject } from "./source-object.js";
import { partsCountOf } from "./source-parts.js";
import { type Addition, describedAttributes } from "./target-bucket.js";
import {
  type Copy,
  findById,
  hasForeignVersions,
  hasNewId,
  type Histories,
  isCopyOf,
  isRetainedTooLong,
  isSameLock,
  keepsId,
  matchesOf,
  sortedTags,
  type SourceVersion,
} from "../history/version.js";

export interface CopyCounts {
  /** Versions and markers. */
  copied: number;
  bytes: number;
  /** Versions whose tags, lock or metadata were changed. */
  updated: number;
  purged: number;
}

export interface CopyPass extends BucketPass {
  readonly counts: CopyCounts;
  /** Those that were counted and judged before this pass. It follows no others. */
  readonly sourceLosses: SourceLosses;
  /** Whether to ask about each imported version whose tags, lock and losses the listing does not show. */
  readonly isThorough: boolean;
  /** Whether to go on with newer versions after one that the source cannot deliver. It can then never be added. */
  readonly skipsUnreadable: boolean;
  /** Whether to store content that does not match its ETag or checksum. */
  readonly acceptsDamage: boolean;
  /** Throws, and stops the pass, if another import has taken over the bucket. */
  readonly checkTurn: () => Promise<void>;
}

/** What the next write has to expect. None follows a version that is left out, which could then never be added. */
type Outcome = Expected | "left out";

const roundsMax = 3;
// A source that numbers its versions goes on counting while it is followed.
const idsAhead = 1_000_000;

export function copyKey(pass: CopyPass, listed: Histories): Promise<void> {
  return alignKey(pass, listed.source.key, {
    listed,
    roundsMax,
    mayPass: (error) =>
      !pass.stopping.aborted &&
      (pass.skipsUnreadable || isOutage(error) || error.code === "precondition_failed" || error.code === "corrupt"),
    // A version is skipped only once it has failed every round.
    align: (histories, round) => align(round < roundsMax ? { ...pass, skipsUnreadable: false } : pass, histories),
  });
}

async function align(pass: CopyPass, histories: Histories): Promise<void> {
  if (await hasForeignVersions(histories)) {
    for await (const match of matchesOf(histories)) {
      if (!("copy" in match)) await pass.fail(match.version, conflictMessage);
      else if (match.kind === "both" && (await changesOf(pass, match.version, match.copy)))
        await pass.fail(
          match.version,
          "its tags, lock or metadata differ, and stay so, because others have written to the same key",
        );
      else if (match.copy.isImported) pass.remark("no longer followed, because others have written to the same key");
    }
    return;
  }
  let hasChanged = false;
  if (histories.copies.newest) {
    for await (const match of matchesOf(histories)) {
      pass.stopping.throwIfAborted();
      if (!("copy" in match)) continue;
      if (
        !hasNewId(match.copy) &&
        isLoss(await fateOf(histories.source, match)) &&
        !pass.sourceLosses.has(match.copy)
      ) {
        if (pass.isThorough)
          await pass.fail(match.copy, "the source has lost it or its lock during this run; run it again");
        return;
      }
      if (match.kind === "both" && (await update(pass, match.version, match.copy))) hasChanged = true;
      if (match.kind === "extra" && (await purge(pass, histories, match.copy))) hasChanged = true;
    }
  }
  if (!hasChanged) return addNew(pass, histories);
  await using copies = await pass.target.history(histories.source.key);
  const fresh = { ...histories, copies };
  await ((await hasForeignVersions(fresh)) ? align(pass, fresh) : addNew(pass, fresh));
}

/** Follows what can change in a version. @returns whether it has changed the copy */
async function update(pass: CopyPass, version: SourceVersion, copy: Copy): Promise<boolean> {
  const changes = await changesOf(pass, version, copy);
  if (!changes) return false;
  await reportingRefusal(pass, copy, "it has changed in the source, and the cluster refuses the change", async () => {
    await pass.target.setLock(copy, changes.lock);
    if (changes.attributes) await pass.target.setAttributes(copy, changes.attributes);
    pass.counts.updated += 1;
  });
  return true;
}

/** Also reports what the copy has lost. @returns undefined if the copy is up to date */
async function changesOf(pass: CopyPass, version: SourceVersion, copy: Copy) {
  const { extras, storageClass, isMarker } = version;
  if (copy.id !== version.id) await pass.lose(version, [newIdLoss]);
  const isShown = extras && !(pass.isThorough && mayHaveLosses(pass, version, copy));
  const looksSame = isShown
    ? extras.tags === sortedTags(copy.attributes[s3TagsAttribute]) && isSameLock(extras.lock, copy.lock)
    : !pass.isThorough;
  if (isMarker || (looksSame && storageClass === copy.storageClass)) return undefined;
  const description = await withObject(pass.source, version, "HEAD", async (found) => found);
  await reportLosses(pass, version, { description, copy });
  const { attributes: source, lock } = wantedFor(copy, description);
  const followed = followSource(version.key, { source, copy: copy.attributes }).attributes;
  const { [copiedAttribute]: _, ...attributes } = followed;
  const names = { tags: s3TagsAttribute, acl: s3AclAttribute };
  const own = (["tags", "acl"] as const).filter((part) => attributes[names[part]] !== source[names[part]]);
  await pass.lose(
    version,
    own.map((part) => ({ part, message: `it keeps the ${part} that it has got in this cluster` })),
  );
  // Tags that the source has refused to show were taken from the copy, and must not be noted as the source's.
  if (!isDeepStrictEqual(attributes, describedAttributes(copy)))
    return { lock, attributes: description.refused.has("tags") ? attributes : followed };
  return isSameLock(lock, copy.lock) ? undefined : { lock };
}

/** The last pass lists again what earlier ones have lost, since its exit code speaks for the whole import. */
function mayHaveLosses({ source }: CopyPass, version: SourceVersion, copy: Copy): boolean {
  const { attributes, hash } = copy;
  return (
    source.hidden.size > 0 ||
    (s3EncryptionAttribute in attributes && !hasEnvelope(copy)) ||
    Object.keys(attributes).some(isMinioMetadata) ||
    isRetainedTooLong(version.extras?.lock ?? {}) ||
    (partsCountOf(version) > 1 && !factsOf({ etag: hash, attributes }).parts)
  );
}

/** Purges an imported version that the source does not list, but only on proof. @returns whether it has tried to */
async function purge(pass: CopyPass, { source }: Histories, copy: Copy): Promise<boolean> {
  const keep = (reason: string) => pass.fail(copy, `it is kept in the cluster: ${reason}`).then(() => false);
  // The next null version replaces this one when it is written.
  if (copy.id === "null" && (await findById(source, copy))) return false;
  if (hasNewId(copy)) return keep("it has a new id, so the source cannot be asked whether it is gone");
  // A date cannot prove that the bucket is the same, but it can disprove it. Some stores round times down to seconds.
  const { createdMs } = pass.source.facts;
  if (createdMs === undefined)
    return keep("the source does not tell when its bucket was created; allow its key s3:ListAllMyBuckets");
  if (copy.modifiedMs < createdMs - (createdMs % 1000))
    return keep("the source lacks it, but its bucket there is newer than the version, and may be another one");
  if (!(await pass.source.provesGone(copy))) {
    const namesake = await findById(source, copy);
    if (!namesake || isCopyOf(copy, namesake)) return keep("the source has it, but does not list it in its place");
    // MinIO can rewrite a version under its id. Ids must be unique, so the old one has to go first, or the key fails.
    await pass.target.purge(copy);
    return true;
  }
  await reportingRefusal(pass, copy, "it is gone from the source, and the cluster refuses to purge it", async () => {
    await pass.target.purge(copy);
    pass.counts.purged += 1;
  });
  return true;
}

/** A refused change of an old version must not hold up the newer ones. */
async function reportingRefusal(pass: CopyPass, copy: Copy, what: string, change: () => Promise<void>): Promise<void> {
  try {
    await change();
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    if (code !== "permission_denied" && code !== "invalid_argument") throw thrown;
    await pass.fail(copy, `${what}: ${message}`);
  }
}

async function addNew(pass: CopyPass, histories: Histories): Promise<void> {
  let expected: Outcome = expectedOf(histories.copies);
  const reservedIds = await reservedIdsOf(pass, histories.source);
  const hasMarkers = histories.source.inMemory?.some(({ isMarker }) => isMarker) ?? true;
  for await (const match of matchesOf(histories)) {
    if (match.kind === "both" || match.kind === "extra") continue;
    pass.stopping.throwIfAborted();
    const { version } = match;
    if (version.extras?.encryption === "by the client's key") await pass.fail(version, clientKeyMessage);
    else if (match.kind === "passed") await pass.fail(version, passedMessage);
    else if (expected === "left out") await pass.fail(version, "it waits for an older version that is left out");
    else {
      const needsTurn: boolean = hasMarkers && "ifAbsent" in expected;
      expected = await add(pass, { version, expected, keepsId: keepsId(version), reservedIds, needsTurn });
    }
  }
}

/** Only a key's first version reserves numbers. With later ones, this keeps new ids apart from those of the source. */
async function reservedIdsOf(pass: CopyPass, source: Histories["source"]): Promise<number | undefined> {
  let id = source.newest && numberOfVersionId(source.newest.id);
  // While versioning is suspended, the newest version has no number, but older and later ones may have.
  if (source.newest?.id === "null" && pass.source.facts.isVersioned && !pass.source.isMinio) {
    id = 0;
    for await (const version of source.oldestFirst()) id = numberOfVersionId(version.id) ?? id;
  }
  return id === undefined ? undefined : Math.min(reservedIdsMax, id + idsAhead);
}

/** A failure ends the work on the key, because a version cannot be added after a newer one. */
async function add(pass: CopyPass, addition: Addition): Promise<Outcome> {
  const { version } = addition;
  try {
    if (version.isMarker && addition.needsTurn) await pass.checkTurn();
    const expected = await (version.isMarker ? pass.target.addMarker(addition) : transfer(pass, addition));
    if (expected === "left out") return expected;
    if (!addition.keepsId) await pass.lose(version, [newIdLoss]);
    pass.counts.copied += 1;
    return expected;
  } catch (thrown) {
    const { code, message, details } = QuorumError.from(thrown);
    // The key was first imported without versioning, or the source has counted beyond the reserved numbers.
    const isNumberRefused = code === "precondition_failed" && details.currentVersion === undefined;
    if (isNumberRefused && addition.keepsId && numberOfVersionId(version.id) !== undefined)
      return add(pass, { ...addition, keepsId: false });
    const isUnreadable = code === "corrupt" || isSourceFailure(thrown);
    if (needsClientKey(thrown)) await pass.fail(version, clientKeyMessage);
    else if (pass.skipsUnreadable && isUnreadable) await pass.fail(version, message);
    else {
      const id = version.id === "null" ? "" : `version ${version.id}: `;
      const advice = isUnreadable ? ", unless you add --skip-unreadable" : "";
      const rest = version.isLatest ? "" : `; the newer versions wait for it${advice}`;
      throw new QuorumError({ code, message: `${id}${message}${rest}`, cause: thrown });
    }
    return addition.expected;
  }
}

/** Whether the source has answered with an error, as opposed to being down. */
function isSourceFailure(thrown: unknown): boolean {
  return thrown instanceof S3Refusal || (thrown instanceof QuorumError && isSourceFailure(thrown.cause));
}

function transfer(pass: CopyPass, addition: Addition): Promise<Outcome> {
  const { version } = addition;
  return withObject(pass.source, version, "GET", async (description, content) => {
    if (!(await reportLosses(pass, version, { description }))) return "left out";
    const { attributes, lock, remarks, encryption } = description;
    using check = await ContentCheck.begin(version, description);
    let verdict: Awaited<ReturnType<ContentCheck["end"]>> | undefined;
    // The SDK reports what its callbacks throw only as a cause, so the original is kept here.
    let failure: { readonly thrown: unknown } | undefined;
    // The upload's own chunks can be hashed on another thread without a copy.
    let isInspected = false;
    const inspectChunks = (): ByteSink => {
      isInspected = true;
      return check.update;
    };
    async function* checked(): AsyncGenerator<Uint8Array> {
      try {
        let missingBytes = version.size;
        for await (const fragment of content) {
          if ((missingBytes -= fragment.length) < 0) throw damageError();
          pass.counts.bytes += fragment.length;
          if (!isInspected) await check.update(fragment);
          yield fragment;
        }
        verdict = await check.end();
        if (verdict === "damaged" && !pass.acceptsDamage) throw damageError();
        // As late as possible, since the content may have taken hours.
        if (addition.needsTurn) await pass.checkTurn();
      } catch (thrown) {
        failure = { thrown };
        throw thrown;
      }
    }
    const source = { ...iteratedSource(checked()), inspectChunks };
    const bytes = version.size <= inlineBytesMax ? await bytesOf(source) : source;
    const expected = await pass.target
      .addVersion(addition, { bytes, attributes, lock, encryption, facts: () => check.facts() })
      .catch((thrown: unknown) => Promise.reject(QuorumError.from(failure ? failure.thrown : thrown)));
    if (verdict === "damaged") pass.remark("whose content does not match the source's ETag or checksum");
    if (verdict === "unchecked") pass.remark("with no MD5 or checksum to check the content against; --verify does");
    for (const remark of remarks) pass.remark(remark);
    return expected;
  });
}

function damageError(): QuorumError {
  const message = "the content does not match the source's ETag or checksum (--accept-damaged copies it all the same)";
  return new QuorumError({ code: "corrupt", message });
}
