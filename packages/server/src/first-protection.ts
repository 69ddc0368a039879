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
}

/** Five machines could survive two as well, but would have none to spare, and would store every small file on all. */
export const twoFailures = { machinesMin: 6, survives: 2 };

/**
 * @param cluster.replicas `--replicas`, or its default
 * @throws QuorumError `invalid_argument`
 */
export function firstProtectionOf(
  given: { readonly survive?: number | undefined; readonly replicas?: number | undefined },
  { replicas, domains, unit }: { readonly replicas: number; readonly domains: number; readonly unit: string },
): FirstProtection {
  const { survive } = given;
  if (survive === undefined) {
    const isLarge = unit === "machines" && domains >= twoFailures.machinesMin && given.replicas === undefined;
    const survives = isLarge ? twoFailures.survives : 0;
    return { replicas: Math.max(replicas, replicasToSurvive(survives)), survives, command: undefined };
  }
  const setting = `--survive ${survive} (MINIO_STORAGE_CLASS_STANDARD=EC:${survive})`;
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

/** The setting may have been added to a cluster that existed already. */
export async function reportUnmetProtection(cluster: QuorumFs, first: FirstProtection, log: Log): Promise<void> {
  const { survives, command } = first;
  if (command === undefined) return;
  const { replicas, change } = await cluster.status();
  if (change || replicas >= replicasToSurvive(survives)) return;
  const finding = `the settings ask to survive ${countText(survives, "failure")}, but this cluster has N = ${replicas}`;
  log.error("server.protection-unmet", { reason: `${finding}; run: ${command}` });
}
