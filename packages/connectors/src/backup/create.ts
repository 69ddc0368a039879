/**
 * Makes a snapshot. It walks the listing of each bucket in step with the index of the previous snapshot, one page at a
 * time, and reads only the files whose etag has changed. After an interruption, the checkpoint serves as the previous
 * snapshot.
 */
import { createHash } from "node:crypto";
import type { BucketInfo, QuorumFs } from "@quorumfs/client";
import {
  comparePaths,
  countText,
  gapError,
  invalidArgument,
  ListingGaps,
  QuorumError,
  reliesOnDisks,
  s3EnvelopeAttribute,
  Semaphore,
  isBasicPolicy,
} from "@quorumfs/core";
import { ciphertextSizeOf, consuming, crc32 } from "@quorumfs/platform";
import { hiddenAttributesAdvice } from "../hidden-attributes.js";
import { inParallel } from "../in-parallel.js";
import { unlessMissing } from "../unless-missing.js";
import { addPermissionAdvice, saveKeys, type Secrets } from "./access-keys.js";
import { isoTime } from "./adapters/host.js";
import { packsAtOnce, PackWriter } from "./content.js";
import {
  type Entry,
  historiesOf,
  type History,
  packBytesMax,
  type Page,
  type SavedBucket,
  type Snapshot,
  envelopesFeature,
  hiddenFeature,
  isWhole,
  liveNotes,
  policiesFeature,
  sealedFeature,
  versionsFeature,
} from "./format.js";
import { type ListedFile, listHistories, listHistoriesAt } from "./listing.js";
import { type Lock, withLock } from "./lock.js";
import { Moments } from "./moment.js";
import { rethrowUnlessCorrupt, Repository, sha256, type SnapshotSummary, summaryOf } from "./repository.js";
import { type BackupRun, countSkipped, Cursor } from "./run.js";
import { type Bytes, ContentKey } from "./sealed-content.js";

// A page ends at a path whose hash is a multiple of this, so a new file changes one page and does not shift the others.
const pageFilesMean = 2048;
// A page also ends at these limits, which bound its memory and the work that an interruption loses.
const pageTextMax = 8 * 1024 * 1024;
const pageCopyBytesMax = 256 * 1024 * 1024;
// Estimates of the text that a page needs for one entry, apart from its path and attributes, and for each extent.
const entryTextBytes = 400;
const extentTextBytes = 100;
const checkpointEveryMs = 5000;
const plaintextAdvice =
  "AES256 from the disks would be plain text in the backup; add --secrets-key FILE, or --allow-plaintext";

export interface CreateOptions {
  /** The buckets to back up; if empty, all except the internal ones. */
  readonly buckets: readonly string[];
  /** How to store the secrets of access keys; if undefined, no keys are backed up. */
  readonly secrets: Secrets | undefined;
  /** Encrypts the files whose SSE-S3 the disks provide. Without it, they are left out, unless `allowsPlaintext`. */
  readonly secretsKey: Uint8Array | undefined;
  readonly allowsPlaintext: boolean;
  /** Reuses nothing from earlier snapshots, so damaged objects get replaced. */
  readonly full: boolean;
  /** True: reads the buckets while they change. False: each at one moment, or fails. Default: that where possible. */
  readonly live?: boolean | undefined;
}

export interface CreateResult extends SnapshotSummary {
  /** Files that were read from the cluster. */
  readonly copied: number;
  readonly addedBytes: number;
  /** False if it lacks something, or is not of one moment although it could be. */
  readonly isWhole: boolean;
}

type StoredContent = Pick<Entry, "sha256" | "content" | "sealed">;

const noContent: StoredContent = { sha256: sha256(Buffer.alloc(0)), content: [] };

interface Candidate {
  readonly file: ListedFile;
  /** An earlier entry with the same content, all of whose packs exist. */
  readonly stored: StoredContent | undefined;
  /** The packs that have it as plain text, although it is now to be encrypted. */
  readonly exposedIn: readonly string[];
}

/**
 * Creates a snapshot. A file that cannot be read, or a gap in a listing, is reported and counted in `unreadable`; after
 * any other failure, there is no snapshot.
 */
export async function createSnapshot(run: BackupRun, cluster: QuorumFs, options: CreateOptions): Promise<CreateResult> {
  const { call, clock } = run;
  const startedAt = isoTime(clock.wallMs());
  const status = await cluster.status(call);
  const named = [...new Set(options.buckets)].sort();
  const infos = await (named.length === 0
    ? cluster.buckets.list(call)
    : Promise.all(named.map((name) => cluster.buckets.info(name, call))));
  const names = infos.map(({ name }) => name);
  // The list leaves out the buckets in which the key has no right.
  const mayMissBuckets = named.length === 0 && status.key?.allow.every((rule) => !rule.endsWith(":*"));
  const selection = mayMissBuckets ? names.toSorted() : named;
  if (mayMissBuckets) run.reporter.note(`this key may not see all buckets, so the backup has only ${names.join(", ")}`);
  const access = options.secrets && (await saveKeys(run, cluster, options.secrets).catch(addPermissionAdvice));
  const repository = await Repository.openOrCreate(run.place);
  return withLock(run, "create", async (lock) => {
    await refuseOwnBucket(run, cluster, { names, lock });
    const [parent] = await repository.snapshots();
    const checkpoint = await repository.readCheckpoint();
    const indexes = new Map(checkpoint.map(({ name, pages }) => [name, pages]));
    if (options.full) for (const name of names) indexes.delete(name);
    else await addNewestIndexes(repository, names, indexes);
    const packs = options.full ? new Map<string, number>() : await repository.packs();
    const key = options.secretsKey && new ContentKey(options.secretsKey);
    const isAnyDiskEncrypted = cluster.buckets.areEncrypted("some") && (key !== undefined || !options.allowsPlaintext);
    const copier = new Copier({ run, cluster, repository, lock, packs, indexes, key, isAnyDiskEncrypted });
    const moments = new Moments({ run, cluster, clusterId: status.clusterId, lock, live: options.live });
    await moments.deleteLeftovers();
    const buckets: SavedBucket[] = [];
    for (const info of infos) {
      const {
        name,
        id: _id,
        createdAt: _createdAt,
        full: _full,
        policy: _policy,
        snapshots: _snapshots,
        settingsRevision,
        ...settings
      } = info;
      const documents =
        settingsRevision === undefined ? undefined : (await cluster.buckets.settings(name, call)).settings;
      const index = await moments.read(info, (readAs) => copier.copyBucket(info, readAs));
      buckets.push({ name, settings, ...(documents && { documents }), ...index });
    }
    const failed = buckets.filter(({ live }) => live?.isFailure);
    for (const note of liveNotes(failed)) {
      const message = `${note}; mend that, or accept it with --live`;
      run.reporter.problem(new QuorumError({ code: "precondition_failed", message }));
    }
    for (const note of options.live ? [] : liveNotes(buckets.filter((one) => !failed.includes(one))))
      run.reporter.note(note);
    const { unreadable, copied, writer } = copier;
    const hasPolicies =
      access?.hasPolicies ||
      buckets.some(({ name, documents }) => documents?.policy !== undefined && !isBasicPolicy(documents.policy, name));
    const snapshot: Snapshot = {
      requires: [
        ...(infos.some(({ versioning }) => versioning) ? [versionsFeature] : []),
        ...(hasPolicies ? [policiesFeature] : []),
        ...(copier.hasEnvelopes ? [envelopesFeature] : []),
        ...(copier.hasSealed ? [sealedFeature] : []),
        ...(copier.hasHidden ? [hiddenFeature] : []),
      ],
      startedAt,
      ...(parent && { parent: parent.id }),
      clusterId: status.clusterId,
      selection,
      unreadable,
      ...access?.saved,
      buckets,
    };
    await lock.renew();
    const id = await repository.writeSnapshot(snapshot, parent);
    const otherIndexes = selection.length === 0 ? [] : checkpoint.filter(({ name }) => !names.includes(name));
    // Ignore failures: a leftover checkpoint only costs time.
    await repository.writeCheckpoint(otherIndexes).catch(() => undefined);
    return { ...summaryOf(id, snapshot), copied, addedBytes: writer.addedBytes, isWhole: isWhole(snapshot) };
  });
}

/**
 * Refuses to back up a bucket into itself, which is possible through this cluster's own gateway. Each snapshot would
 * contain all earlier ones.
 */
async function refuseOwnBucket(
  { place, call }: BackupRun,
  cluster: QuorumFs,
  { names, lock }: { readonly names: readonly string[]; readonly lock: Lock },
): Promise<void> {
  const bucket = names.find((name) => place.s3Prefix?.startsWith(`${name}/`));
  // Another store may have a bucket of the same name. It is this cluster only if our lock file shows up in it.
  if (bucket === undefined || !(await unlessMissing(cluster.stat(`${place.s3Prefix}${lock.name}`, call)))) return;
  throw invalidArgument(`${place.url} is in bucket ${bucket} of this same cluster; name the other buckets`);
}

async function addNewestIndexes(
  repository: Repository,
  names: readonly string[],
  indexes: Map<string, readonly Page[]>,
): Promise<void> {
  for (const name of await repository.snapshots()) {
    if (names.every((bucket) => indexes.has(bucket))) return;
    const snapshot = await repository.readSnapshot(name).catch(rethrowUnlessCorrupt);
    for (const { name: bucket, pages } of snapshot instanceof QuorumError ? [] : snapshot.buckets) {
      if (names.includes(bucket) && !indexes.has(bucket)) indexes.set(bucket, pages);
    }
  }
}

interface CopierDeps {
  readonly run: BackupRun;
  readonly cluster: QuorumFs;
  readonly repository: Repository;
  readonly lock: Lock;
  /** The sizes of the existing packs, by id. */
  readonly packs: Map<string, number>;
  /** The newest known index of each bucket. */
  readonly indexes: Map<string, readonly Page[]>;
  readonly key: ContentKey | undefined;
  /** False also if that may be ignored. */
  readonly isAnyDiskEncrypted: boolean;
}

class Copier {
  readonly writer: PackWriter;
  copied = 0;
  unreadable = 0;
  hasEnvelopes = false;
  hasSealed = false;
  hasHidden = false;
  readonly #deps: CopierDeps;
  readonly #memory = new Semaphore({ unitsMax: packsAtOnce * packBytesMax });
  readonly #intactPages = new Set<string>();
  #checkpointAtMs = -Infinity;

  constructor(deps: CopierDeps) {
    this.#deps = deps;
    this.writer = new PackWriter(deps.run, deps.packs);
  }

  async copyBucket(info: BucketInfo, readAs: string | undefined): Promise<Pick<SavedBucket, "pages" | "gaps">> {
    const bucket = info.name;
    const { run, cluster, repository, lock, indexes } = this.#deps;
    const earlierPages = indexes.get(bucket) ?? [];
    const pages: Page[] = [];
    const found = new ListingGaps((gap) => run.reporter.problem(gapError(bucket, [gap])));
    const options = { ...run.call, onGap: found.add };
    const histories =
      readAs === undefined
        ? listHistories(cluster, info, options)
        : listHistoriesAt(cluster, { ...info, readAs }, options);
    let [leftOut, incomplete] = [0, 0];
    for await (const batch of this.#batches(info, histories, earlierPages)) {
      lock.check();
      const copiedBefore = this.copied;
      const entries = await this.#store(info, batch);
      leftOut += entries.filter(({ error }) => error === plaintextAdvice).length;
      incomplete += entries.filter(({ lacksAttributes, error }) => lacksAttributes && error === undefined).length;
      this.hasSealed ||= entries.some(({ sealed }) => sealed);
      this.hasEnvelopes ||= entries.some(({ attributes }) => s3EnvelopeAttribute in attributes);
      if (entries.length === 0) continue;
      const page = await repository.writePage(entries, this.#intactPages);
      pages.push(page);
      if (this.copied === copiedBefore || run.clock.nowMs() - this.#checkpointAtMs < checkpointEveryMs) continue;
      // The pages may overlap; a cursor skips repeated paths.
      indexes.set(bucket, [...pages, ...earlierPages.filter(({ last }) => comparePaths(last, page.last) > 0)]);
      await repository.writeCheckpoint([...indexes].map(([name, bucketPages]) => ({ name, pages: bucketPages })));
      this.#checkpointAtMs = run.clock.nowMs();
    }
    indexes.set(bucket, pages);
    const gaps = found.all;
    this.unreadable += gaps.length + leftOut + incomplete;
    if (incomplete > 0) {
      this.hasHidden = true;
      const message = `saved ${countText(incomplete, "file")} of ${bucket} without the tags or the ACL, which this key may not read; ${hiddenAttributesAdvice}`;
      run.reporter.problem(new QuorumError({ code: "permission_denied", message }));
    }
    if (leftOut > 0) {
      const message = `left out ${countText(leftOut, "file")} of ${bucket}, since ${plaintextAdvice}`;
      run.reporter.problem(new QuorumError({ code: "precondition_failed", message }));
    }
    return { pages, ...(gaps.length > 0 && { gaps }) };
  }

  #needsKey({ encryption }: BucketInfo, file: ListedFile): boolean {
    return reliesOnDisks(file, { encryption, isAnyDiskEncrypted: this.#deps.isAnyDiskEncrypted });
  }

  async *#batches(
    info: BucketInfo,
    histories: AsyncIterable<History<ListedFile>>,
    earlierPages: readonly Page[],
  ): AsyncGenerator<readonly Candidate[]> {
    const { packs, key } = this.#deps;
    const cursor = new Cursor(historiesOf(this.#entriesOf(earlierPages)));
    let [batch, textBytes, copyBytes]: [Candidate[], number, number] = [[], 0, 0];
    const isIntact = ({ error, content }: Entry): boolean =>
      error === undefined && content.every(({ pack, offset, length }) => offset + length <= (packs.get(pack) ?? 0));
    for await (const { path, versions } of histories) {
      const entries = (await cursor.find(path))?.versions.filter(isIntact);
      const byEtag = new Map(entries?.map((entry) => [entry.etag, entry]));
      for (const file of versions) {
        const earlier = file.isDeleteMarker ? noContent : byEtag.get(file.etag);
        const needsKey = this.#needsKey(info, file);
        const fits = earlier?.sealed ? earlier.sealed.key === key?.fingerprint : !needsKey;
        const stored = fits ? earlier : undefined;
        const exposedIn = needsKey && earlier && !earlier.sealed ? earlier.content.map(({ pack }) => pack) : [];
        batch.push({ file, stored, exposedIn });
        const extents = Math.ceil(file.size / packBytesMax);
        textBytes += entryTextBytes + path.length + JSON.stringify(file.attributes).length + extentTextBytes * extents;
        copyBytes += stored ? 0 : file.size;
      }
      const isBoundary = crc32(Buffer.from(path)) % pageFilesMean === 0;
      if (!isBoundary && textBytes < pageTextMax && copyBytes < pageCopyBytesMax) continue;
      yield batch;
      [batch, textBytes, copyBytes] = [[], 0, 0];
    }
    yield batch;
  }

  /** The entries of earlier pages. A damaged page is skipped, so its files are copied again. */
  async *#entriesOf(pages: readonly Page[]): AsyncGenerator<Entry> {
    for (const page of pages) {
      const entries = await this.#deps.repository.readPage(page).catch(rethrowUnlessCorrupt);
      if (entries instanceof QuorumError) continue;
      this.#intactPages.add(page.id);
      yield* entries;
    }
  }

  async #store(info: BucketInfo, batch: readonly Candidate[]): Promise<Entry[]> {
    const { run, packs } = this.#deps;
    const usedBytesByPack = new Map<string, number>();
    for (const { pack, length } of batch.flatMap(({ stored }) => stored?.content ?? [])) {
      usedBytesByPack.set(pack, (usedBytesByPack.get(pack) ?? 0) + length);
    }
    for (const pack of batch.flatMap(({ exposedIn }) => exposedIn)) usedBytesByPack.delete(pack);
    // Files in a mostly unused pack are copied again, so that `prune` can delete the pack later.
    const isMostlyUsed = (pack: string): boolean => 2 * (usedBytesByPack.get(pack) ?? 0) >= (packs.get(pack) ?? 0);
    const entries = new Array<Entry | undefined>(batch.length);
    await inParallel(batch.entries(), run, async ([index, { file, stored }]) => {
      const isReused = stored?.content.every(({ pack }) => isMostlyUsed(pack));
      if (isReused) countSkipped(run, file.size);
      entries[index] = stored && isReused ? entryOf(file, stored) : await this.#copy(info, file, stored);
    });
    await this.writer.flush();
    return entries.filter((entry) => entry !== undefined);
  }

  /** @returns undefined if the file was deleted meanwhile */
  async #copy(info: BucketInfo, listed: ListedFile, stored: StoredContent | undefined): Promise<Entry | undefined> {
    const { run, cluster } = this.#deps;
    const release = await this.#memory.acquire(Math.min(listed.size, packBytesMax));
    try {
      const read = (versionId?: string) => cluster.read(listed.name, { ...run.call, versionId, ciphertext: true });
      const source = await (listed.isInSnapshot ? read() : unlessMissing(read(listed.versionId)));
      if (!source) return undefined;
      const { file, content } = source;
      // By what was read, which may be newer than the listing.
      const add = (body: Bytes) => this.#add(body, { size: file.size, needsKey: this.#needsKey(info, file) });
      const newContent = await (content ? add([content]) : consuming(source.body, add));
      if (!newContent) return failedEntry(listed, plaintextAdvice);
      run.reporter.detail(`copied ${info.name}/${file.path}`);
      this.copied += 1;
      const { attributes, hasHiddenAttributes } = file;
      return entryOf(listed.isInSnapshot ? { ...listed, attributes, hasHiddenAttributes } : file, newContent);
    } catch (thrown) {
      const error = rethrowUnlessCorrupt(thrown);
      // With `stored`, the file was only being moved out of a mostly unused pack, so keep its earlier copy.
      if (stored) return entryOf(listed, stored);
      run.reporter.problem(error);
      this.unreadable += 1;
      return failedEntry(listed, error.message);
    } finally {
      run.progress.files += 1;
      release();
    }
  }

  /** @returns undefined if the content needs a key, and there is none */
  async #add(body: Bytes, { size, needsKey }: { size: number; needsKey: boolean }): Promise<StoredContent | undefined> {
    const { run, key } = this.#deps;
    if (!needsKey) return this.writer.add(size, body);
    if (!key) return undefined;
    const hash = createHash("sha256");
    async function* hashed(): AsyncGenerator<Uint8Array> {
      for await (const bytes of body) {
        hash.update(bytes);
        yield bytes;
      }
    }
    const stored = await this.writer.add(ciphertextSizeOf(size), key.seal(hashed(), size, run.random));
    return { ...stored, sha256: hash.digest("hex"), sealed: { key: key.fingerprint, sha256: stored.sha256 } };
  }
}

function failedEntry(file: ListedFile, error: string): Entry {
  return { ...entryOf(file, { sha256: "", content: [] }), error };
}

function entryOf(file: ListedFile, stored: StoredContent): Entry {
  const { path, size, etag, version, modifiedAt, attributes, versionId, isDeleteMarker, lock } = file;
  const retention = lock?.retention && { mode: lock.retention.mode, until: lock.retention.until.toISOString() };
  return {
    ...{ path, size, etag, version, modifiedAt: modifiedAt.toISOString(), attributes },
    ...(file.hasHiddenAttributes && { lacksAttributes: true }),
    sha256: stored.sha256,
    content: stored.content,
    ...(stored.sealed && { sealed: stored.sealed }),
    ...(versionId !== undefined && { versionId }),
    ...(isDeleteMarker && { deleteMarker: true }),
    ...(retention && { retention }),
    ...(lock?.legalHold && { legalHold: true }),
  };
}
