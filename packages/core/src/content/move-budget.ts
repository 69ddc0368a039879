import { QuorumError } from "../errors.js";
import { Semaphore } from "../flow/semaphore.js";
import { inlineBytesMax } from "../register/value.js";
import { chunkBytesMax } from "./manifest.js";

/** Files move without a SuperNode, and must not wait long for one. */
const statusTimeoutMs = 3000;

const movesMax = Number.MAX_SAFE_INTEGER;

type Status = (options: { readonly timeoutMs: number }) => Promise<{ readonly nodes: readonly NodeRoom[] }>;

interface NodeRoom {
  readonly load?:
    | { readonly diskFreeBytes: number; readonly reclaimableBytes: number; readonly full: boolean }
    | undefined;
}

/**
 * Starts only as many moves at once as the disks have room for. A file that is being moved has two names, and each counts
 * at its full size. Too many at once would share the room so that none of them could finish. If a quota refuses one,
 * it and all later ones run alone.
 */
export class MoveBudget {
  readonly #status: Status;
  readonly #moves = new Semaphore({ unitsMax: movesMax });
  #isQuotaShort = false;
  #room: Promise<{ readonly bytesMax: number; readonly underWay: Semaphore }> | undefined;

  /** @param status called once, for the first large file. If it fails, moves are not limited */
  constructor(status: Status) {
    this.#status = status;
  }

  /** @param move called again if a quota refuses it beside other moves */
  async run<Result>(bytes: number, move: () => Promise<Result>): Promise<Result> {
    try {
      if (!this.#isQuotaShort) return await this.#moves.run(() => this.#runWithinDisks(bytes, move));
    } catch (thrown) {
      if (!QuorumError.from(thrown).details.quotaExceeded) throw thrown;
      this.#isQuotaShort = true;
    }
    const release = await this.#moves.acquire(movesMax);
    return move().finally(release);
  }

  /** A file that is larger than the room runs alone, since its chunks may be spread over many disks. */
  async #runWithinDisks<Result>(bytes: number, move: () => Promise<Result>): Promise<Result> {
    if (bytes <= inlineBytesMax) return move();
    const { bytesMax, underWay } = await (this.#room ??= this.#measure());
    const release = await underWay.acquire(Math.min(bytes, bytesMax));
    return move().finally(release);
  }

  async #measure() {
    const { nodes } = await this.#status({ timeoutMs: statusTimeoutMs }).catch(() => ({ nodes: [] }));
    // Writes go on without a full node. The others stop when the largest chunk would not fit.
    const rooms = nodes.flatMap(({ load }) => (!load || load.full ? [] : load.diskFreeBytes + load.reclaimableBytes));
    const bytesMax = Math.max(1, Math.min(...rooms) - chunkBytesMax);
    return { bytesMax, underWay: new Semaphore({ unitsMax: bytesMax }) };
  }
}
