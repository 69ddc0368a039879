import { alignedMs, type CancelTimer, type Clock, type Disk, graceMs, noop, restTickMs } from "@quorumfs/core";
import type { Load, PartitionSync } from "@quorumfs/proto";
import type { ActivityReport } from "../observe/activity-report.js";
import type { EventOutbox } from "../observe/event-outbox.js";
import type { ClusterStore } from "./cluster-store.js";
import type { LocalNode } from "./local-node.js";
import type { Peers } from "./peers.js";
import type { SuperNode } from "./super-node.js";

export const heartbeatMs = 500;

export interface HeartbeatsOptions {
  readonly superNode: Pick<SuperNode, "heartbeat">;
  readonly self: LocalNode;
  readonly store: Pick<ClusterStore, "view" | "hasEnvelopes">;
  readonly disk: Pick<Disk, "commits">;
  readonly clock: Clock;
  readonly load: () => Load;
  /** Undefined while its writes complete. */
  readonly diskFault: () => string | undefined;
  readonly peers: Pick<Peers, "unreached">;
  readonly access: { readonly keysRevision: number | undefined };
  readonly activity: Pick<ActivityReport, "take" | "skip">;
  readonly events: Pick<EventOutbox, "due" | "delivered" | "undelivered">;
  /** Partitions that this node is joining and has finished copying. */
  readonly synced: () => readonly PartitionSync[];
  /** Called when the SuperNode answers a heartbeat. */
  readonly onAnswered: () => void;
  /** Called with the number of DataNodes that the leader knows on this node's volume. */
  readonly onNodesOnVolume: (nodes: number) => void;
}

/**
 * Reports this node's liveness and status to the SuperNode twice a second, or less often while both rest. A node whose
 * disk hangs says so once and then falls silent.
 */
export class Heartbeats {
  readonly #options: HeartbeatsOptions;
  #sendNow: () => void = noop;
  #isOpen = false;

  constructor(options: HeartbeatsOptions) {
    this.#options = options;
  }

  /** Whether the heartbeat stream is open. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Sends the next heartbeat now. */
  sendNow(): void {
    this.#sendNow();
  }

  /** Sends heartbeats until the stream ends. @throws QuorumError if the stream fails */
  run(signal: AbortSignal): Promise<void> {
    const { superNode, self, store, disk, clock, load, activity, events, synced, onAnswered } = this.#options;
    const { diskFault, peers } = this.#options;
    const stream = superNode.heartbeat(signal);
    return new Promise((resolve, reject) => {
      let cancelNext: CancelTimer | undefined;
      let isWritable = true;
      let isAnswered = false;
      let mayRest = false;
      let reportedFault: string | undefined;
      const setMayRest = (value: boolean): void => {
        if (mayRest && !value) clock.pace?.use();
        mayRest = value;
      };
      if (clock.pace) clock.pace.mayRest = () => mayRest;
      // Discard the activity from before this stream, which would look like a spike in the first heartbeat.
      activity.skip();
      const send = () => {
        const { id: node, incarnation } = self;
        // Only a heartbeat that announces a rest may be followed by one.
        const pace = isWritable && events.undelivered === 0 && clock.pace?.isResting ? clock.pace : undefined;
        const fault = diskFault();
        // Skip the heartbeat under backpressure; the next one supersedes it.
        if (isWritable && (fault === undefined || fault !== reportedFault)) {
          reportedFault = fault;
          const { revision } = store.view;
          const ranges = peers.unreached().map((id) => ({ first: id, last: id }));
          isWritable = stream.write({
            nodeId: node,
            incarnation,
            load: load(),
            revision,
            synced: [...synced()],
            commits: disk.commits,
            activity: activity.take(),
            events: events.due(),
            agreedTimeMs: clock.isInDoubt === false ? clock.wallMs() : undefined,
            // The peers may be lost because large packets do not arrive here. Only a padded reply can show that.
            needsNoReply: isAnswered && events.undelivered === 0 && ranges.length === 0,
            restMs: pace && restTickMs,
            graceMs: graceMs(clock) || undefined,
            fault,
            hasEnvelopes: store.hasEnvelopes,
            keysRevision: this.#options.access.keysRevision,
            unreached: ranges.length > 0 ? { ranges } : undefined,
          });
        }
        cancelNext = (pace ?? clock).after(alignedMs(clock, heartbeatMs), send);
      };
      this.#sendNow = () => {
        cancelNext?.();
        send();
      };
      this.#isOpen = true;
      stream.onMessage(({ eventsThrough, mayRest: isAllowed = false, nodesOnVolume }) => {
        if (nodesOnVolume !== undefined) this.#options.onNodesOnVolume(nodesOnVolume);
        setMayRest(isAllowed);
        isAnswered = true;
        onAnswered();
        // Drop the events that the SuperNode has stored. If more are waiting, send them at once.
        if (events.delivered(eventsThrough)) this.sendNow();
      });
      stream.onDrain(() => (isWritable = true));
      stream.onEnd((error) => {
        this.#isOpen = false;
        this.#sendNow = noop;
        cancelNext?.();
        setMayRest(false);
        if (error) reject(error);
        else resolve();
      });
      send();
    });
  }
}
