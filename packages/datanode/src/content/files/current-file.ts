import {
  type CancelSignal,
  CancelSource,
  type ChunkRange,
  chunkRangesOf,
  type Extent,
  QuorumError,
  type Value,
} from "@quorumfs/core";
import { decodeManifest } from "@quorumfs/rpc";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CancelOperation, Done, FileRequest, ReadResult } from "../../vote/coordinator/operations.js";
import type { ManifestPages } from "./manifest-pages.js";

/** The chosen version of a file and its chunks. */
export interface CurrentFile {
  /** The chosen value, which may be a tombstone. */
  readonly value: Value;
  /** The extents in the order of the file's bytes; empty if the file has no chunks. */
  readonly extents: readonly Extent[];
  /** All chunks that must be kept for this version, including manifest pages. */
  readonly ranges: readonly ChunkRange[];
}

/** Looks up the current version of a file and its chunks. */
export class CurrentFiles {
  readonly #coordinator: Coordinator;
  readonly #pages: ManifestPages;

  constructor(options: { readonly coordinator: Coordinator; readonly pages: ManifestPages }) {
    this.#coordinator = options.coordinator;
    this.#pages = options.pages;
  }

  /**
   * A linearizable read.
   *
   * @returns undefined if there is no such file now
   * @throws QuorumError `unavailable`, `quorum_unavailable`; `cancelled` by `signal`
   */
  async read(file: FileRequest, signal: CancelSignal): Promise<CurrentFile | undefined> {
    const request = { ...file, withContent: true, consistency: "linearizable" } as const;
    try {
      const { value } = await asPromise<ReadResult>((done) => this.#coordinator.read(request, done), signal);
      return await this.open(file, value, signal);
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (error.code === "not_found") return undefined;
      throw error;
    }
  }

  /** Lists the chunks of a value, reading its manifest pages if it has any. @param value must include its content */
  async open({ bucket, path }: FileRequest, value: Value, signal: CancelSignal): Promise<CurrentFile> {
    if (value.content.kind !== "manifest") return { value, extents: [], ranges: [] };
    const manifest = decodeManifest(value.content.bytes);
    const owner = { bucket: bucket.id, path };
    const extents = await this.#pages.extentsOf(owner, { manifest, size: value.size }, signal);
    return { value, extents, ranges: chunkRangesOf(manifest, extents) };
  }
}

/** Wraps a coordinator operation in a promise; `signal` cancels it. */
export function asPromise<Result>(
  begin: (done: Done<Result>) => CancelOperation,
  signal: CancelSignal,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    let ended = false;
    const cancel = begin((error, result) => {
      ended = true;
      signal.removeEventListener("abort", onAbort);
      if (result === undefined) reject(QuorumError.from(error));
      else resolve(result);
    });
    function onAbort(): void {
      cancel();
    }
    // If the operation ended synchronously, a listener added now would never be removed.
    if (ended) return;
    if (signal.aborted) cancel();
    else signal.addEventListener("abort", onAbort, { once: true });
  });
}

/** The inverse of {@link asPromise}. */
export function startCancellable<Result>(
  run: (signal: CancelSignal) => Promise<Result>,
  done: Done<Result>,
): CancelOperation {
  const cancelSource = new CancelSource();
  run(cancelSource).then(
    (result) => done(undefined, result),
    (thrown: unknown) => done(QuorumError.from(thrown), undefined),
  );
  return () => cancelSource.abort(undefined);
}
