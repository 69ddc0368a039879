import { type Channel, isDisplaced } from "@quorumfs/core";
import { MaintenanceServiceService } from "@quorumfs/proto";
import { askNodes } from "../cluster/ask-nodes.js";
import { type Quarantine, toQuarantineInfo } from "../model/quarantine.js";

// A DataNode checks every chunk against its file first.
const emptyTimeoutMs = 24 * 3_600_000;

export function quarantineOf(
  nodes: () => ReadonlyMap<number, { readonly address: string; readonly channel: Channel }>,
): Quarantine {
  const present = () => new Map([...nodes()].filter(([, node]) => !isDisplaced(node)));
  return {
    async empty(options = {}) {
      const answers = await askNodes(present, { timeoutMs: emptyTimeoutMs, ...options }, (channel, call) =>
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
