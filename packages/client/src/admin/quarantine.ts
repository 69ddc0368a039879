import { MaintenanceServiceService } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import { type Quarantine, toQuarantineInfo } from "../model/quarantine.js";

// A DataNode checks every chunk against its file first.
const emptyTimeoutMs = 24 * 3_600_000;

export function quarantineOf(nodes: NodeChannels): Quarantine {
  return {
    async empty(options = {}) {
      const answers = await askNodes(nodes, { timeoutMs: emptyTimeoutMs, ...options }, (channel, call) =>
        channel.unary(MaintenanceServiceService.emptyQuarantine, {}, call),
      );
      return answers.map(({ node, answer, error }) =>
        error
          ? { node, error }
          : { node, before: toQuarantineInfo(answer.before), after: toQuarantineInfo(answer.after) },
      );
    },
  };
}
