/**
 * Applies the fault table to both directions of one call.
 *
 * A dropped message never arrives, and the caller notices at its deadline. A cut behaves like a pulled cable under TCP:
 * silence at first, then both ends drop the connection. A connection that lost data does not resume when the cut ends,
 * since its byte stream would have a gap.
 */
import { type CancelTimer, type Clock, QuorumError } from "@quorumfs/core";
import type { FaultTable } from "./fault-table.js";
import { type Party, partyName } from "./party.js";
import { FaultyPipe } from "./faulty-pipe.js";

/** A cut connection breaks after this long. Real keepalives take 13 s, which would only slow tests down. */
export const breakAfterMs = 1_500;

export interface FaultyLinkOptions {
  readonly self: Party;
  /** Undefined for a peer outside the cluster, to which no fault applies. */
  readonly peer: Party | undefined;
  readonly faults: FaultTable;
  readonly clock: Clock;
}

export class FaultyLink {
  readonly outbound: FaultyPipe;
  readonly inbound: FaultyPipe;
  readonly #options: FaultyLinkOptions;
  readonly #onBroken: (error: QuorumError) => void;
  readonly #unwatch: () => void;
  #cancelTimer: CancelTimer | undefined;
  #closed = false;

  /** @param onBroken called at most once, and never from within this constructor or after `close()`. */
  constructor(options: FaultyLinkOptions, onBroken: (error: QuorumError) => void) {
    this.#options = options;
    this.#onBroken = onBroken;
    const { self, peer, faults, clock } = options;
    const pipe = (from: Party | undefined, to: Party | undefined): FaultyPipe =>
      new FaultyPipe({
        clock,
        judge: () => (from === undefined || to === undefined ? { kind: "pass" } : faults.judge(from, to)),
        onStall: () => this.#update(),
      });
    this.outbound = pipe(self, peer);
    this.inbound = pipe(peer, self);
    this.#unwatch = peer === undefined ? () => undefined : faults.watch(() => this.#update());
    this.#update();
  }

  close(): void {
    this.#closed = true;
    this.#unwatch();
    this.#cancelTimer?.();
    this.outbound.close();
    this.inbound.close();
  }

  get #isCut(): boolean {
    const { self, peer, faults } = this.#options;
    return peer !== undefined && (faults.isCut(self, peer) || faults.isCut(peer, self));
  }

  #update(): void {
    if (this.#closed) return;
    const hasLostData = this.outbound.stalled || this.inbound.stalled;
    if (!this.#isCut) {
      this.#cancelTimer?.();
      this.#cancelTimer = undefined;
      if (hasLostData) this.#break();
      return;
    }
    this.#cancelTimer ??= this.#options.clock.after(breakAfterMs, () => this.#break());
  }

  #break(): void {
    if (this.#closed) return;
    this.close();
    const peer = this.#options.peer === undefined ? "the peer" : partyName(this.#options.peer);
    const message = `lost the connection to ${peer}`;
    this.#onBroken(new QuorumError({ code: "unavailable", message, details: { mayHaveRun: true } }));
  }
}
