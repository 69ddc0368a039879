/**
 * Uploads in parts. The client keeps no state: the chunks of all parts belong to one upload, whose id is the request id
 * of the final mutation, and callers keep the part descriptions. Any process can thus continue any upload.
 */
import { type ChunkRange, type NodeFailure, parseFileName, QuorumError, type Extent } from "@quorumfs/core";
import { ContentProof } from "@quorumfs/security";
import { attributesOf, lockOf, mutationOf } from "../../files/mutation-request.js";
import type { PutResult } from "../../model/file.js";
import { fromHex, toHex } from "../../model/hex.js";
import type { AbortedUpload, UnfinishedUploads } from "../../model/unfinished-upload.js";
import type { UploadedPart } from "../../model/uploaded-part.js";
import { checkTimeout } from "../../operation/call-options.js";
import type {
  CompleteUploadOptions,
  ListUploadsOptions,
  RenewUploadOptions,
  UploadOptions,
  UploadPartOptions,
} from "../../options.js";
import type { Uploads } from "../../quorumfs.js";
import { ownerOf, type TransferContext } from "../context.js";
import type { Lifetime } from "../lifetime.js";
import { fetchInventory } from "./inventory.js";
import { batchesOf } from "./repair.js";
import { completeUpload, extentsOfParts, type PartScope, uploadOf } from "./complete.js";
import { ContentReader } from "./content.js";
import {
  checkPartNumber,
  checkParts,
  partBytesMax,
  partTooLargeError,
  describeChunks,
  firstIndexOf,
  checksumListOf,
} from "./part-description.js";
import { abortUpload, listUploads, type UploadsContext } from "./unfinished.js";
import { type Upload, type NextPiece, incrementalSha256, uploadContent } from "./upload.js";

/** Runs a transfer that ends with its signal or the client. */
export type RunTransfer = <Result>(
  title: string,
  signal: AbortSignal | undefined,
  action: (lifetime: Lifetime) => Promise<Result>,
) => Promise<Result>;

export class PartUploads implements Uploads {
  readonly #context: UploadsContext;
  readonly #runTransfer: RunTransfer;

  constructor(context: UploadsContext, runTransfer: RunTransfer) {
    this.#context = context;
    this.#runTransfer = runTransfer;
  }

  async part(name: string, options: UploadPartOptions): Promise<UploadedPart> {
    const { number, content, size } = options;
    checkPartNumber(number);
    return this.#withScope(name, options, async (scope) => {
      const reader = new ContentReader(`part ${number} of ${name}`, content, { size });
      try {
        return await storePart(this.#context, scope, { number, reader });
      } finally {
        reader.close();
      }
    });
  }

  async complete(name: string, options: CompleteUploadOptions): Promise<PutResult> {
    const { uploadId, signal, mayHaveRun = false } = options;
    const parts = checkParts(name, options.parts);
    const attributes = typeof options.attributes === "function" ? options.attributes : attributesOf(options.attributes);
    // Do not set `mayHaveRun`: a vote detects an earlier one with the same id anyway, and with the flag, a failed
    // condition would make the id, and so the parts, unusable for good.
    const mutationOptions = { ...options, requestId: uploadId, mayHaveRun: false };
    const mutation = mutationOf(name, mutationOptions, this.#context.random);
    const lock = lockOf(options.lock);
    try {
      return await this.#withScope(name, options, (scope) => {
        const call = { mutation, attributes, lock, timeoutMs: scope.timeoutMs, ...(signal && { signal }) };
        return completeUpload(this.#context, scope, parts, call);
      });
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      throw mayHaveRun && error.retryable ? unknownOutcomeError(name, error) : error;
    }
  }

  async renew(name: string, options: RenewUploadOptions): Promise<void> {
    const parts = options.parts && checkParts(name, options.parts);
    await this.#withScope(name, options, async (scope) => {
      const { upload, owner, lifetime } = scope;
      const extents = parts ? await extentsOfParts(this.#context, scope, parts) : [];
      const batches = [...batchesOf(extents)].map((batch) => batch.map(({ range }) => range));
      // A node has one lease for all chunks of an upload, so naming any chunk renews the lease unless it has expired.
      const firstChunk: readonly ChunkRange[] = [{ upload, first: 0, count: 1 }];
      for (const ranges of batches.length > 0 ? batches : [firstChunk]) {
        const { unreachable } = await lifetime.race(fetchInventory(this.#context, owner, ranges, { renew: true }));
        this.#checkRenewalQuorum(name, unreachable);
      }
    });
  }

  list(bucket: string, options: ListUploadsOptions = {}): Promise<UnfinishedUploads> {
    return listUploads(this.#context, bucket, options);
  }

  abort(name: string, options: UploadOptions): Promise<AbortedUpload> {
    return abortUpload(this.#context, name, options);
  }

  /** Each chunk is on W nodes, and at least one of them must have received the renewal. */
  #checkRenewalQuorum(name: string, unreachable: readonly NodeFailure[]): void {
    const { bucket } = parseFileName(name);
    const writeQuorum = this.#context.view().buckets.find((each) => each.name === bucket)?.writeQuorum ?? 1;
    if (unreachable.length < writeQuorum) return;
    throw new QuorumError({
      code: "unavailable",
      message: `${unreachable.length} DataNodes did not answer, so the lease on the parts of ${name} may not have been renewed; try again`,
      details: { nodes: unreachable },
    });
  }

  async #withScope<Result>(
    name: string,
    options: UploadOptions,
    action: (scope: PartScope) => Promise<Result>,
  ): Promise<Result> {
    const upload = fromHex(options.uploadId, { what: "uploadId", byteLength: 16 });
    const timeoutMs = checkTimeout(options.timeoutMs);
    parseFileName(name);
    return this.#runTransfer(`upload ${name}`, options.signal, async (lifetime) => {
      const owner = await ownerOf(this.#context, name, lifetime);
      return action({ name, upload, owner, timeoutMs, lifetime });
    });
  }
}

function unknownOutcomeError(name: string, cause: QuorumError): QuorumError {
  return new QuorumError({
    code: "unknown_outcome",
    message: `cannot tell whether the upload of ${name} was completed before (${cause.message}); complete it again`,
    details: cause.details,
    cause,
  });
}

/** Stores the content of one part as chunks of its upload. */

/** @throws QuorumError `unavailable` also if the part collided with an earlier one: send it again */
export async function storePart(
  context: TransferContext,
  scope: PartScope,
  { number, reader }: { readonly number: number; readonly reader: ContentReader },
): Promise<UploadedPart> {
  if ((reader.size ?? 0) > partBytesMax) throw partTooLargeError(number);
  const upload = uploadOf(context, scope);
  const hash = incrementalSha256();
  const first = firstIndexOf(number, context.random);
  let contentFailed = false;
  const contentProof = new ContentProof();
  const next = withProof(
    withSizeLimit(reader, number, () => (contentFailed = true)),
    contentProof,
  );
  try {
    const { extent, size } = await uploadContent(upload, next, { first, hash, size: reader.size });
    const listProof = new ContentProof();
    const list = await storeChecksumList(upload, extent, listProof);
    const proof = contentProof.text ?? listProof.text;
    return { number, size, etag: toHex(hash.digest()), chunks: describeChunks(extent, list), ...(proof && { proof }) };
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (contentFailed || error.code !== "invalid_argument") throw error;
    // The chunk indices collided with an earlier part's. With the largest parts, this happens in 1 % of resends.
    const message = `part ${number} of ${scope.name} collided with an earlier upload of the same part; send it again`;
    throw new QuorumError({ code: "unavailable", message, cause: error });
  }
}

async function storeChecksumList(
  upload: Upload,
  extent: Extent | undefined,
  proof: ContentProof,
): Promise<Extent | undefined> {
  const list = extent && checksumListOf(extent);
  if (!list) return undefined;
  proof.add(list);
  const pieces = [list];
  const first = extent.first + extent.checksums.length;
  return (await uploadContent(upload, async () => pieces.shift(), { first, size: list.length })).extent;
}

function withProof(next: NextPiece, proof: ContentProof): NextPiece {
  return async () => {
    const piece = await next();
    if (piece) proof.add(piece);
    return piece;
  };
}

/** @param onError called if the failure is caused by the content */
function withSizeLimit(reader: ContentReader, number: number, onError: () => void): NextPiece {
  let bytes = 0;
  return async () => {
    try {
      const piece = await reader.next();
      bytes += piece?.length ?? 0;
      if (bytes > partBytesMax) throw partTooLargeError(number);
      return piece;
    } catch (thrown) {
      onError();
      throw thrown;
    }
  };
}
