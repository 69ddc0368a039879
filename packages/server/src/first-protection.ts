/** Which failures a new cluster survives. An existing one changes only with `quorumfs protect`. */
import type { QuorumFs } from "@quorumfs/client";
import { countText, invalidArgument, type Log, replicasToSurvive, survivesMax } from "@quorumfs/core";

export interface FirstProtection {
  /** N. */
  readonly replicas: number;
  /** How many machines or disks the default scheme is chosen for; 0 for N copies. */
  readonly survives: number;
  /** Set if the settings ask for that: the command that gives it to an existing cluster. */
  readonly command: string | undefined;
  /** Set if that is less than MinIO's parity asks for: what differs. */
  readonly shortfall?: string;
}

/** Five machines could survive two as well, but would have none to spare, and would store every small file on all. */
export const twoFailures = { machinesMin: 6, survives: 2 };

interface Given {
  readonly survive?: number | undefined;
  readonly replicas?: number | undefined;
  /** The n of MinIO's `EC:n`. */
  readonly parity?: number | undefined;
}

interface Cluster {
  /** `--replicas`, or its default. */
  readonly replicas: number;
  /** How many machines it has, or disks if it is a single one. `unit` says which. */
  readonly domains: number;
  readonly unit: string;
  /** Of all machines, whether they are used or not. */
  readonly drives: number;
}

/** @throws QuorumError `invalid_argument` */
export function firstProtectionOf(given: Given, cluster: Cluster): FirstProtection {
  const { replicas, domains, unit } = cluster;
  const { parity, survive = parity } = given;
  if (survive === undefined) {
    const isLarge = unit === "machines" && domains >= twoFailures.machinesMin && given.replicas === undefined;
    const survives = isLarge ? twoFailures.survives : 0;
    return { replicas: Math.max(replicas, replicasToSurvive(survives)), survives, command: undefined };
  }
  const isParity = given.survive === undefined;
  const setting = isParity ? `MINIO_STORAGE_CLASS_STANDARD=EC:${survive}` : `--survive ${survive}`;
  if (isParity && replicasToSurvive(survive) > Math.min(domains, replicasToSurvive(survivesMax)))
    return nearestTo(survive, { ...cluster, setting, given });
  if (!Number.isInteger(survive) || survive < 1 || survive > survivesMax) {
    throw invalidArgument(`${setting} must be a whole number from 1 to ${survivesMax}`);
  }
  const needed = replicasToSurvive(survive);
  const reason = `a file needs a majority of ${needed} copies of its record`;
  if (domains < needed) {
    const most = Math.floor((domains - 1) / 2);
    const advice = most > 0 ? `choose at most ${most}` : "remove the setting";
    throw invalidArgument(`${setting} needs ${needed} ${unit}, since ${reason}; with ${domains}, ${advice}`);
  }
  if ((given.replicas ?? needed) < needed) throw invalidArgument(`${setting} needs --replicas ${needed}: ${reason}`);
  return { replicas: given.replicas ?? needed, survives: survive, command: `quorumfs protect --${unit} ${survive}` };
}

/**
 * MinIO's parity counts drives. A record needs a majority of its copies, each on another machine, so a few machines
 * cannot keep serving without any n drives. They get all that they can have: a copy on each, and n parity shards.
 */
function nearestTo(
  parity: number,
  { domains, unit, drives, setting, given }: Cluster & { readonly setting: string; readonly given: Given },
): FirstProtection {
  if (domains === 1) throw invalidArgument(`${setting} needs several drives or machines; remove the setting`);
  if (2 * parity > drives)
    throw invalidArgument(
      `${setting} needs ${2 * parity} drives; with ${drives}, choose at most EC:${Math.floor(drives / 2)}`,
    );
  const replicas = Math.min(domains, replicasToSurvive(survivesMax));
  if ((given.replicas ?? replicas) < replicas) throw invalidArgument(`${setting} needs --replicas ${replicas}`);
  const [servesWithout, keepsWithout] = [Math.floor((replicas - 1) / 2), Math.floor(replicas / 2)];
  const shortfall =
    `${setting} cannot be met in full by ${domains} ${unit}: a new cluster keeps serving without ${servesWithout} ` +
    `of them, and loses no object with any ${countText(keepsWithout, "drive")}; \`quorumfs status\` shows this one's`;
  return { replicas, survives: Math.min(parity, survivesMax), command: undefined, shortfall };
}

/** The setting may have been added to a cluster that existed already. */
export async function reportUnmetProtection(cluster: QuorumFs, first: FirstProtection, log: Log): Promise<void> {
  const { survives, command, shortfall } = first;
  if (shortfall !== undefined) log.warn("server.protection-differs", { reason: shortfall });
  if (command === undefined) return;
  const { replicas, change } = await cluster.status();
  if (change || replicas >= replicasToSurvive(survives)) return;
  const finding = `the settings ask to survive ${countText(survives, "failure")}, but this cluster has N = ${replicas}`;
  log.error("server.protection-unmet", { reason: `${finding}; run: ${command}` });
}
