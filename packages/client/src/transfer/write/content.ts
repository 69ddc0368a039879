/**
 * The caller's content, whatever its type, as bytes that are pushed into a sink. A fragment costs a function call, and
 * a promise only if the sink has to wait.
 */
import { fileBytesMax, inlineBytesMax, invalidArgument, noop, QuorumError } from "@quorumfs/core";
import type { ByteSink, ByteSource, FileContent } from "../../model/file.js";
import type { Lifetime } from "../lifetime.js";

/** Can be read once. Any failure ends the lifetime, and the end of the lifetime releases the source. */
export class Content {
  readonly #name: string;
  readonly #lifetime: Lifetime;
  readonly #source: ByteSource;
  /** All of the content, if the caller has it in memory. */
  readonly bytes: Uint8Array | undefined;
  /** The expected length, if it was given or can be determined. */
  readonly size: number | undefined;
  /** Whether the content itself ended the lifetime. */
  hasFailed = false;
  #pushing: Promise<void> | undefined;
  #receivedBytes = 0;
  /** Fragments for the next sink. The source is paused until that has them. */
  #unread: Uint8Array[] = [];
  /** False while the source has to wait for the sink, and after its end. */
  #mayPush = true;
  #sink: ByteSink = noop;
  #roomBytes = 0;
  #onPause = noop;
  #resume = noop;

  /**
   * @param options.size the length that the caller declared
   * @throws QuorumError `invalid_argument`
   */
  constructor(
    name: string,
    content: FileContent | ByteSource,
    options: { readonly size?: number | undefined; readonly lifetime: Lifetime },
  ) {
    this.#name = name;
    this.#lifetime = options.lifetime;
    const given = typeof content === "string" ? Buffer.from(content) : content;
    this.bytes = given instanceof Uint8Array ? given : undefined;
    const actualSize = given instanceof Blob ? given.size : this.bytes?.length;
    const { size = actualSize } = options;
    this.size = size;
    if (size !== undefined) this.#checkLimit(size);
    if (actualSize !== undefined && actualSize !== size) throw this.#sizeMismatch(actualSize);
    try {
      this.#source = sourceOf(given, options.lifetime);
    } catch (cause) {
      throw this.#unreadable(cause);
    }
  }

  /** See `ByteSource.inspectChunks`. Without a size, the source would end before its last chunk is complete. */
  inspectChunks(): ByteSink {
    return (this.size === undefined ? undefined : this.#source.inspectChunks?.()) ?? noop;
  }

  /** All of the content if it fits into a record. Otherwise undefined, and {@link writeTo} starts at the beginning. */
  async readIfSmall(): Promise<Uint8Array | undefined> {
    this.#lifetime.check();
    if ((this.size ?? 0) > inlineBytesMax) return undefined;
    // Copies, because the source may reuse its memory.
    const fragments: Uint8Array[] = [];
    if (await this.writeTo((fragment) => void fragments.push(Buffer.from(fragment)), inlineBytesMax))
      return fragments.length === 1 ? fragments[0] : Buffer.concat(fragments);
    this.#unread = [...fragments, ...this.#unread];
    return undefined;
  }

  /**
   * Continues where the last call has stopped.
   *
   * @param bytesMax stops before the fragment that would exceed this
   * @returns whether the content has ended
   * @throws QuorumError `invalid_argument` if the length is not as declared; what the source has thrown, as `cause`; or
   * the error that ended the lifetime
   */
  async writeTo(sink: ByteSink, bytesMax = Infinity): Promise<boolean> {
    this.#lifetime.check();
    this.#sink = sink;
    this.#roomBytes = bytesMax;
    while (this.#unread[0]) {
      if (this.#unread[0].length > this.#roomBytes) return false;
      this.#roomBytes -= this.#unread[0].length;
      await sink(this.#unread[0]);
      this.#unread.shift();
    }
    this.#lifetime.check();
    return await new Promise((resolve, reject) => {
      this.#lifetime.onEnd(reject);
      this.#onPause = () => resolve(false);
      this.#resume();
      void (this.#pushing ??= this.#run()).then(() => resolve(true));
    });
  }

  async #run(): Promise<void> {
    try {
      await this.#source.writeTo((fragment) => this.#onFragment(fragment));
    } catch (cause) {
      return this.#fail(this.#unreadable(cause));
    }
    if (!this.#mayPush) this.#fail(this.#outOfTurn());
    else if (this.size !== undefined && this.#receivedBytes !== this.size)
      this.#fail(this.#sizeMismatch(this.#receivedBytes));
    this.#mayPush = false;
  }

  #onFragment(fragment: Uint8Array): Promise<void> | undefined {
    try {
      this.#lifetime.check();
      this.#check(fragment);
      if (fragment.length === 0) return undefined;
      const waiting = fragment.length > this.#roomBytes ? this.#pause(fragment) : this.#pass(fragment);
      if (!waiting) return undefined;
      this.#mayPush = false;
      return waiting.then(
        () => void (this.#mayPush = true),
        (thrown: unknown) => {
          this.#lifetime.end(QuorumError.from(thrown));
          throw thrown;
        },
      );
    } catch (thrown) {
      this.#fail(QuorumError.from(thrown));
      throw thrown;
    }
  }

  #pass(fragment: Uint8Array): void | Promise<void> {
    this.#roomBytes -= fragment.length;
    return this.#sink(fragment);
  }

  #pause(fragment: Uint8Array): Promise<void> {
    this.#unread.push(fragment);
    this.#onPause();
    return this.#lifetime.race(new Promise((resolve) => (this.#resume = resolve)));
  }

  #check(fragment: unknown): void {
    if (!this.#mayPush) throw this.#outOfTurn();
    if (!(fragment instanceof Uint8Array)) {
      throw invalidArgument(`the content of ${this.#name} must consist of Uint8Array, not ${typeof fragment}`);
    }
    this.#receivedBytes += fragment.length;
    this.#checkLimit(this.#receivedBytes);
    if (this.#receivedBytes > (this.size ?? Infinity)) throw this.#sizeMismatch(`${this.#receivedBytes} or more`);
  }

  #checkLimit(size: number): void {
    if (Number.isSafeInteger(size) && size >= 0 && size <= fileBytesMax) return;
    throw invalidArgument(`${this.#name} would be ${size} bytes; the limit is ${fileBytesMax} bytes (5 TiB)`);
  }

  #fail(error: QuorumError): void {
    this.hasFailed ||= !this.#lifetime.ended;
    this.#lifetime.end(error);
  }

  #sizeMismatch(actual: number | string): QuorumError {
    return invalidArgument(`the content of ${this.#name} has ${actual} bytes, not the declared ${this.size}`);
  }

  #outOfTurn(): QuorumError {
    return invalidArgument(`the content of ${this.#name} must wait for each promise that the sink returns`);
  }

  #unreadable(cause: unknown): QuorumError {
    const code = cause instanceof QuorumError ? cause.code : "invalid_argument";
    const reason = cause instanceof Error ? cause.message : String(cause);
    return new QuorumError({ code, message: `the content of ${this.#name} could not be read: ${reason}`, cause });
  }
}

/** @throws if the content is of no known type, or is a stream that has another reader */
function sourceOf(content: Exclude<FileContent, string> | ByteSource, lifetime: Lifetime): ByteSource {
  if (content instanceof Uint8Array) return { writeTo: async (sink) => sink(content) };
  if (content instanceof Blob) return sourceOf(content.stream(), lifetime);
  if (Symbol.asyncIterator in content) return pulling(content[Symbol.asyncIterator](), lifetime);
  if (Symbol.iterator in content) return pulling(content[Symbol.iterator](), lifetime);
  if (typeof content.writeTo === "function") return content;
  throw invalidArgument("it must be bytes, text, a Blob, a stream, an iterable of Uint8Array or a ByteSource");
}

function pulling(iterator: Iterator<Uint8Array> | AsyncIterator<Uint8Array>, lifetime: Lifetime): ByteSource {
  // At once: until its first read, a Node stream has no listener for its errors, and cannot be released.
  let pending = iterator.next();
  Promise.resolve(pending).catch(noop);
  // Nobody waits for this, and an error is ignored: the transfer has its own.
  const release = async (): Promise<unknown> => iterator.return?.();
  const keep = lifetime.onEnd(() => void release().catch(noop));
  if (lifetime.ended) void release().catch(noop);
  return {
    async writeTo(sink) {
      try {
        for (let next = await pending; next.done !== true; next = await (pending = iterator.next())) {
          const waiting = sink(next.value);
          if (waiting) await waiting;
        }
      } finally {
        keep();
      }
    },
  };
}
