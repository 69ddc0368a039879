import type { JobInfo } from "@quorumfs/client";
import { invalidArgument } from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";
import type { JobsView, JobView } from "../api/index.js";
import { ifUnchanged, readFields } from "./fields.js";
import type { Routes } from "./route.js";

/** A node that takes longer is shown as not answering. */
const timeoutMs = 2_000;

/** The equivalents of `quorumfs jobs`. The cluster checks the login's rights. */
export const jobRoutes: Routes = {
  "GET /api/jobs": async ({ client, signal }): Promise<JobsView> => {
    const { rate, jobs, nodes } = await (await client()).jobs.list({ timeoutMs, signal });
    return {
      bytesPerSecond: rate === "auto" ? null : rate,
      revision: revisionOf.jobRate(rate),
      jobs: jobs.map(jobView),
      nodes: nodes.map(({ node, state, limitBytesPerSecond = null, jobs: own }) => ({
        node,
        state,
        limitBytesPerSecond,
        jobs: own.map(jobView),
      })),
    };
  },
  "PUT /api/jobs/rate": async (context) => {
    const fields = await readFields(context, ["bytesPerSecond"]);
    const bytesPerSecond = fields.number("bytesPerSecond");
    if (bytesPerSecond !== undefined && !(Number.isSafeInteger(bytesPerSecond) && bytesPerSecond > 0))
      throw invalidArgument("the rate must be above 0, and below 8 PiB per second");
    await (await context.client()).jobs.setRate(bytesPerSecond ?? "auto", ifUnchanged(context));
    context.response.statusCode = 204;
  },
};

function jobView({ remainingMs, lastError, ...job }: JobInfo): JobView {
  return {
    ...job,
    remainingMs: remainingMs ?? null,
    lastError: lastError ? { node: lastError.node, message: lastError.message, atMs: lastError.at.getTime() } : null,
  };
}
