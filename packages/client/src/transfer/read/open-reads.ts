/**
 * A DataNode that runs out of space deletes replaced content after five seconds, unless it is being read. The node
 * cannot see that by itself: a reader may pause, or be busy with the chunks of other nodes. So the client tells all
 * nodes what it is reading, in one call for all its reads. The same call renews the short leases of its uploads.
 */
import { type CancelTimer, type Extent, QuorumError, sameBytes } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import type { OperationDeps } from "../../operation/operation-deps.js";
import type { Lifetime } from "../lifetime.js";

const announceEveryMs = 1000;
// A later announcement would come too late.
const callTimeoutMs = 5000;
// The most that DataNodes accept in one request. The oldest reads go first.
const uploadsMax = 32_768;

type Deps = Pick<OperationDeps, "clock" | "dataNodes" | "log">;

interface OpenRead {
  readonly extents: readonly Pick<Extent, "upload">[];
  readonly lifetime: Lifetime;
}

export class OpenReads {
  readonly #deps: Deps;
  readonly #reads = new Set<OpenRead>();
  #cancelTimer: CancelTimer | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Announces the read until its lifetime ends. */
  add(read: OpenRead): void {
    if (this.#reads.size === 0) this.#schedule();
    this.#reads.add(read);
    read.lifetime.finally(() => {
      this.#reads.delete(read);
      if (this.#reads.size === 0) this.#cancelTimer?.();
    });
  }

  #schedule(): void {
    this.#cancelTimer = this.#deps.clock.after(announceEveryMs, () => {
      this.#schedule();
      this.#announce();
    });
  }

  #announce(): void {
    const { dataNodes, log } = this.#deps;
    const request = { uploads: this.#uploads() };
    for (const { bulk } of dataNodes.targets.values()) {
      bulk.channel
        .unary(ChunkServiceService.announceReads, request, { timeoutMs: callTimeoutMs })
        .catch((thrown: unknown) => {
          log.debug("reads.not-announced", { node: bulk.id, error: QuorumError.from(thrown).message });
        });
    }
  }

  #uploads(): Uint8Array[] {
    const uploads: Uint8Array[] = [];
    for (const { extents } of this.#reads) {
      for (const { upload } of extents) {
        const previous = uploads.at(-1);
        // The parts of a file share one upload.
        if (previous && sameBytes(previous, upload)) continue;
        if (uploads.push(upload) === uploadsMax) return uploads;
      }
    }
    return uploads;
  }
}
