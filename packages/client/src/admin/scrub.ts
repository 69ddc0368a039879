import { type CallOptions, type Channel, requireWholeNumber } from "@quorumfs/core";
import { MaintenanceServiceService, type ScrubStatus } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import { required } from "../model/required.js";
import { type NodeScrub, toScrubInfo } from "../model/scrub.js";
import type { MaintenanceOptions, StartScrubOptions } from "../options.js";
import type { Scrub } from "../quorumfs.js";

type AskNode = (channel: Channel, call: CallOptions) => Promise<{ readonly status?: ScrubStatus | undefined }>;

/** Scrub control, served by each DataNode for itself. */
export function scrubOf(nodes: NodeChannels): Scrub {
  const ask = async (options: MaintenanceOptions, call: AskNode): Promise<readonly NodeScrub[]> => {
    const answers = await askNodes(nodes, options, async (channel, callOptions) =>
      toScrubInfo(required((await call(channel, callOptions)).status, "status")),
    );
    return answers.map(({ node, answer, error }): NodeScrub => (error ? { node, error } : { node, scrub: answer }));
  };
  return {
    start: async (options: StartScrubOptions = {}) => {
      // On the wire, 0 means the default rate.
      const { bytesPerSecond = 0, restart = false } = options;
      requireWholeNumber("bytesPerSecond", bytesPerSecond, { min: 0 });
      return ask(options, (channel, call) =>
        channel.unary(MaintenanceServiceService.startScrub, { bytesPerSecond, restart }, call),
      );
    },
    pause: (options = {}) =>
      ask(options, (channel, call) => channel.unary(MaintenanceServiceService.pauseScrub, {}, call)),
    status: (options = {}) =>
      ask(options, (channel, call) => channel.unary(MaintenanceServiceService.getScrub, {}, call)),
  };
}
