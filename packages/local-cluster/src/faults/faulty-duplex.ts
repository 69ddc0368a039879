import type { Duplex } from "@quorumfs/core";
import { FaultyLink, type FaultyLinkOptions } from "./faulty-link.js";
import type { Power } from "./power.js";

/** A stream whose messages are dropped, delayed or blocked according to the fault table. */
export class FaultyDuplex<Out, In> implements Duplex<Out, In> {
  readonly #inner: Duplex<Out, In>;
  readonly #link: FaultyLink;
  readonly #unwatchPower: () => void;
  readonly #heldMessages: In[] = [];
  #messageListener: (message: In) => void = () => undefined;
  #endListener: ((error: Error | undefined) => void) | undefined;
  #endError: Error | undefined;
  #ended = false;
  #cancelled = false;
  #paused = false;
  /** Set if the stream ended while earlier messages were still held back. */
  #heldEnd: { readonly error: Error | undefined } | undefined;

  constructor(inner: Duplex<Out, In>, options: FaultyLinkOptions, power: Power) {
    this.#inner = inner;
    this.#link = new FaultyLink(options, (error) => {
      this.#finish(error);
      inner.cancel();
    });
    this.#unwatchPower = power.onCut(() => {
      this.#ended = true;
      this.#link.close();
      inner.cancel();
    });
    inner.onEnd((error) => {
      // A local cancellation does not wait for the other side.
      if (this.#cancelled) this.#finish(error);
      else this.#link.inbound.send(() => this.#deliverEnd(error), { essential: true });
    });
  }

  get isBulk(): boolean {
    return this.#inner.isBulk === true;
  }

  get partialBytes(): number {
    return this.#inner.partialBytes ?? 0;
  }

  write(message: Out): boolean {
    if (this.#ended) return true;
    // Stays true if the message is delayed or lost, so only a message that passes at once can cause back-pressure.
    let hasRoom = true;
    this.#link.outbound.send(() => {
      hasRoom = this.#inner.write(message);
    });
    return hasRoom;
  }

  end(): void {
    this.#link.outbound.send(() => this.#inner.end(), { essential: true });
  }

  cancel(): void {
    this.#cancelled = true;
    this.#inner.cancel();
  }

  pause(): void {
    this.#paused = true;
    this.#inner.pause();
  }

  resume(): void {
    this.#paused = false;
    while (!this.#paused && !this.#ended) {
      const message = this.#heldMessages.shift();
      if (message === undefined) break;
      this.#messageListener(message);
    }
    if (this.#paused) return;
    if (this.#heldEnd) this.#finish(this.#heldEnd.error);
    this.#inner.resume();
  }

  onMessage(listener: (message: In) => void): void {
    this.#messageListener = listener;
    this.#inner.onMessage((message) => this.#link.inbound.send(() => this.#deliver(message)));
  }

  onDrain(listener: () => void): void {
    this.#inner.onDrain(() => {
      if (!this.#ended) listener();
    });
  }

  onEnd(listener: (error: Error | undefined) => void): void {
    this.#endListener = listener;
    if (this.#ended) listener(this.#endError);
  }

  #deliver(message: In): void {
    if (this.#ended) return;
    // Only delayed messages can arrive while paused, since the connection itself is paused.
    if (this.#paused) this.#heldMessages.push(message);
    else this.#messageListener(message);
  }

  #deliverEnd(error: Error | undefined): void {
    if (this.#paused && this.#heldMessages.length > 0) this.#heldEnd = { error };
    else this.#finish(error);
  }

  #finish(error: Error | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#endError = error;
    this.#link.close();
    this.#unwatchPower();
    this.#endListener?.(error);
  }
}
