/** This node's change log, as readers on any DataNode see it. */
import { type CancelSignal, type Clock, unavailable } from "@quorumfs/core";
import { type AwaitChangeLogRequest, type ReadChangeLogRequest, ReadChangeLogResponse } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ChangeLog } from "../../store/feed/change-log.js";
import type { FeedId } from "../../store/feed/change-row.js";
import type { LogStamps } from "../../store/feed/log-stamps.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";

export interface LocalLogOptions {
  readonly changeLog: ChangeLog;
  readonly stamps: LogStamps;
  readonly replica: Pick<LocalReplica, "settled">;
  readonly context: Pick<ReplicaContext, "newerLayout">;
  readonly store: ClusterStore;
  readonly clock: Clock;
}

export const waitMsMax = 10_000;

export class LocalLog {
  readonly #options: LocalLogOptions;
  readonly #waiting = new Set<() => void>();
  #closed = false;

  constructor(options: LocalLogOptions) {
    this.#options = options;
  }

  /** @throws QuorumError `unavailable` */
  async read(request: ReadChangeLogRequest): Promise<ReadChangeLogResponse> {
    const { changeLog, stamps, replica, context, store } = this.#options;
    const wentBack = () => request.stamp !== undefined && !stamps.has(request, request.stamp);
    if (wentBack()) return ReadChangeLogResponse.fromPartial({ wentBack: true });
    // The feed may have been turned on a moment ago, so wait briefly for a view in which it is on.
    await context.newerLayout(() => this.#isLogging(request));
    this.#requireLogging(request);
    const head = changeLog.head(request);
    // Wait for durability: a crash could undo an entry, and its position would then be reused.
    await replica.settled();
    const stamp = await stamps.stamp(request, head);
    const after = request.after ?? head;
    const page = await changeLog.page(request, { ...request, after, head });
    const unknownPosition = page.gap && changeLog.isUnknown(request, after);
    // The stamps may have been revoked meanwhile, and the new one would hide that.
    return { ...page, stamp, wentBack: wentBack(), unknownPosition, layout: store.view.layoutNumber };
  }

  /** Resolves when there may be something new to read, or the time is up. @throws QuorumError `unavailable` */
  async wait(request: AwaitChangeLogRequest, signal: CancelSignal): Promise<void> {
    const { changeLog, store, clock } = this.#options;
    this.#requireLogging(request);
    if (signal.aborted || changeLog.head(request) !== request.after) return;
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        for (const stop of subscriptions) stop();
        signal.removeEventListener("abort", wake);
        this.#waiting.delete(wake);
        resolve();
      };
      const subscriptions = [
        changeLog.onAppend(request, wake),
        store.onInstalled(wake),
        clock.after(Math.min(request.waitMs, waitMsMax), wake),
      ];
      signal.addEventListener("abort", wake);
      this.#waiting.add(wake);
    });
  }

  /** Ends all waits. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const wake of this.#waiting) wake();
  }

  #isLogging({ bucket, epoch }: FeedId): boolean {
    return this.#options.store.view.feedOf(bucket)?.epoch === epoch;
  }

  #requireLogging(feed: FeedId): void {
    if (!this.#closed && this.#isLogging(feed)) return;
    throw unavailable(this.#closed ? "the node is stopping" : "the node does not know this change feed yet");
  }
}
