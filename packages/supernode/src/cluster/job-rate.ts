/** The rate that the operator has fixed for the DataNodes' background jobs. They get it with the view. */
import {
  describePrincipal,
  formatBytes,
  invalidArgument,
  type Route,
  type Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";
import { AdminServiceService } from "@quorumfs/proto";
import type { Notice } from "../events/event-log.js";
import { requireRevision } from "../revisions.js";
import type { ClusterState } from "./cluster-state.js";

/** Below this, a chunk would wait for so long that its transfer times out. */
const bytesPerSecondMin = 2 ** 20;
const bytesPerSecondMax = 2 ** 40;

export interface JobRateOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly notice: Notice;
}

export function jobRateRoute({ state, changes, notice }: JobRateOptions): Route {
  return unaryRoute(AdminServiceService.setJobRate, async ({ bytesPerSecond, ifRevision }, call) => {
    if (bytesPerSecond !== 0 && (bytesPerSecond < bytesPerSecondMin || bytesPerSecond > bytesPerSecondMax)) {
      throw invalidArgument(`the rate must be between 1 MiB and 1 TiB per second, got ${formatBytes(bytesPerSecond)}`);
    }
    await changes.run(async () => {
      const before = state.cluster.jobBytesPerSecond ?? 0;
      requireRevision(ifRevision, () => revisionOf.jobRate(before || "auto"), "the rate of background jobs");
      if (before === bytesPerSecond) return;
      await state.apply({ jobBytesPerSecond: bytesPerSecond });
      const [was, is, by] = [rateText(before), rateText(bytesPerSecond), describePrincipal(call.principal)];
      notice("jobs.rate-changed", `the rate of background jobs was changed from ${was} to ${is} by ${by}`, {
        fields: { was, is, by },
      });
    });
    return {};
  });
}

function rateText(bytesPerSecond: number): string {
  return bytesPerSecond === 0 ? "auto" : `${formatBytes(bytesPerSecond)}/s`;
}
