/** What a rewrap asks of every DataNode before it counts the objects of old keys (PROTOCOL.md, "Named keys"). */
import { pause, type Route, unaryRoute, unavailable } from "@quorumfs/core";
import { RecoveryServiceService } from "@quorumfs/proto";
import type { Buckets } from "../cluster/buckets.js";
import type { Content } from "../content/content.js";
import { settleBucket, type SettleOptions } from "./snapshots/settle-bucket.js";

interface KeyFenceRoutesOptions extends SettleOptions, Pick<Content, "keyFence"> {
  readonly buckets: Buckets;
}

const snapshotPollMs = 100;

export function keyFenceRoutes(options: KeyFenceRoutesOptions): readonly Route[] {
  const { keyFence, buckets, clock } = options;
  return [
    unaryRoute(RecoveryServiceService.followKeyRecord, async () => {
      await keyFence.follow();
      return {};
    }),
    unaryRoute(RecoveryServiceService.settleBucket, async ({ bucket: name }, { signal }) => {
      const bucket = buckets.named(name) ?? (await buckets.lookUp(name));
      if (bucket.snapshots?.list.some(({ arrivesAs }) => arrivesAs)) {
        throw unavailable(`a snapshot of bucket ${name} is still arriving from the other site`);
      }
      while (buckets.named(name)?.snapshots?.list.some(({ ready }) => !ready) && !signal.aborted)
        await pause(clock, snapshotPollMs, signal);
      await keyFence.seal();
      await settleBucket(options, bucket.id, signal);
      return {};
    }),
  ];
}
