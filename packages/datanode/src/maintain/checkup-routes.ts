import {
  type Clock,
  invalidArgument,
  type NodeWait,
  type PortProbe,
  QuorumError,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import { MaintenanceServiceService, type ProbedLink } from "@quorumfs/proto";
import type { ProcessFacts } from "@quorumfs/service/process";
import type { DiskProbe } from "@quorumfs/storage";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { Timekeeper } from "../cluster/time/timekeeper.js";

/** Diagnostics of the machine that a DataNode runs on. */
export interface Checkup {
  readonly processFacts: () => ProcessFacts;
  readonly diskProbe: DiskProbe;
  readonly probePort?: PortProbe;
}

const probeFilesDefault = 20;
const probeFilesMax = 100;

/** MaintenanceService: DescribeProcess, ProbeDisk. Both also work while the cluster is forming. */
export function checkupRoutes(
  checkup: Checkup | undefined,
  clock: Clock,
  time: Pick<Timekeeper, "status">,
  wait: () => NodeWait | undefined,
): readonly Route[] {
  return [
    unaryRoute(MaintenanceServiceService.describeProcess, async () => ({
      process: { wallMs: Math.floor(clock.wallMs()), ...(checkup?.processFacts() ?? emptyProcessFacts) },
      time: time.status,
      awaited: wait()?.awaited,
      waitEndsInMs: wait()?.endsInMs,
    })),
    unaryRoute(MaintenanceServiceService.probeDisk, async ({ files }) => {
      if (files > probeFilesMax) {
        throw invalidArgument(`files must be at most ${probeFilesMax}, got ${files}`);
      }
      if (!checkup) throw new QuorumError({ code: "unavailable", message: "this DataNode cannot measure its disk" });
      const tookMs = await checkup.diskProbe.measure(files || probeFilesDefault);
      return { tookUs: tookMs.map((ms) => Math.round(ms * 1000)) };
    }),
  ];
}

/** MaintenanceService: ProbeLinks. The caller names no address, so it cannot make this node connect to a stranger. */
export function linksRoute(
  probePort: PortProbe | undefined,
  members: () => { readonly view: Pick<ClusterView, "nodes" | "superNodes">; readonly superNodes: readonly string[] },
): Route {
  let round: Promise<ProbedLink[]> | undefined;
  return unaryRoute(MaintenanceServiceService.probeLinks, async () => {
    if (!probePort) throw new QuorumError({ code: "unavailable", message: "this DataNode cannot probe its links" });
    const { view, superNodes } = members();
    const dataNodes = [...view.nodes.values()].flatMap(({ address, isLost }) => (isLost ? [] : address));
    // A view does not list a single SuperNode.
    const addresses = [...new Set([...(view.superNodes?.addresses ?? superNodes), ...dataNodes])].filter(Boolean);
    const probe = async (address: string): Promise<ProbedLink> => ({ address, state: await probePort(address) });
    round ??= Promise.all(addresses.map(probe)).finally(() => (round = undefined));
    return { links: await round };
  });
}

/** MaintenanceService: CheckHealth. It belongs behind the same gates as the routes for files. */
export function healthRoute(diskFault: () => string | undefined): Route {
  return unaryRoute(MaintenanceServiceService.checkHealth, async () => ({ fault: diskFault() ?? "" }));
}

const emptyProcessFacts: ProcessFacts = { runtimeVersion: "", filesOpen: 0, filesMax: 0 };
