import {
  type CallOptions,
  CancelScope,
  type CancelSignal,
  type Channel,
  type Duplex,
  type Method,
  QuorumError,
} from "@quorumfs/core";
import { FaultyLink, type FaultyLinkOptions } from "./faulty-link.js";
import { FaultyDuplex } from "./faulty-duplex.js";
import { type Power, forever } from "./power.js";

/** A channel that applies the faults between its two ends to every call. */
export class FaultyChannel implements Channel {
  readonly #inner: Channel;
  readonly #link: () => FaultyLinkOptions;
  readonly #power: Power;
  readonly #unwatchPower: () => void;

  constructor(inner: Channel, link: () => FaultyLinkOptions, power: Power) {
    this.#inner = inner;
    this.#link = link;
    this.#power = power;
    this.#unwatchPower = power.onCut(() => inner.close());
  }

  get address(): string {
    return this.#inner.address;
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const stop = new AbortController();
    return new Promise((resolve, reject) => {
      const finish = (settle: () => void): void => {
        cancelTimer();
        link.close();
        removeAbortListener();
        unwatchPower();
        stop.abort();
        settle();
      };
      const fail = (error: unknown): void => finish(() => reject(QuorumError.from(error)));
      const link = new FaultyLink(this.#link(), fail);
      const cancelTimer = this.#deadline(options.timeoutMs, fail);
      const removeAbortListener = onAbort(options.signal, () => fail(cancelled()));
      // A caller without power gets no answer at all, so the promise never settles.
      const unwatchPower = this.#power.onCut(() => finish(() => undefined));
      link.outbound.send(() => {
        this.#inner.unary(method, request, { ...options, signal: stop.signal }).then(
          (response) => link.inbound.send(() => finish(() => resolve(response))),
          (error: unknown) => link.inbound.send(() => fail(error)),
        );
      });
    });
  }

  async *serverStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): AsyncGenerator<Response> {
    using stop = new CancelScope(options.signal);
    let linkError: QuorumError | undefined;
    let onBroken: (error: QuorumError) => void = () => undefined;
    const link = new FaultyLink(this.#link(), (error) => {
      linkError = error;
      onBroken(error);
    });
    // Rejects if the link breaks first. `Promise.race` with one long-lived promise would leak a handler per message.
    const unlessBroken = <T>(start: (resolve: (value: T) => void, reject: (error: unknown) => void) => void) =>
      new Promise<T>((resolve, reject) => {
        onBroken = reject;
        if (linkError) reject(linkError);
        else start(resolve, reject);
      });
    const passThrough = (pipe: FaultyLink["outbound"]): Promise<void> =>
      unlessBroken((resolve) => pipe.send(resolve, { essential: true }));

    const unwatchPower = this.#power.onCut(() => stop.abort());
    try {
      await passThrough(link.outbound);
      const stream = this.#inner.serverStream(method, request, { ...options, signal: stop });
      const iterator = stream[Symbol.asyncIterator]();
      for (;;) {
        const next = await unlessBroken<IteratorResult<Response, unknown>>((resolve, reject) => {
          iterator.next().then(resolve, reject);
        });
        if (this.#power.off) await forever();
        await passThrough(link.inbound);
        if (next.done) return;
        yield next.value;
      }
    } catch (error) {
      if (this.#power.off) await forever();
      throw error;
    } finally {
      link.close();
      unwatchPower();
    }
  }

  duplex<Request, Response>(method: Method<Request, Response>, options: CallOptions): Duplex<Request, Response> {
    return new FaultyDuplex(this.#inner.duplex(method, options), this.#link(), this.#power);
  }

  close(): void {
    this.#unwatchPower();
    this.#inner.close();
  }

  #deadline(timeoutMs: number | undefined, fail: (error: QuorumError) => void): () => void {
    if (timeoutMs === undefined) return () => undefined;
    return this.#link().clock.after(timeoutMs, () => {
      const message = `no answer from ${this.address} within ${timeoutMs} ms`;
      fail(new QuorumError({ code: "unavailable", message, details: { mayHaveRun: true } }));
    });
  }
}

function onAbort(signal: CancelSignal | undefined, action: () => void): () => void {
  if (!signal) return () => undefined;
  if (signal.aborted) queueMicrotask(action);
  signal.addEventListener("abort", action, { once: true });
  return () => signal.removeEventListener("abort", action);
}

function cancelled(): QuorumError {
  return new QuorumError({ code: "cancelled", message: "the call was cancelled", details: { mayHaveRun: true } });
}
