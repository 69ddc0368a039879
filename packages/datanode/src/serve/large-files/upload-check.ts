/**
 * Checks, before the vote, that every chunk in a manifest is durable. A version with missing chunks would be
 * unreadable, and the vote cannot detect that.
 *
 * Each new chunk must be on W of its replicas. The query also renews its lease, so it is not deleted during the vote.
 * Chunks reused from the base version were checked when that was written, and are kept while it is the newest version,
 * which the vote's condition guarantees.
 */
import {
  type CancelSignal,
  type ChunkRange,
  chunkRangesOf,
  type Condition,
  type Extent,
  invalidArgument,
  type Manifest,
  sameBytes,
  Semaphore,
  type Value,
} from "@quorumfs/core";
import type { TagCheck } from "@quorumfs/security";
import type { VersionHistory } from "../../content/files/history.js";
import type { FileRequest } from "../../vote/coordinator/operations.js";
import { foreignExtentIn } from "./foreign-extent.js";
import type { CurrentFiles } from "../../content/files/current-file.js";
import type { DurabilityCheck } from "./durability-check.js";
import type { ManifestPages } from "../../content/files/manifest-pages.js";
import { receiptsIn } from "../../store/chunks/retention/receipt.js";
import { checkUploads, type UploadNames, uploadOf } from "./manifest-uploads.js";
import { uploadName } from "../../store/chunks/chunk-key.js";

export interface UploadCheckRequest extends FileRequest, UploadNames {
  readonly manifest: Manifest;
  /** Size of the file. */
  readonly size: number;
  readonly condition: Condition;
  /** Decides whether the caller may reuse chunks of an existing version. */
  readonly checkBase?: TagCheck | undefined;
}

export type UploadVerdict =
  /** All referenced chunks are durable; `ranges` lists them. */
  | { readonly kind: "durable"; readonly ranges: readonly ChunkRange[] }
  /** The file has a newer version than the base version, so the condition can no longer hold. */
  | { readonly kind: "superseded" }
  /** The base version does not exist. `currentVersion` is 0 if the file does not exist either. */
  | { readonly kind: "base_missing"; readonly currentVersion: number };

// Each check holds a few hundred KiB at most. Queued checks are already bounded by admission control.
const checksMax = 32;
// Checking the extents of a 5 TiB file takes about 30 MiB.
const pagedChecksMax = 1;

export class UploadCheck {
  readonly #options: UploadCheckOptions;
  readonly #checks = new Semaphore({ unitsMax: checksMax });
  readonly #pagedChecks = new Semaphore({ unitsMax: pagedChecksMax });

  constructor(options: UploadCheckOptions) {
    this.#options = options;
  }

  /**
   * @throws QuorumError `invalid_argument`: the manifest contradicts itself or the version it builds on; `unavailable`:
   *   a chunk is not durable, which the message names; `cancelled` by `signal`
   */
  check(request: UploadCheckRequest, signal: CancelSignal): Promise<UploadVerdict> {
    const checks = request.manifest.pages ? this.#pagedChecks : this.#checks;
    return checks.run(() => this.#check(request, signal), signal);
  }

  /**
   * Checks a file of one new chunk by its receipts, without asking anybody.
   *
   * @returns its chunk; undefined if {@link check} has to decide
   */
  checkReceipts(request: Omit<UploadCheckRequest, "size">, receipts: Uint8Array): readonly ChunkRange[] | undefined {
    const { manifest } = request;
    const [extent] = manifest.extents;
    if (request.checkBase) return undefined;
    if (!extent || manifest.extents.length > 1 || manifest.pages || !sameBytes(extent.upload, uploadOf(request)))
      return undefined;
    return this.#options.durability.isProved(request, extent, receiptsIn(receipts))
      ? chunkRangesOf(manifest)
      : undefined;
  }

  async #check(request: UploadCheckRequest, signal: CancelSignal): Promise<UploadVerdict> {
    const { manifest, size, bucket, path } = request;
    const { durability, pages } = this.#options;
    const owner = { bucket: bucket.id, path };
    if (manifest.pages) await durability.check(request, [manifest.pages], signal);
    const extents = manifest.pages ? await pages.extentsOf(owner, { manifest, size }, signal) : manifest.extents;
    if (manifest.pages) checkUploads({ ...manifest, extents }, request);
    const ownExtents = extents.filter(({ upload }) => sameBytes(upload, uploadOf(request)));
    const verdict = ownExtents.length < extents.length && (await this.#checkReusedChunks(request, extents, signal));
    if (verdict) return verdict;
    await durability.check(request, ownExtents, signal);
    if (request.checkBase) await this.#checkOwnUpload(request, request.checkBase, signal);
    return { kind: "durable", ranges: chunkRangesOf(manifest, extents) };
  }

  /** Callers choose their request ids. One that the file has forgotten could claim the upload of a forbidden version. */
  async #checkOwnUpload(request: UploadCheckRequest, checkTags: TagCheck, signal: CancelSignal): Promise<void> {
    const { history, current } = this.#options;
    const check = async (version: Value | undefined): Promise<void> => {
      const refusal = version && checkTags(version);
      if (!refusal) return;
      const { ranges } = await current.open(request, version, signal);
      if (ranges.some(({ upload }) => sameBytes(upload, uploadOf(request)))) throw refusal;
    };
    const head = (await history.read(request, { withContent: true, signal }))?.value;
    await check(head);
    const deadlineMs = () => request.deadlineMs;
    for await (const entry of history.largeEntries(request, head, { deadlineMs, signal })) await check(entry);
  }

  /** @returns a verdict if the rest of the check can be skipped */
  async #checkReusedChunks(
    request: UploadCheckRequest,
    extents: readonly Extent[],
    signal: CancelSignal,
  ): Promise<UploadVerdict | undefined> {
    const { condition } = request;
    if (condition.kind !== "version") return undefined;
    const current = await this.#options.current.read(request, signal);
    const currentVersion = current?.value.version.counter ?? 0;
    if (currentVersion > condition.counter) return { kind: "superseded" };
    if (!current || currentVersion < condition.counter) return { kind: "base_missing", currentVersion };
    const refusal = request.checkBase?.(current.value);
    if (refusal) throw refusal;
    const foreignExtent = foreignExtentIn(extents, { own: uploadOf(request), current: current.extents });
    if (!foreignExtent) return undefined;
    throw invalidArgument(
      `chunks ${foreignExtent.first} to ${foreignExtent.first + foreignExtent.checksums.length - 1} of upload ` +
        `${uploadName(foreignExtent.upload)} are not part of version ${condition.counter}; reuse only chunks of that version`,
    );
  }
}

export interface UploadCheckOptions {
  readonly durability: DurabilityCheck;
  readonly pages: ManifestPages;
  readonly current: CurrentFiles;
  readonly history: VersionHistory;
}
