import { type Clock, nameNodes, type PortProbe, QuorumError, requireWholeNumber } from "@quorumfs/core";
import { AdminServiceService, MaintenanceServiceService, NodeRole, type ProcessFacts } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { type NodeDisk, type NodeProcess, toProcessInfo } from "../model/process.js";
import { required } from "../model/required.js";
import type { SpaceReport } from "../model/space.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import type { Checkup } from "../quorumfs.js";
import { checkNodes, checkQuorums } from "./health.js";
import { checkLinks } from "./links.js";
import { mayStopOf } from "./may-stop.js";
import { addUpSpace } from "./space.js";

/** The most files that one call of `disks` writes on each node. */
const filesMax = 100;

export interface CheckupOptions {
  readonly control: ControlPlane;
  readonly view: () => ClusterView | undefined;
  readonly clock: Clock;
  readonly nodes: NodeChannels;
  readonly probePort?: PortProbe | undefined;
}

/** Diagnostics that each machine of the cluster reports about itself. */
export function checkupOf({ control, view, clock, nodes, probePort }: CheckupOptions): Checkup {
  const timedProcessInfo = async <Response>(
    send: () => Promise<Response>,
    factsOf: (response: Response) => ProcessFacts,
  ) => {
    const sentAtMs = clock.nowMs();
    const sentAtWallMs = clock.wallMs();
    const response = await send();
    const roundTripMs = clock.nowMs() - sentAtMs;
    return toProcessInfo(factsOf(response), { roundTripMs, wallMs: sentAtWallMs + roundTripMs / 2 });
  };
  return {
    health: (options = {}) => checkNodes(nodes, options),
    quorums: (options = {}) => checkQuorums({ nodes, view, clock }, options),
    mayStop: mayStopOf({ control, nodes, clock }),
    links: (options = {}) => checkLinks({ nodes, view: view(), probePort }, options),
    space: (options = {}) => askForSpace({ control, view, nodes }, options),
    superNode: (options = {}) =>
      timedProcessInfo(
        () => control.channel.unary(AdminServiceService.getStatus, {}, toCallOptions(options)),
        ({ process }) => required(process, "process"),
      ),
    processes: async (options = {}) => {
      const answers = await askNodes(nodes, options, (channel, call) =>
        timedProcessInfo(
          () => channel.unary(MaintenanceServiceService.describeProcess, {}, call),
          ({ process, time, awaited }) => ({ ...required(process, "process"), time, awaited }),
        ),
      );
      return answers.map(({ node, answer, error }): NodeProcess =>
        error ? { node, error } : { node, process: answer },
      );
    },
    disks: async (options = {}) => {
      // On the wire, 0 means the default number of files.
      const { files = 0 } = options;
      requireWholeNumber("files", files, { min: 0, max: filesMax });
      const answers = await askNodes(nodes, options, (channel, call) =>
        channel.unary(MaintenanceServiceService.probeDisk, { files }, call),
      );
      return answers.map(({ node, answer, error }): NodeDisk =>
        error ? { node, error } : { node, syncMs: answer.tookUs.map((microseconds) => microseconds / 1000) },
      );
    },
  };
}

async function askForSpace(
  { control, view, nodes }: Omit<CheckupOptions, "clock">,
  options: OperationOptions,
): Promise<SpaceReport> {
  const { getSpace } = MaintenanceServiceService;
  const present = [...nodes().keys()].filter((id) => view()?.nodes.get(id)?.role !== NodeRole.NODE_ROLE_LOST);
  const [dataNodes, superNode] = await Promise.all([
    askNodes(nodes, { ...options, nodes: present }, (channel, call) => channel.unary(getSpace, {}, call)),
    control.channel.unary(getSpace, {}, toCallOptions(options)).catch((thrown: unknown) => QuorumError.from(thrown)),
  ]);
  const answers = dataNodes.flatMap(({ node, answer }) => (answer ? { node, ...answer } : []));
  const members = [...(view()?.nodes.values() ?? [])];
  const failures = dataNodes.flatMap(({ node, error }) => (error ? { member: nameNodes(members, node), error } : []));
  const isComplete = failures.length === 0;
  const hasFailed = superNode instanceof QuorumError;
  if (hasFailed && answers.length === 0) throw superNode;
  if (hasFailed) failures.push({ member: "the SuperNode", error: superNode });
  return {
    ...addUpSpace(hasFailed ? answers : [...answers, superNode], { isComplete }),
    missing: failures.map(({ member, error: { code, message } }) => ({ member, code, message })),
  };
}
