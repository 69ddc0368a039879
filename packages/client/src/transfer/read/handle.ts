/** Reads one version of a file at any offset, with one vote for all reads. */
import { hasEnvelope, keyNeededError, QuorumError, s3EnvelopeAttribute } from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import type { FileHandle, FileInfo } from "../../model/file.js";
import { checkTimeout } from "../../operation/call-options.js";
import type { TransferContext, TransferScope } from "../context.js";
import { Lifetime } from "../lifetime.js";
import { type ChunkedFile, Download, type FileRange, locateChunks } from "./download.js";
import { type GetCall, overwrittenOr, rangeOf } from "./get.js";
import { LeaseRenewal } from "./lease.js";
import { decryptingReader, findWithKey, type RangeReader, shownFile } from "./decryption.js";

// How many sequential readers can share one handle without losing their read-ahead.
const runsMax = 4;
// A sequential reader prefetches this many times what it has read so far, so random reads waste nothing.
const readAheadFactor = 8;

export async function openHandle(context: TransferContext, name: string, call: GetCall): Promise<FileHandle> {
  const { calls, lifetimes } = context;
  const timeoutMs = checkTimeout(call.timeoutMs);
  const found = await findWithKey(context, name, call);
  const { file, key } = found;
  // A handle takes no key from its caller, whatever options an untyped caller passes.
  if (hasEnvelope(file) && !key) throw keyNeededError(name, file.attributes[s3EnvelopeAttribute]);
  // Lasts until the handle or the client is closed. The signal applies only to the opening.
  const lifetime = lifetimes.start(`open ${name}`, undefined);
  const open = async (opening: Lifetime): Promise<RangeReader> => {
    opening.check();
    if (found.kind === "inline")
      return async ({ offset, length }) => Buffer.from(found.bytes.subarray(offset, offset + length));
    const chunks = { ...(await locateChunks(context, found, { timeoutMs, lifetime: opening })), timeoutMs, lifetime };
    opening.check();
    // Renews by itself until the handle's lifetime ends.
    new LeaseRenewal(context, { ...chunks, mayIdle: true });
    const reader = new ChunkReader(context, file, chunks);
    return (range, signal) => reader.read(range, signal);
  };
  const readRange = await lifetimes
    .run(`open ${name}`, call.signal, open)
    .then((readStored) => (key ? decryptingReader(file, key, readStored) : readStored))
    .catch(async (thrown: unknown) => {
      const error = QuorumError.from(thrown);
      lifetime.end(error);
      throw await overwrittenOr(calls, file, { error, timeoutMs });
    });
  const close = (): void =>
    lifetime.end(new QuorumError({ code: "cancelled", message: `the handle of ${file.name} was closed` }));
  const shown = shownFile(found);
  return {
    file: shown,
    async read({ signal, ...range }) {
      lifetime.check();
      return readRange(rangeOf(shown, range), signal);
    },
    close,
    [Symbol.dispose]: close,
  };
}

/** A sequence of contiguous reads. */
interface Run {
  readonly start: number;
  readonly lifetime: Lifetime;
  position: number;
  download?: Download;
  /** The unread remainder of the download's last fragment. */
  rest?: Uint8Array | undefined;
}

class ChunkReader {
  readonly #context: TransferContext;
  readonly #file: FileInfo;
  readonly #chunks: ChunkedFile & TransferScope;
  /** The runs that no read is using, least recently used first. */
  readonly #idle: Run[] = [];

  constructor(context: TransferContext, file: FileInfo, chunks: ChunkedFile & TransferScope) {
    this.#context = context;
    this.#file = file;
    this.#chunks = chunks;
  }

  async read({ offset, length }: FileRange, signal: AbortSignal | undefined): Promise<Uint8Array> {
    const run = this.#takeRun(offset);
    const cancel = (): void =>
      run.lifetime.end(new QuorumError({ code: "cancelled", message: `reading ${this.#file.name} was cancelled` }));
    signal?.addEventListener("abort", cancel);
    if (signal?.aborted) cancel();
    try {
      const bytes = await this.#readRun(run, length);
      if (this.#idle.push(run) > runsMax) this.#idle.shift()?.lifetime.done();
      return bytes;
    } catch (thrown) {
      run.lifetime.done();
      const { timeoutMs } = this.#chunks;
      throw await overwrittenOr(this.#context.calls, this.#file, { error: QuorumError.from(thrown), timeoutMs });
    } finally {
      signal?.removeEventListener("abort", cancel);
    }
  }

  #takeRun(offset: number): Run {
    const index = this.#idle.findIndex(({ position, lifetime }) => position === offset && !lifetime.ended);
    const [run] = index < 0 ? [] : this.#idle.splice(index, 1);
    if (run) return run;
    const lifetime = new Lifetime();
    lifetime.finally(this.#chunks.lifetime.onEnd((error) => lifetime.end(error)));
    return { start: offset, position: offset, lifetime };
  }

  async #readRun(run: Run, length: number): Promise<Uint8Array> {
    let bytes: Uint8Array | undefined;
    for (let filled = 0; filled < length;) {
      const missing = length - filled;
      const fragment = run.rest ?? (await this.#nextFragment(run, missing));
      const taken = fragment.subarray(0, missing);
      run.position += taken.length;
      // Large sequential reads usually match the fragments that arrive, which saves a copy.
      if (!run.rest && filled === 0 && fragment.length === length) return fragment;
      (bytes ??= plainBuffers.take(length)).set(taken, filled);
      filled += taken.length;
      run.rest = fragment.length > missing ? fragment.subarray(missing) : undefined;
      if (!run.rest) plainBuffers.giveBack(fragment);
    }
    return bytes ?? Buffer.alloc(0);
  }

  /** Starts another download when the last one has ended. */
  async #nextFragment(run: Run, missingBytes: number): Promise<Uint8Array> {
    for (;;) {
      const fragment = run.download?.take();
      if (fragment) return fragment;
      if (run.download && !run.download.isDone) {
        await run.download.changed();
        continue;
      }
      const wantedBytes = missingBytes + readAheadFactor * (run.position - run.start);
      const range = rangeOf(this.#file, { offset: run.position, length: wantedBytes });
      run.lifetime.check();
      const modifiedAtMs = this.#file.modifiedAt.getTime();
      run.download = new Download(this.#context, { ...this.#chunks, range, modifiedAtMs, lifetime: run.lifetime });
    }
  }
}
