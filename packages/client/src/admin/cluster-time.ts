import { unavailable } from "@quorumfs/core";
import { MaintenanceServiceService } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import { type NodeTime, toTimeInfo } from "../model/process.js";
import { required } from "../model/required.js";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";

/** The time that most of the cluster's machines agree on. It stamps versions, and decides what has expired. */
export interface Time {
  /**
   * Asks the DataNodes for the time. It may be behind by as long as the call took. `timeoutMs` defaults to 3 seconds.
   *
   * @throws QuorumError `unavailable` while the time is not agreed; `permission_denied` without the `observe` right
   */
  now(options?: OperationOptions): Promise<WallDate>;

  /**
   * Tells a cluster on one machine that its clock is right although it has leapt. Everything that is due by that clock
   * then expires, retentions included. It cannot overrule other machines. Needs the `operate` right.
   *
   * @returns each DataNode's time afterwards, or its error
   */
  accept(options?: OperationOptions): Promise<readonly NodeTime[]>;
}

interface TimeDeps {
  readonly fs: Pick<QuorumFs, "checkup">;
  readonly nodes: NodeChannels;
}

const timeoutMsDefault = 3000;

export function timeOf(deps: TimeDeps): Time {
  return {
    async now(options = {}) {
      const call = { ...options, timeoutMs: options.timeoutMs ?? timeoutMsDefault };
      const answers = await deps.fs.checkup.processes(call);
      const [first] = answers;
      if (first?.error && answers.every(({ error }) => error)) throw first.error;
      const times = answers.flatMap(({ process }) => process?.time ?? []);
      const agreedMs = times.flatMap(({ state, at }) => (state === "agreed" ? at.getTime() : []));
      if (agreedMs.length > 0) return wallDate(Math.min(...agreedMs));
      throw unavailable("nothing expires while the cluster is not sure of the time; run `quorumfs doctor`");
    },
    async accept(options = {}) {
      const answers = await askNodes(deps.nodes, options, async (channel, call) => {
        const { time } = await channel.unary(MaintenanceServiceService.acceptClock, {}, call);
        return toTimeInfo(required(time, "time"));
      });
      return answers.map(({ node, answer, error }) => (error ? { node, error } : { node, time: answer }));
    },
  };
}
