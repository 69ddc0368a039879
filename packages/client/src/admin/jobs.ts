import { invalidArgument } from "@quorumfs/core";
import { AdminServiceService, MaintenanceServiceService, NodeRole } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { type JobReport, type NodeJobs, sumJobs, toJobInfo } from "../model/job.js";
import { required } from "../model/required.js";
import type { MaintenanceOptions, RevisionOptions } from "../options.js";
import { changeAtLeader } from "./revisions.js";

/** The DataNodes' background work: repair, rebalancing, scrubbing and cleaning up. */
export interface Jobs {
  /**
   * Asks the DataNodes, except those that were declared lost. One that does not answer is listed with its error.
   *
   * @throws QuorumError `permission_denied` without the `observe` right; `invalid_argument` for an unknown node
   */
  list(options?: MaintenanceOptions): Promise<JobReport>;
  /**
   * Fixes the rate that all jobs of a DataNode share, however busy its clients are. With `auto`, the default, they take
   * what clients leave. Durable when it resolves; DataNodes that are down get it when they return.
   *
   * @param rate bytes per second, from 1 MiB to 1 TiB
   * @throws QuorumError `invalid_argument`; `permission_denied` without the `operate` right
   */
  setRate(rate: number | "auto", options?: RevisionOptions): Promise<void>;
}

export function jobsOf({ control, nodes }: { readonly control: ControlPlane; readonly nodes: NodeChannels }): Jobs {
  return {
    async list(options = {}) {
      const status = await control.ask(AdminServiceService.getStatus, {}, options);
      const cluster = required(status.cluster, "cluster");
      const members = new Map(cluster.nodes.map((node) => [node.id, node]));
      const present = () => new Map([...nodes()].filter(([id]) => members.get(id)?.role !== NodeRole.NODE_ROLE_LOST));
      const answers = await askNodes(present, options, (channel, call) =>
        channel.unary(MaintenanceServiceService.listJobs, {}, call),
      );
      const denial = answers.find(({ error }) => error?.code === "permission_denied")?.error;
      if (denial && answers.every(({ error }) => error)) throw denial;
      const reports = answers.map(({ node, answer, error }): NodeJobs => {
        const jobs = answer?.jobs.map((job) => toJobInfo(node, job)) ?? [];
        const report = { node, limitBytesPerSecond: answer?.limitBytesPerSecond, jobs };
        return { ...report, state: error ? "failed" : "reported", error };
      });
      return { rate: cluster.jobBytesPerSecond ?? "auto", jobs: sumJobs(reports), nodes: reports };
    },
    async setRate(rate, options = {}) {
      if (rate !== "auto" && !(Number.isSafeInteger(rate) && rate > 0)) {
        throw invalidArgument(`the rate must be "auto" or a whole number of bytes above 0, got ${rate}`);
      }
      const bytesPerSecond = rate === "auto" ? 0 : rate;
      const call = { ...options, title: "jobs rate", isIdempotent: true };
      await changeAtLeader(control, AdminServiceService.setJobRate, { bytesPerSecond }, call);
    },
  };
}
