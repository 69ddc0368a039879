import { type Route, serverStreamRoute, unaryRoute } from "@quorumfs/core";
import { SyncServiceService, SyncState, type SyncStatus } from "@quorumfs/proto";
import { votingCaller } from "../../vote/replica/caller.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import type { PartitionCleanup } from "../rebalance/leaving.js";
import type { Takeover } from "../rebalance/takeover.js";
import type { ChunkUpkeep } from "../reconcile/chunk-upkeep.js";
import type { CatchUp } from "./catch-up.js";
import { answerComparison, type ComparisonSource } from "./compare-digests.js";
import type { PartitionGate } from "./partition-gate.js";
import type { RecordSource } from "./record-source.js";

interface ResyncRoutesOptions {
  readonly context: ReplicaContext;
  readonly replica: Pick<LocalReplica, "settled">;
  readonly gate: PartitionGate;
  readonly digests: ComparisonSource;
  readonly records: RecordSource;
}

/** What a node reports of all the work that keeps it in sync. */
export function syncStatusOf(parts: {
  readonly catchUp: CatchUp;
  readonly takeover: Takeover;
  readonly cleanup: PartitionCleanup;
  readonly chunkUpkeep: ChunkUpkeep;
}): SyncStatus {
  const { catchUp, takeover, cleanup, chunkUpkeep } = parts;
  const { state, obstacle, ...progress } = catchUp.status;
  const {
    owedChunks: behindChunks,
    isChecking,
    isHandingOver,
    joinedBytes,
    obstacle: chunkObstacle,
  } = chunkUpkeep.status;
  const { items: joiningPartitions, remainingMs } = takeover.backlog;
  const checkedState = isChecking ? SyncState.SYNC_STATE_COMPARING : state;
  const chunkState = behindChunks > 0 ? SyncState.SYNC_STATE_CATCHING_UP : checkedState;
  return {
    ...progress,
    state: state === SyncState.SYNC_STATE_IN_SYNC ? chunkState : state,
    remainingMs: Math.max(progress.remainingMs, remainingMs),
    behindChunks,
    joiningPartitions,
    joinedRecords: takeover.joined.records,
    joinedBytes: takeover.joined.bytes + joinedBytes,
    // The SuperNode lets a node leave when this is 0.
    leavingPartitions: cleanup.pendingCount || (isHandingOver ? 1 : 0),
    obstacle: obstacle || takeover.obstacle || chunkObstacle,
  };
}

/** SyncService: CompareDigests, PullRecords. `votingCaller` throws unless the caller is a DataNode of this cluster. */
export function resyncRoutes({ context, replica, gate, digests, records }: ResyncRoutesOptions): readonly Route[] {
  return [
    unaryRoute(SyncServiceService.compareDigests, async (request, call) => {
      votingCaller(call, context);
      const answer = await answerComparison(request, { digests, gate });
      // A snapshot takes equal digests for votes, so a crash must not undo them.
      await replica.settled();
      return answer;
    }),
    serverStreamRoute(SyncServiceService.pullRecords, (request, call) => {
      votingCaller(call, context);
      return records.pull(request, call.signal);
    }),
  ];
}
