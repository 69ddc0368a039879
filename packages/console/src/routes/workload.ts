import type { WorkloadRun, WorkloadView } from "../api/index.js";
import { readJson, Refusal } from "@quorumfs/service/http";
import { workloadRequest } from "../workload/workload-request.js";
import type { Routes } from "./route.js";

export const workloadRoutes: Routes = {
  "GET /api/workload": async ({ viewer }): Promise<WorkloadView> => {
    await viewer().workload.refresh();
    return viewer().workload.view;
  },
  "POST /api/workload": async ({ request, response, clock, viewer }): Promise<WorkloadRun> => {
    const workload = workloadRequest(await readJson(request, clock));
    await viewer().workload.refresh();
    const run = viewer().workload.start(workload);
    if (!run)
      throw new Refusal(409, "precondition_failed", "a workload is already running; stop it or wait until it ends");
    response.statusCode = 202;
    return run;
  },
  "DELETE /api/workload": async ({ response, viewer }): Promise<WorkloadRun> => {
    const run = viewer().workload.stop();
    if (!run) throw new Refusal(404, "not_found", "no workload is running");
    response.statusCode = 202;
    return run;
  },
};
