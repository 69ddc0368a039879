import { type Route, unaryRoute } from "@quorumfs/core";
import { MaintenanceServiceService } from "@quorumfs/proto";
import type { Jobs } from "./jobs.js";

export function jobsRoute(jobs: Jobs): Route {
  return unaryRoute(MaintenanceServiceService.listJobs, async () => {
    const limit = jobs.throttle.bytesPerSecond;
    return { jobs: [...jobs.status], limitBytesPerSecond: limit === Infinity ? undefined : Math.round(limit) };
  });
}
