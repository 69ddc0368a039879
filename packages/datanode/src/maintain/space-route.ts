import { isTwinBucketId, QuorumError, type Route, unaryRoute } from "@quorumfs/core";
import { BucketContent, MaintenanceServiceService } from "@quorumfs/proto";
import type { VolumeMeasurement } from "@quorumfs/service/process";
import type { ClusterStore } from "../cluster/cluster-store.js";
import type { ChunkStore } from "../store/chunks/chunk-store.js";
import type { Digests } from "./resync/digests.js";

export interface NodeVolumes {
  readonly volumes: VolumeMeasurement[];
  /** The ids of the volumes with the chunks, and with the store. */
  readonly chunkVolume: string;
  readonly recordVolume: string;
}

interface SpaceRouteOptions {
  readonly measureVolumes: (() => Promise<NodeVolumes>) | undefined;
  readonly store: ClusterStore;
  readonly chunks: ChunkStore;
  readonly digests: Digests;
}

/** MaintenanceService: GetSpace. The caller puts the answers of all nodes together. */
export function spaceRoute({ measureVolumes, store, chunks, digests }: SpaceRouteOptions): Route {
  return unaryRoute(MaintenanceServiceService.getSpace, async () => {
    if (!measureVolumes) {
      throw new QuorumError({ code: "unavailable", message: "this DataNode cannot measure its volumes" });
    }
    const { volumes, chunkVolume, recordVolume } = await measureVolumes();
    const chunkSpace = await chunks.space();
    const { view } = store;
    const ids = [...new Set([...view.buckets.keys(), ...chunkSpace.keys()])].filter((id) => !isTwinBucketId(id));
    const buckets = ids.map((id) => {
      const bucket = view.buckets.get(id);
      const files = bucket && digests.fileBytesOf(id);
      return BucketContent.create({ id, name: bucket?.name ?? "", chunks: chunkSpace.get(id), ...files });
    });
    const content = {
      chunkVolume,
      recordVolume,
      reserve: chunks.room.reserveFraction,
      quarantineBytes: chunks.quarantine.usage.bytes,
      copiesBytes: chunks.room.sharedBytes,
      overbookedBytes: chunks.room.overbookedBytes,
      replicas: view.replicas,
      counting: digests.isCounting,
      buckets,
    };
    return { volumes, content };
  });
}
