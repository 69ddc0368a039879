/** Sends the requests of one watch. They go to the same DataNode until it fails, and are retried until the timeout. */
import { backOffMs, CancelScope, type CancelSignal, pause, QuorumError } from "@quorumfs/core";
import { type FeedCursor, FeedServiceService, type ReadChangesResponse } from "@quorumfs/proto";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { ActedFor } from "../operation/acted-for.js";
import type { OperationDeps } from "../operation/operation-deps.js";
import type { WatchOptions } from "../options.js";
import { cursorExpired } from "./cursor.js";

export interface FeedContext extends Pick<OperationDeps, "clock" | "random" | "dataNodes" | "actsFor"> {
  readonly control: ControlPlane;
  /** @throws QuorumError `cancelled` once the client is closed */
  readonly view: () => ClusterView;
  /** Aborted when the client closes. */
  readonly closed: AbortSignal;
}

export interface FeedCallOptions extends Pick<
  WatchOptions,
  "signal" | "onRetry" | "withHistory" | "everyVersion" | "onGap"
> {
  readonly bucket: string;
  readonly client?: string | ActedFor | undefined;
  readonly prefix: string;
  readonly continues?: FeedCursor | undefined;
  /** The timeout of one request, including its retries; may be Infinity. */
  readonly timeoutMs: number;
}

// Slightly longer than a DataNode needs in the worst case, with a hung peer and slow reads.
const attemptTimeoutMs = 12_000;
const backOff = { firstMs: 20, longestMs: 1000 } as const;

export class FeedCalls {
  readonly #context: FeedContext;
  readonly #options: FeedCallOptions;
  /** The DataNode that was asked last. */
  #lastNode: number | undefined;

  constructor(context: FeedContext, options: FeedCallOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** @param cursor if undefined, requests an initial cursor and turns the feed on if necessary */
  async read(cursor: FeedCursor | undefined, waitMs = 0): Promise<ReadChangesResponse> {
    using signal = new CancelScope(this.#context.closed, this.#options.signal);
    const { clock, random, view } = this.#context;
    const { bucket, timeoutMs, onRetry } = this.#options;
    const deadlineMs = clock.nowMs() + waitMs + timeoutMs;
    const tried: number[] = [];
    for (let failures = 1; ; failures += 1) {
      if (signal.aborted) throw new QuorumError({ code: "cancelled", message: "the watch was cancelled" });
      try {
        if (tried.length >= view().nodes.size) tried.length = 0;
        const remainingMs = Math.max(1, Math.min(waitMs + attemptTimeoutMs, deadlineMs - clock.nowMs()));
        const response = await this.#attempt({ cursor, waitMs: failures === 1 ? waitMs : 0 }, tried, {
          timeoutMs: remainingMs,
          signal,
        });
        if (response.expired !== "") throw cursorExpired(bucket, response);
        return response;
      } catch (thrown) {
        const error = failureOf(thrown, signal);
        const pauseMs = backOffMs(failures, backOff, random);
        if (!error.retryable || clock.nowMs() + pauseMs >= deadlineMs) throw error;
        onRetry?.(error);
        await pause(clock, pauseMs, signal);
      }
    }
  }

  async #attempt(
    request: { readonly cursor: FeedCursor | undefined; readonly waitMs: number },
    tried: number[],
    call: { readonly timeoutMs: number; readonly signal: CancelSignal },
  ): Promise<ReadChangesResponse> {
    const { control, dataNodes, clock, view } = this.#context;
    const { bucket, prefix, continues, withHistory, everyVersion, onGap, client } = this.#options;
    const named =
      typeof client === "object" ? { actsFor: client.key, clientAddress: client.address } : { actsFor: client };
    if (!request.cursor && view().buckets.find(({ name }) => name === bucket)?.feedKeepMs === undefined) {
      await control.ask(FeedServiceService.startFeed, { bucket, prefix }, call);
    }
    // Any DataNode can serve the feed. Given no replicas, `pickWriter` keeps the last node, or picks among the untried.
    const target = dataNodes.pickWriter([], tried, clock.nowMs(), this.#lastNode);
    if (!target) throw new QuorumError({ code: "unavailable", message: "no DataNode can be reached" });
    this.#lastNode = target.id;
    tried.push(target.id);
    return target.bulk.channel.unary(
      FeedServiceService.readChanges,
      { bucket, prefix, continues, withHistory, everyVersion, ...named, ...(onGap && { takesGaps: true }), ...request },
      call,
    );
  }
}

/** A connection that breaks under a call can look like a cancellation. */
function failureOf(thrown: unknown, signal: CancelSignal): QuorumError {
  const error = QuorumError.from(thrown);
  if (error.code !== "cancelled" || signal.aborted) return error;
  return new QuorumError({ code: "unavailable", message: "the connection to a DataNode was cut", cause: error });
}
