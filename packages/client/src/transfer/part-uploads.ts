/**
 * Uploads in parts. The client keeps no state: the chunks of all parts belong to one upload, whose id is the request id
 * of the final mutation, and callers keep the part descriptions. Any process can thus continue any upload.
 */
import { type ChunkRange, type NodeFailure, parseFileName, QuorumError } from "@quorumfs/core";
import { attributesOf, lockOf, mutationOf } from "../files/mutation-request.js";
import type { PutResult } from "../model/file.js";
import { fromHex } from "../model/hex.js";
import type { AbortedUpload, UnfinishedUploads } from "../model/unfinished-upload.js";
import type { UploadedPart } from "../model/uploaded-part.js";
import { checkTimeout } from "../operation/call-options.js";
import type {
  CompleteUploadOptions,
  ListUploadsOptions,
  RenewUploadOptions,
  UploadOptions,
  UploadPartOptions,
} from "../options.js";
import type { Uploads } from "../quorumfs.js";
import { fetchInventory } from "./chunk-inventory.js";
import { ownerOf } from "./chunk-owner.js";
import { batchesOf } from "./chunk-repair.js";
import { completeUpload } from "./complete-upload.js";
import { ContentReader } from "./content-reader.js";
import type { Lifetime } from "./lifetime.js";
import { checkPartNumber, checkParts } from "./part-checks.js";
import { extentsOfParts } from "./part-extents.js";
import type { PartScope } from "./part-scope.js";
import { storePart } from "./store-part.js";
import { abortUpload, listUploads, type UploadsContext } from "./unfinished-uploads.js";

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
