import { filePartition, layoutNumberAt, roleAt } from "@quorumfs/core";
import { CopyState, type ReplicaCopy } from "@quorumfs/proto";
import type { LocalPartitions } from "../../cluster/local-partitions.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { InspectedCopy, ReplicaTarget } from "../../store/records/messages.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { copyToWire } from "./wire.js";

export interface InspectorOptions {
  readonly replica: Pick<LocalReplica, "inspect">;
  readonly context: Pick<ReplicaContext, "layout" | "self">;
  readonly localPartitions: Pick<LocalPartitions, "isSynced">;
}

/** Reports this node's copy of a file. */
export class Inspector {
  readonly #options: InspectorOptions;

  constructor(options: InspectorOptions) {
    this.#options = options;
  }

  /** @throws QuorumError as `LocalReplica.inspect` */
  async inspect(target: ReplicaTarget): Promise<ReplicaCopy> {
    const copy = await this.#options.replica.inspect(target);
    return copyToWire(copy, this.#stateOf(target, copy));
  }

  #stateOf(target: ReplicaTarget, copy: InspectedCopy): CopyState {
    switch (copy.kind) {
      // The record was lost. The replica abstains until a ballot exceeds anything that it may have promised.
      case "forgotten":
        return CopyState.COPY_STATE_FORGOTTEN;
      case "damaged":
        return CopyState.COPY_STATE_DAMAGED;
      case "readable":
        if (copy.isContentDamaged) return CopyState.COPY_STATE_DAMAGED;
        return this.#isArriving(target) ? CopyState.COPY_STATE_ARRIVING : CopyState.COPY_STATE_GOOD;
    }
  }

  /** Whether this node is joining the file's partition and has not finished syncing it. */
  #isArriving({ bucket, path }: ReplicaTarget): boolean {
    const { context, localPartitions } = this.#options;
    const layout = context.layout();
    const partition = filePartition(layout, bucket, path);
    if (roleAt(layout, partition, context.self) !== "joins") return false;
    return !localPartitions.isSynced({ partition, layout: layoutNumberAt(layout, partition) });
  }
}
