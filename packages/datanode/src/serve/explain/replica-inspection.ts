import { type CancelSignal, type Clock, type NodeId, QuorumError, type Testimony } from "@quorumfs/core";
import { CopyState, type ReplicaCopy, ReplicaServiceService } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView, FilePlacement } from "../../cluster/cluster-view.js";
import type { Peers } from "../../cluster/peers.js";
import type { VoteLinks } from "../../vote/coordinator/vote-links.js";
import type { Inspector } from "./inspector.js";
import { stateFromWire } from "./wire.js";

// The same timeout as for a vote, in which a slower replica would not count either.
const inspectTimeoutMs = 1000;
// The replicas are asked again if one has a newer layout. A partition goes through only one move at a time, so a few
// attempts are enough.
const attemptsMax = 3;

export interface ReplicaInspectionOptions {
  readonly store: ClusterStore;
  readonly inspector: Inspector;
  readonly peers: Peers;
  readonly links: Pick<VoteLinks, "isLocal">;
  readonly clock: Clock;
  /** Fetches a newer layout from any node that has it. */
  readonly follow: () => Promise<void>;
}

/** One replica's response, or the reason it gave none. */
export interface InspectedReplica {
  readonly copy: ReplicaCopy | undefined;
  readonly failure: string;
  readonly latencyMs: number;
  readonly testimony: Testimony;
  /** The replica refused because it has a newer layout than the request. */
  readonly isOutdated: boolean;
}

/** The responses of all replicas of a file. */
export interface InspectedFile {
  readonly bucket: BucketView;
  readonly path: string;
  readonly placement: FilePlacement;
  readonly layoutNumber: number;
  readonly inspected: ReadonlyMap<NodeId, InspectedReplica>;
}

/** Queries every replica of a file, and waits for all of them. */
export class ReplicaInspection {
  readonly #options: ReplicaInspectionOptions;

  constructor(options: ReplicaInspectionOptions) {
    this.#options = options;
  }

  /** All responses in the result are based on the same layout. */
  async inspect(bucket: BucketView, path: string, signal: CancelSignal): Promise<InspectedFile> {
    const { store, follow } = this.#options;
    for (let attempt = 1; ; attempt += 1) {
      const { view } = store;
      const placement = view.placement(bucket, path);
      if (!placement)
        throw new QuorumError({ code: "unavailable", message: view.forming ?? "this DataNode has no layout yet" });
      const target = { bucket: bucket.id, path, layout: placement.layout };
      const answers = await Promise.all(
        placement.voters.members.map(async (node) => [node, await this.#inspect(node, target, signal)] as const),
      );
      const isOutdated = answers.some(([, answer]) => answer.isOutdated);
      if (!isOutdated || attempt === attemptsMax) {
        return { bucket, path, placement, layoutNumber: view.layoutNumber, inspected: new Map(answers) };
      }
      await follow();
    }
  }

  async #inspect(
    node: NodeId,
    target: { readonly bucket: BucketView["id"]; readonly path: string; readonly layout: number },
    signal: CancelSignal,
  ): Promise<InspectedReplica> {
    const { clock, links, inspector, peers } = this.#options;
    const sinceMs = clock.nowMs();
    const isLocal = links.isLocal(node);
    const tookMs = (): number => (isLocal ? 0 : clock.nowMs() - sinceMs);
    try {
      const copy = isLocal ? await inspector.inspect(target) : await inspectRemote(peers, node, target, signal);
      return { copy, failure: "", latencyMs: tookMs(), testimony: testimonyOf(copy), isOutdated: false };
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      return {
        copy: undefined,
        failure: message,
        latencyMs: tookMs(),
        testimony: { kind: "silent", reason: message },
        isOutdated: code === "precondition_failed",
      };
    }
  }
}

async function inspectRemote(
  peers: Peers,
  node: NodeId,
  request: { readonly bucket: number; readonly path: string; readonly layout: number },
  signal: CancelSignal,
): Promise<ReplicaCopy> {
  const peer = peers.find(node);
  if (!peer) throw new QuorumError({ code: "unavailable", message: "its address is unknown" });
  const { copy } = await peer.bulk.unary(ReplicaServiceService.inspect, request, {
    timeoutMs: inspectTimeoutMs,
    signal,
  });
  if (copy) return copy;
  throw new QuorumError({ code: "internal", message: "its answer is empty" });
}

/** @throws QuorumError `invalid_argument`: the response is malformed */
function testimonyOf(copy: ReplicaCopy): Testimony {
  const reportedState = stateFromWire(copy);
  if (reportedState) return { kind: "state", ...reportedState };
  return {
    kind: "abstains",
    reason:
      copy.state === CopyState.COPY_STATE_FORGOTTEN
        ? "its record is damaged; it can vote again after a write with a higher ballot than any it may have promised"
        : "its record is damaged",
  };
}
