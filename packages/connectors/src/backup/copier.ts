/**
 * Copies a bucket into a backup. It walks the bucket's listing in step with its earlier index, one page at a time, and
 * reads only the files whose etag has changed.
 */
import type { BucketInfo, QuorumFs, ReadResult } from "@quorumfs/client";
import {
  type ByteSource,
  comparePaths,
  type CopyJudgement,
  corrupt,
  countText,
  gapError,
  hasEnvelope,
  inlineBytesMax,
  isContentHash,
  ListingGaps,
  QuorumError,
  s3EnvelopeAttribute,
  Semaphore,
} from "@quorumfs/core";
import { ciphertextSizeOf, crc32, downloading, hashed, streamingHash } from "@quorumfs/platform";
import { hiddenAttributesAdvice } from "../hidden-attributes.js";
import { inParallel } from "../in-parallel.js";
import { unlessMissing } from "../unless-missing.js";
import { EarlierIndex } from "./earlier-index.js";
import { type Entry, type History, packBytesMax, type Page, type SavedBucket, totalOf } from "./format.js";
import { type ListedFile, listHistories, listHistoriesAt } from "./listing.js";
import type { Lock } from "./lock.js";
import { hasOwnPacks, packsAtOnce, PackWriter } from "./pack-writer.js";
import { type Repository, rethrowUnlessCorrupt, sha256 } from "./repository.js";
import { type BackupRun, countSkipped } from "./run.js";
import type { ContentKey } from "./sealed-content.js";

// A page ends at a path whose hash is a multiple of this, so a new file changes one page and does not shift the others.
const pageFilesMean = 2048;
// A page also ends at these limits, which bound its memory and the work that an interruption loses.
const pageTextMax = 8 * 1024 * 1024;
const pageCopyBytesMax = 256 * 1024 * 1024;
// Estimates of the text that a page needs for one entry, apart from its path and attributes, and for each extent.
const entryTextBytes = 400;
const extentTextBytes = 100;
const checkpointEveryMs = 5000;
/** Up to here, a second listing costs less than a snapshot. */
const relistedFilesMax = 2000;

type StoredContent = Pick<Entry, "sha256" | "content" | "sealed">;

const noContent: StoredContent = { sha256: sha256(Buffer.alloc(0)), content: [] };

type Index = Pick<SavedBucket, "pages" | "gaps">;

interface Candidate {
  readonly file: ListedFile;
  /** An earlier entry with the same content, all of whose packs exist. */
  readonly stored: StoredContent | undefined;
  /** The packs that have it as plain text, although it is now to be encrypted. */
  readonly exposedIn: readonly string[];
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
  readonly areDisksEncrypted: boolean;
  readonly judgement: CopyJudgement;
}

export class Copier {
  readonly writer: PackWriter;
  copied = 0;
  unreadable = 0;
  hasEnvelopes = false;
  hasSealed = false;
  hasHidden = false;
  readonly #deps: CopierDeps;
  readonly #memory = new Semaphore({ unitsMax: packsAtOnce * packBytesMax });
  readonly #turn = new Semaphore({ unitsMax: 1 });
  #checkpointAtMs = -Infinity;

  constructor(deps: CopierDeps) {
    this.#deps = deps;
    this.writer = new PackWriter(deps.run, deps.packs);
  }

  /** Copies one bucket at a time, which bounds the memory, and keeps each pack to one page. */
  copyBucket(info: BucketInfo, readAs: string | undefined): Promise<Index> {
    return this.#turn.run(() => this.#copyBucket(info, readAs));
  }

  /**
   * Spares a small bucket its snapshot if it has exactly the versions of an earlier backup, whose index then stands.
   * A listing can miss a new file that is being renamed, so it takes two.
   *
   * @returns undefined if anything differs, or is to be copied again
   */
  async reuseBucket(info: BucketInfo, pages: readonly Page[]): Promise<Index | undefined> {
    const { run, cluster } = this.#deps;
    const files = totalOf(pages, "files");
    if (files > relistedFilesMax) return undefined;
    const saved = (await Array.fromAsync(this.#entriesOf(pages))).flat();
    if (saved.length < files || saved.some(({ lacksAttributes }) => lacksAttributes)) return undefined;
    const isListedAsSaved = async (): Promise<boolean> => {
      let count = 0;
      for await (const batch of this.#batches(listHistories(cluster, info, run.call), [saved])) {
        const isReusable = this.#reuseTest(batch);
        for (const { file, stored } of batch) {
          if (!isReusable(stored) || JSON.stringify(entryOf(file, stored)) !== JSON.stringify(saved[count]))
            return false;
          count += 1;
        }
      }
      return count === files;
    };
    // The copy deals with a listing that fails.
    for (let round = 0; round < 2; round += 1) if (!(await isListedAsSaved().catch(() => false))) return undefined;
    this.#noteFeatures(saved);
    countSkipped(run, totalOf(pages, "bytes"), files);
    return { pages };
  }

  #noteFeatures(entries: readonly Entry[]): void {
    this.hasSealed ||= entries.some(({ sealed }) => sealed);
    this.hasEnvelopes ||= entries.some(({ attributes }) => s3EnvelopeAttribute in attributes);
  }

  async #copyBucket(info: BucketInfo, readAs: string | undefined): Promise<Index> {
    const bucket = info.name;
    const { run, cluster, repository, lock, indexes, judgement } = this.#deps;
    const earlierPages = indexes.get(bucket) ?? [];
    const pages: Page[] = [];
    const found = new ListingGaps((gap) =>
      judgement.lose({ part: "content", subject: "a range of files", message: gapError(bucket, [gap]).message }),
    );
    const options = { ...run.call, onGap: found.add };
    const histories =
      readAs === undefined
        ? listHistories(cluster, info, options)
        : listHistoriesAt(cluster, { ...info, readAs }, options);
    let incomplete = 0;
    for await (const batch of this.#batches(histories, this.#entriesOf(earlierPages))) {
      lock.check();
      const copiedBefore = this.copied;
      const entries = await this.#store(info, batch);
      incomplete += entries.filter(({ lacksAttributes, error }) => lacksAttributes && error === undefined).length;
      this.#noteFeatures(entries);
      if (entries.length === 0) continue;
      const page = await repository.writePage(entries);
      pages.push(page);
      if (this.copied === copiedBefore || run.clock.nowMs() - this.#checkpointAtMs < checkpointEveryMs) continue;
      // The pages may overlap; their reader skips repeated paths.
      indexes.set(bucket, [...pages, ...earlierPages.filter(({ last }) => comparePaths(last, page.last) > 0)]);
      await repository.writeCheckpoint([...indexes].map(([name, bucketPages]) => ({ name, pages: bucketPages })));
      this.#checkpointAtMs = run.clock.nowMs();
    }
    indexes.set(bucket, pages);
    const gaps = found.all;
    this.unreadable += gaps.length;
    if (incomplete > 0) {
      this.hasHidden = true;
      const message = `saved ${countText(incomplete, "file")} without the tags or the ACL, which this key may not read; ${hiddenAttributesAdvice}`;
      // The entry's mark keeps the protection: a restore leaves such a file out.
      const verdict = judgement.lose({ part: "tags", subject: `bucket ${bucket}`, message });
      if (verdict !== "allowed") this.unreadable += incomplete;
    }
    return { pages, ...(gaps.length > 0 && { gaps }) };
  }

  /** Readers get what only the disks encrypt as plain text. @returns undefined if the file is saved as it is read */
  #keyFor(file: ListedFile): ContentKey | undefined {
    const { key, areDisksEncrypted } = this.#deps;
    return areDisksEncrypted && file.size > 0 && !hasEnvelope(file) ? key : undefined;
  }

  async *#batches(
    histories: AsyncIterable<History<ListedFile>>,
    earlierPages: AsyncIterable<readonly Entry[]> | Iterable<readonly Entry[]>,
  ): AsyncGenerator<readonly Candidate[]> {
    const { packs, key } = this.#deps;
    const index = new EarlierIndex(earlierPages);
    let [batch, textBytes, copyBytes]: [Candidate[], number, number] = [[], 0, 0];
    const isIntact = ({ error, content }: Entry): boolean =>
      error === undefined && content.every(({ pack, offset, length }) => offset + length <= (packs.get(pack) ?? 0));
    for await (const { path, versions } of histories) {
      if (index.endsBefore(path)) await index.advanceTo(path);
      const entries = index.versionsOf(path).filter(isIntact);
      const byEtag = new Map(entries.map((entry) => [entry.etag, entry]));
      for (const file of versions) {
        const earlier = file.isDeleteMarker ? noContent : byEtag.get(file.etag);
        const needsKey = this.#keyFor(file) !== undefined;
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

  /** The entries of each earlier page. A damaged page is skipped, so its files are copied again. */
  async *#entriesOf(pages: readonly Page[]): AsyncGenerator<readonly Entry[]> {
    for (const page of pages) {
      const entries = await this.#deps.repository.readPage(page).catch(rethrowUnlessCorrupt);
      if (!(entries instanceof QuorumError)) yield entries;
    }
  }

  /** Files in a mostly unused pack are copied again, so that `prune` can delete the pack later. */
  #reuseTest(batch: readonly Candidate[]): (stored: StoredContent | undefined) => stored is StoredContent {
    const { packs } = this.#deps;
    const usedBytesByPack = new Map<string, number>();
    for (const { stored } of batch)
      for (const { pack, length } of stored?.content ?? [])
        usedBytesByPack.set(pack, (usedBytesByPack.get(pack) ?? 0) + length);
    for (const { exposedIn } of batch) for (const pack of exposedIn) usedBytesByPack.delete(pack);
    const isMostlyUsed = (pack: string): boolean => 2 * (usedBytesByPack.get(pack) ?? 0) >= (packs.get(pack) ?? 0);
    return (stored): stored is StoredContent => stored?.content.every(({ pack }) => isMostlyUsed(pack)) === true;
  }

  async #store(info: BucketInfo, batch: readonly Candidate[]): Promise<Entry[]> {
    const { run } = this.#deps;
    const isReusable = this.#reuseTest(batch);
    const entries = new Array<Entry | undefined>(batch.length);
    const small: [number, Candidate][] = [];
    const large: [number, Candidate][] = [];
    for (const [index, candidate] of batch.entries()) {
      const { file, stored } = candidate;
      if (isReusable(stored)) {
        countSkipped(run, file.size);
        entries[index] = entryOf(file, stored);
      } else (file.size <= inlineBytesMax ? small : large).push([index, candidate]);
    }
    run.call.signal.throwIfAborted();
    const copy = async ([index, { file, stored }]: [number, Candidate]): Promise<void> => {
      entries[index] = await this.#copy(info, file, stored);
    };
    await inParallel(small, { ...run, parallel: run.parallel * (run.smallFilesAsOne ?? 1) }, copy);
    await inParallel(large, run, copy);
    await this.writer.flush();
    return entries.filter((entry) => entry !== undefined);
  }

  /** @returns undefined if the file was deleted meanwhile */
  async #copy(info: BucketInfo, listed: ListedFile, stored: StoredContent | undefined): Promise<Entry | undefined> {
    const { run, cluster, judgement } = this.#deps;
    const release = await this.#memory.acquire(Math.min(listed.size, packsAtOnce * packBytesMax));
    try {
      const read = (versionId?: string) => cluster.read(listed.name, { ...run.call, versionId, ciphertext: true });
      const source = await (listed.isInSnapshot ? read() : unlessMissing(read(listed.versionId)));
      if (!source) return undefined;
      const { file } = source;
      // By what was read, which may be newer than the listing.
      const key = this.#keyFor(file);
      const newContent = await (key ? this.#addSealed(source, key) : this.#add(source));
      run.reporter.detail(`copied ${info.name}/${file.path}`);
      this.copied += 1;
      const { attributes, hasHiddenAttributes } = file;
      return entryOf(listed.isInSnapshot ? { ...listed, attributes, hasHiddenAttributes } : file, newContent);
    } catch (thrown) {
      const error = rethrowUnlessCorrupt(thrown);
      // With `stored`, the file was only being moved out of a mostly unused pack, so keep its earlier copy.
      if (stored) return entryOf(listed, stored);
      judgement.lose({ part: "content", subject: `${info.name}/${listed.path}`, message: error.message });
      this.unreadable += 1;
      return { ...entryOf(listed, { sha256: "", content: [] }), error: error.message };
    } finally {
      run.progress.files += 1;
      release();
    }
  }

  async #add(source: ReadResult): Promise<StoredContent> {
    const { name, size, etag } = source.file;
    const known = isContentHash(etag) ? etag : undefined;
    const add = (content: ByteSource) => this.writer.add(content, { size, sha256: known });
    const stored = await downloading(source, add, { checksHash: !hasOwnPacks(size) });
    if (known === undefined || stored.sha256 === known) return stored;
    throw corrupt(`the content of ${name} does not match its SHA-256`);
  }

  #addSealed(source: ReadResult, key: ContentKey): Promise<StoredContent> {
    const { run } = this.#deps;
    const { size, etag } = source.file;
    return downloading(source, async (content) => {
      // The download checks an etag that is a digest.
      using hash = isContentHash(etag) ? undefined : streamingHash("sha256", size);
      const sealed = key.seal(hash ? hashed(content, hash) : content, size, run.random);
      const stored = await this.writer.add(sealed, { size: ciphertextSizeOf(size) });
      const digest = hash ? (await hash.digest()).toString("hex") : etag;
      return { ...stored, sha256: digest, sealed: { key: key.fingerprint, sha256: stored.sha256 } };
    });
  }
}

function entryOf(file: ListedFile, stored: StoredContent): Entry {
  const { path, size, etag, version, modifiedAt, attributes, versionId, isDeleteMarker, lock } = file;
  const retention = lock?.retention && { mode: lock.retention.mode, until: lock.retention.until.toISOString() };
  return {
    path,
    size,
    etag,
    version,
    modifiedAt: modifiedAt.toISOString(),
    attributes,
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
