import { QuorumError } from "@quorumfs/core";
import type { WaitingRequest } from "../routing/target.js";
import type { OperationDeps } from "./operation-deps.js";
import type { OperationSpec } from "./operation-spec.js";

// An operation that would spend more than this share of its timeout in the queue is refused at once. One that starts
// with hardly any time left is wasted work, and enough of those leave no capacity for anything else.
const queueTimeShareMax = 0.3;
// A queue shorter than this is never refused, whatever throughput was measured.
const queueLengthMin = 256;

/** The operation that holds a ticket. */
export interface TicketOwner {
  readonly kind: WaitingRequest["kind"];
  readonly spec: OperationSpec;
  readonly isDone: boolean;
  /** The operation has to wait. Called once for each queue. */
  onQueued(): void;
  /** The operation has passed both queues and may send its request. */
  onAdmitted(): void;
  /** The operation would wait for `waitMs`, which exceeds the limit by `excessMs`. */
  onQueueTooLong(waitMs: number, excessMs: number): void;
  /** A queue is full, or the operation threw as it started. */
  onRefused(error: QuorumError): void;
}

/**
 * Tracks an operation through the client's two queues. A mutation first waits for a turn on its file (`FileTurns`);
 * a few mutations of one file can have a turn at once. Then every operation waits for a slot in the `CongestionWindow`.
 */
export class QueueTicket {
  readonly #owner: TicketOwner;
  readonly #deps: OperationDeps;
  #hasFileTurn = false;
  #isInWindow = false;
  #blocksFile = false;
  #isStalled = false;

  constructor(owner: TicketOwner, deps: OperationDeps) {
    this.#owner = owner;
    this.#deps = deps;
  }

  enter(): void {
    const owner = this.#owner;
    try {
      if (owner.kind !== "write") this.#enterWindow();
      else if (!this.#deps.turns.enter(owner.spec.name, this.#enterWindow)) owner.onQueued();
    } catch (thrown) {
      owner.onRefused(QuorumError.from(thrown));
    }
  }

  /** @returns whether the operation used its turn on the file */
  readonly #enterWindow = (): boolean => {
    const owner = this.#owner;
    if (owner.isDone) return false;
    const { window, throughput } = this.#deps;
    const waitMs = window.waiting < queueLengthMin ? 0 : throughput.expectedWaitMs(window.waiting);
    const excessMs = waitMs - owner.spec.timeoutMs * queueTimeShareMax;
    if (excessMs > 0) {
      owner.onQueueTooLong(waitMs, excessMs);
      return false;
    }
    this.#hasFileTurn = owner.kind === "write";
    try {
      if (!window.enter(this.#admit)) owner.onQueued();
    } catch (thrown) {
      owner.onRefused(QuorumError.from(thrown));
    }
    return true;
  };

  /** @returns whether the operation used its slot in the window */
  readonly #admit = (): boolean => {
    if (this.#owner.isDone) return false;
    this.#isInWindow = true;
    this.#owner.onAdmitted();
    return true;
  };

  /**
   * Called when the mutation's outcome is in doubt. No further mutation of the file gets a turn until {@link leave},
   * since later ones could push this one out of the file's short history, where a retry looks for it. Idempotent.
   */
  blockFile(): void {
    if (!this.#hasFileTurn || this.#blocksFile) return;
    this.#blocksFile = true;
    this.#deps.turns.block(this.#owner.spec.name);
  }

  /** Called when the operation, which has its slot in the window, waits for a node that is down. Idempotent. */
  stall(): void {
    if (this.#isStalled) return;
    this.#isStalled = true;
    this.#deps.window.stall();
  }

  /** Releases whatever the ticket holds. Called once. */
  leave(): void {
    const { window, throughput, turns, clock } = this.#deps;
    const { name } = this.#owner.spec;
    if (this.#isInWindow) {
      // Without a queue, the rate would show only how fast the caller starts operations.
      if (window.waiting > 0) throughput.recordCompletion(clock.nowMs());
      window.leave(this.#isStalled);
    }
    if (this.#blocksFile) turns.unblock(name);
    if (this.#hasFileTurn) turns.leave(name);
  }
}
