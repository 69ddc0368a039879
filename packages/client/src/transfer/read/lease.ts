/**
 * A version that was overwritten stays readable for ten minutes after the last read of any of its chunks on a DataNode.
 * A reader that is slow, or far from its end, renews this lease periodically.
 */
import { type CancelTimer, type Extent, QuorumError } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import type { Lifetime } from "../lifetime.js";
import type { ChunkOwner, TransferContext } from "../context.js";

// Two renewals in a row can be lost without the lease expiring.
const renewEveryMs = 3 * 60_000;
const callTimeoutMs = 30_000;
// The most chunks that DataNodes accept in one request. No file has more extents than this.
const chunksMax = 65_536;
// A stream that has not been read for this long counts as abandoned, and its chunks are released.
const abandonedAfterMs = 6 * 60 * 60_000;

export interface LeaseRenewalOptions {
  readonly name: string;
  readonly owner: ChunkOwner;
  readonly extents: readonly Extent[];
  readonly lifetime: Lifetime;
  /** For a reader that closes the file explicitly: it may be idle for any time without counting as abandoned. */
  readonly mayIdle?: boolean;
}

/** Renews until the lifetime ends, and ends the lifetime if the reader has abandoned the stream. */
export class LeaseRenewal {
  readonly #context: TransferContext;
  readonly #options: LeaseRenewalOptions;
  #lastReadAtMs: number;
  #cancelTimer: CancelTimer | undefined;

  constructor(context: TransferContext, options: LeaseRenewalOptions) {
    this.#context = context;
    this.#options = options;
    this.#lastReadAtMs = context.clock.nowMs();
    context.openReads.add(options);
    options.lifetime.finally(() => this.#cancelTimer?.());
    this.#schedule();
  }

  /** Called when the reader asks for more. */
  onRead(): void {
    this.#lastReadAtMs = this.#context.clock.nowMs();
  }

  #schedule(): void {
    this.#cancelTimer = this.#context.clock.after(renewEveryMs, () => {
      const { name, lifetime, mayIdle = false } = this.#options;
      if (!mayIdle && this.#context.clock.nowMs() - this.#lastReadAtMs >= abandonedAfterMs) {
        const message = `reading ${name} was abandoned: nothing was read for ${abandonedAfterMs / 3_600_000} hours`;
        return lifetime.end(new QuorumError({ code: "cancelled", message }));
      }
      this.#renew();
      this.#schedule();
    });
  }

  #renew(): void {
    const { owner, extents } = this.#options;
    const { dataNodes, log } = this.#context;
    // Any one chunk renews its whole upload on a node, so a subset is enough for a very large file.
    const chunksPerExtent = Math.max(1, Math.floor(chunksMax / extents.length));
    const ranges = extents.map(({ upload, first, checksums }) => ({
      upload,
      first,
      count: Math.min(checksums.length, chunksPerExtent),
    }));
    const request = { owner: { ...owner }, ranges, renew: true, forVote: false };
    for (const { bulk } of dataNodes.targets.values()) {
      bulk.channel
        .unary(ChunkServiceService.statChunks, request, { timeoutMs: callTimeoutMs })
        .catch((thrown: unknown) => {
          log.debug("chunks.not-renewed", { node: bulk.id, error: QuorumError.from(thrown).message });
        });
    }
  }
}
