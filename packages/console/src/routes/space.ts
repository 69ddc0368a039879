import type { BucketSpace } from "@quorumfs/client";
import {
  bucketTitle,
  describeBucketSpace,
  describeVolumeSpace,
  spaceCaveats,
  type SpaceLine,
  volumeTitle,
} from "@quorumfs/diagnostics";
import type { BucketSpaceView, SpaceLineView, SpaceView } from "../api/index.js";
import type { Routes } from "./route.js";

/** A node that takes longer is shown as not answering. */
const timeoutMs = 10_000;
const bucketsMax = 20;

/** The equivalent of `quorumfs df`. The cluster checks the login's rights. */
export const spaceRoutes: Routes = {
  "GET /api/space": async ({ client, query, signal }): Promise<SpaceView> => {
    const fs = await client();
    const name = query.text("bucket");
    const only = name ? await fs.buckets.info(name, { signal }) : undefined;
    const report = await fs.checkup.space({ timeoutMs, signal });
    return {
      volumes: report.volumes.map((volume) => {
        const { nodes, usedBytes, totalBytes } = volume;
        return {
          title: volumeTitle(volume),
          nodes,
          usedBytes,
          totalBytes,
          lines: describeVolumeSpace(volume).map(lineView),
        };
      }),
      buckets: only
        ? [
            bucketView(
              only.name,
              report.buckets.find(({ id }) => id === only.id),
            ),
          ]
        : report.buckets.slice(0, bucketsMax).map((bucket) => bucketView(bucketTitle(bucket), bucket)),
      caveats: spaceCaveats(report),
    };
  },
};

function bucketView(title: string, space: BucketSpace | undefined): BucketSpaceView {
  return { title, lines: describeBucketSpace(space).map(lineView) };
}

function lineView({ until, isSum = false, ...line }: SpaceLine): SpaceLineView {
  return { ...line, untilMs: until?.getTime() ?? null, isSum };
}
