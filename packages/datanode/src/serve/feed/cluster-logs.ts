/** The change logs of all DataNodes, this one included. */
import {
  CancelScope,
  type CancelSignal,
  type Channel,
  type NodeFailure,
  type NodeId,
  noop,
  QuorumError,
} from "@quorumfs/core";
import {
  type FeedCursor,
  FeedServiceService,
  type ReadChangeLogResponse,
  type ReadChangesRequest,
} from "@quorumfs/proto";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { Peers } from "../../cluster/peers.js";
import type { LocalLog } from "./local-log.js";
import type { LogPages } from "./log-merge.js";

export interface ClusterLogsOptions {
  readonly localLog: LocalLog;
  readonly peers: Pick<Peers, "find">;
  readonly isLocal: (node: NodeId) => boolean;
}

// A node that is reported as down is still queried, since the SuperNode may be wrong or offline. Its timeout is short,
// so that it cannot stall the feed.
const pageTimeoutMs = { up: 3000, suspect: 1000, down: 250 } as const;

export type LogFilter = Pick<ReadChangesRequest, "prefix" | "withHistory">;

export class ClusterLogs {
  readonly #options: ClusterLogsOptions;

  constructor(options: ClusterLogsOptions) {
    this.#options = options;
  }

  /** Reads the next page of each log. */
  async read(
    view: Pick<ClusterView, "nodes">,
    cursor: FeedCursor,
    { prefix, withHistory }: LogFilter,
  ): Promise<{ readonly pages: LogPages; readonly failures: readonly NodeFailure[] }> {
    const { localLog, isLocal } = this.#options;
    const pages = new Map<NodeId, ReadChangeLogResponse>();
    const failures: NodeFailure[] = [];
    const reads = [...view.nodes.values()].map(async ({ id: node, state }) => {
      // A log without a position is read from its start (0), or from its end (undefined) if the reader has skipped it.
      const after = cursor.positions.get(node) ?? (cursor.gaps.includes(node) ? undefined : 0);
      const request = {
        bucket: cursor.bucket,
        epoch: cursor.epoch,
        prefix,
        withHistory,
        after,
        stamp: cursor.stamps.get(node),
      };
      try {
        const page = isLocal(node)
          ? localLog.read(request)
          : this.#channelTo(node).unary(FeedServiceService.readChangeLog, request, { timeoutMs: pageTimeoutMs[state] });
        pages.set(node, await page);
      } catch (thrown) {
        failures.push({ node, reason: QuorumError.from(thrown).message });
      }
    });
    await Promise.all(reads);
    return { pages, failures };
  }

  /** Resolves when any log has grown beyond the cursor, or after `waitMs`. Never throws. */
  async wait(
    view: ClusterView,
    cursor: FeedCursor,
    { waitMs, signal }: { readonly waitMs: number; readonly signal: CancelSignal },
  ): Promise<void> {
    const { localLog, isLocal } = this.#options;
    using pendingWaits = new CancelScope(signal);
    const call = { signal: pendingWaits, timeoutMs: waitMs + pageTimeoutMs.up };
    const waits = [...view.nodes.keys()].map(async (node) => {
      const request = { bucket: cursor.bucket, epoch: cursor.epoch, after: cursor.positions.get(node) ?? 0, waitMs };
      if (isLocal(node)) await localLog.wait(request, pendingWaits);
      else await this.#channelTo(node).unary(FeedServiceService.awaitChangeLog, request, call);
    });
    await Promise.any(waits).catch(noop);
  }

  #channelTo(node: NodeId): Channel {
    const peer = this.#options.peers.find(node);
    if (peer) return peer.bulk;
    throw new QuorumError({ code: "unavailable", message: "its address is not known" });
  }
}
