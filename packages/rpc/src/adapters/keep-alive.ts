/** Notices a peer that has gone without a word (PROTOCOL.md, "Connections"). */
import { afterListening, alignedMs, type CancelTimer, type Clock } from "@quorumfs/core";
import { answerTimeoutMs, keepAliveMs, pingAfterMs } from "./limits.js";

const warnAfterMs = 1000;

interface KeepAliveOptions {
  readonly clock: Clock;
  /** Those of all connections of one node or client. Each adds and removes itself. */
  readonly neighbors: Set<KeepAlive>;
  readonly bytesRead: () => number;
  readonly ping: (onAnswer: () => void) => void;
  /** Called each time that an unanswered ping has been followed by `answerTimeoutMs` without any data. */
  readonly onSilence: (silentMs: number) => void;
}

/** On a slow link the answer to a ping queues behind data, so any data shows that the peer is alive. */
export class KeepAlive {
  readonly #options: KeepAliveOptions;
  #cancelRound: CancelTimer;
  #cancelEarlyPing: CancelTimer | undefined;
  /** Set while a ping is unanswered. */
  #cancelWait: CancelTimer | undefined;
  #cancelWarning: CancelTimer | undefined;

  constructor(options: KeepAliveOptions) {
    const { clock } = options;
    this.#options = options;
    options.neighbors.add(this);
    const round = (): void => {
      this.#cancelRound = clock.after(alignedMs(clock, keepAliveMs), round);
      this.#pingAndWarn();
    };
    this.#cancelRound = clock.after(keepAliveMs, round);
  }

  /** Unless some call is answered, a ping follows soon. */
  noteCall(): void {
    this.#cancelEarlyPing ??= this.#options.clock.after(pingAfterMs, () => {
      this.#cancelEarlyPing = undefined;
      this.#pingAndWarn();
    });
  }

  noteAnswer(): void {
    this.#cancelEarlyPing?.();
    this.#cancelEarlyPing = undefined;
  }

  close(): void {
    this.#cancelRound();
    this.#cancelEarlyPing?.();
    this.#cancelWait?.();
    this.#cancelWarning?.();
    this.#options.neighbors.delete(this);
  }

  /** A request needs several connections in a row. If each were found dead by itself, their timeouts would add up. */
  #pingAndWarn(): void {
    if (this.#cancelWait) return;
    const { clock, neighbors } = this.#options;
    this.#cancelWarning = afterListening(clock, warnAfterMs, () => {
      for (const neighbor of neighbors) neighbor.#ping();
    });
    this.#ping();
  }

  #ping(): void {
    if (this.#cancelWait) return;
    this.#wait(0);
    this.#options.ping(() => {
      this.#cancelWarning?.();
      this.#cancelWait?.();
      this.#cancelWait = undefined;
    });
  }

  #wait(silentMs: number): void {
    const { clock, bytesRead, onSilence } = this.#options;
    const bytesBefore = bytesRead();
    this.#cancelWait = afterListening(clock, answerTimeoutMs, () => {
      if (bytesRead() !== bytesBefore) return this.#wait(0);
      this.#wait(silentMs + answerTimeoutMs);
      onSilence(silentMs + answerTimeoutMs);
    });
  }
}
