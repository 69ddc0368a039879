/**
 * A put that uploads while a program writes sequentially, so that only the last chunk and the vote remain for the
 * close. Other machines see nothing before that vote. The draft keeps every byte, so a put that fails or is cancelled
 * can be repeated from it.
 */
import type { FileInfo } from "@quorumfs/client";
import { bulkFragmentBytesMax, type ByteSink, chunkBytesMax, QuorumError } from "@quorumfs/core";
import type { Draft, ReadBase } from "./draft.js";
import { type Errno, refusalOf } from "./errno.js";
import type { Call, Content } from "./remote.js";

const noBase: ReadBase = () => Promise.reject(new Error("a sequential draft has no stored version to read"));

// The last chunk waits until it is complete, and with encryption, so does the one before it.
const heldBackBytesMax = 2 * chunkBytesMax + bulkFragmentBytesMax;

export class StreamingPut {
  readonly #draft: Draft;
  readonly #cancelled = new AbortController();
  readonly #result: Promise<FileInfo>;
  /** The call that waits in `finish`. Once it is set, the draft no longer changes. */
  #closing: Call | undefined;
  /**
   * Resumes the readers that wait for more content. There can be several, since each attempt of the put has its own.
   */
  readonly #waiting: (() => void)[] = [];
  /** Set once the cluster has refused the put. */
  refusal: Errno | undefined;
  /** How much of the draft the cluster has. */
  sentBytes = 0;
  #hasFailed = false;

  constructor(draft: Draft, put: (content: Content, call: Call) => Promise<FileInfo>) {
    this.#draft = draft;
    const onProgress: Call["onProgress"] = (progress) => {
      if (progress) this.sentBytes = progress.bytes;
      this.#closing?.onProgress();
    };
    this.#result = put(() => ({ writeTo: (sink) => this.#writeTo(sink) }), {
      signal: this.#cancelled.signal,
      onProgress,
    });
    this.#result.catch((thrown: unknown) => {
      this.refusal = refusalOf(thrown);
      this.sentBytes = 0;
      this.#hasFailed = true;
    });
  }

  /** Whether it will send more even if the draft does not grow. */
  get isBehind(): boolean {
    return !this.#hasFailed && this.#draft.size - this.sentBytes > heldBackBytesMax;
  }

  /** Call this when the draft has grown. */
  wake(): void {
    for (const resume of this.#waiting.splice(0)) resume();
  }

  /**
   * Sends the rest and stores the version.
   *
   * @returns undefined if the put has failed without effect
   * @throws QuorumError `unknown_outcome`, `cancelled`
   */
  async finish(call: Call): Promise<FileInfo | undefined> {
    const cancel = (): void => this.cancel();
    call.signal.addEventListener("abort", cancel);
    if (call.signal.aborted) cancel();
    this.#closing = call;
    this.wake();
    try {
      return await this.#result;
    } catch (thrown) {
      if (call.signal.aborted || QuorumError.from(thrown).code === "unknown_outcome") throw thrown;
      return undefined;
    } finally {
      call.signal.removeEventListener("abort", cancel);
    }
  }

  /** Aborts the put, which frees the chunks that it has sent. */
  cancel(): void {
    this.#cancelled.abort();
    this.wake();
  }

  async #writeTo(sink: ByteSink): Promise<void> {
    for (let at = 0; ;) {
      this.#cancelled.signal.throwIfAborted();
      const { size } = this.#draft;
      // Send only whole chunks: a partial one would hold one of the client's few upload buffers while the writer
      // pauses.
      const end = this.#closing ? size : size - (size % chunkBytesMax);
      if (at < end) {
        await this.#draft.source(noBase, at, end).writeTo(sink);
        at = end;
      } else if (this.#closing) {
        return;
      } else {
        await new Promise<void>((resume) => this.#waiting.push(resume));
      }
    }
  }
}
