/** Reads the answers to a call that has sent its one request. */
import { type CancelSignal, type Duplex, noop, QuorumError } from "@quorumfs/core";

interface Caller {
  /** Ends the wait at once, also if the connection is stuck. */
  readonly signal: CancelSignal | undefined;
  readonly cancelled: () => QuorumError;
}

export function onlyAnswer<Response>(
  stream: Duplex<never, Response>,
  { signal, cancelled }: Caller,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(cancelled());
    if (signal?.aborted) onAbort();
    else signal?.addEventListener("abort", onAbort, { once: true });
    let response: Response | undefined;
    stream.onMessage((message) => (response = message));
    stream.onEnd((error) => {
      signal?.removeEventListener("abort", onAbort);
      if (!error && response !== undefined) resolve(response);
      else
        reject(error ?? new QuorumError({ code: "internal", message: "the server ended the call without an answer" }));
    });
  });
}

/** The messages of one server stream, no faster than they are used. */
export class Answers<Response> {
  readonly #caller: Caller;
  #stream: Duplex<never, Response> | undefined;
  #hasAllArrived = false;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** The server has ended the call. What is unread, at most a window, would be lost to its error or with its connection. */
  takeRest(): void {
    this.#hasAllArrived = true;
    this.#stream?.resume();
  }

  async *of(stream: Duplex<never, Response>): AsyncGenerator<Response, void, undefined> {
    const { signal, cancelled } = this.#caller;
    const unread: Response[] = [];
    let end: { readonly error: Error | undefined } | undefined;
    let wake: () => void = noop;
    const onAbort = (): void => wake();
    this.#stream = stream;
    stream.onMessage((message) => {
      unread.push(message);
      if (!this.#hasAllArrived) stream.pause();
      wake();
    });
    stream.onEnd((error) => {
      end = { error };
      wake();
    });
    signal?.addEventListener("abort", onAbort);
    try {
      while (!signal?.aborted) {
        const message = unread.shift();
        if (message !== undefined) yield message;
        else if (end?.error) throw end.error;
        else if (end) return;
        else {
          const woken = new Promise<void>((resolve) => (wake = resolve));
          stream.resume();
          await woken;
        }
      }
      throw cancelled();
    } finally {
      signal?.removeEventListener("abort", onAbort);
      stream.cancel();
      // Node.js frees a stream only once it has been read to its end.
      stream.onMessage(noop);
      stream.resume();
    }
  }
}
