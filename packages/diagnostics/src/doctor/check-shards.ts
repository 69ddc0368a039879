import { formatBytes } from "@quorumfs/core";
import { degradedText, describeCoding } from "../store-description.js";
import type { Facts } from "./facts.js";
import { error, type CheckResult, faultsOrOk, warning } from "./finding.js";

/** Checks the health of erasure-coded chunks. Returns no findings if no bucket uses erasure coding. */
export function checkShards({ status: { coding, protection = [] } }: Facts): readonly CheckResult[] {
  if (!coding) return [];
  // `spare` is how many more shards the chunks can lose. It is negative if they cannot be read now.
  const faults = coding.degraded.map((group) =>
    group.spare < 0
      ? error(
          degradedText(group),
          "start or reconnect the DataNodes that are down; do not empty a disk or declare a node lost",
        )
      : warning(
          degradedText(group),
          "start or reconnect the DataNodes that are down; keep the others running until this is repaired",
        ),
  );
  if (coding.obstacle !== undefined) {
    faults.push(
      warning(
        `some chunks cannot be converted or repaired: ${coding.obstacle}`,
        "check that all DataNodes are up and have free space; they try again by themselves",
      ),
    );
  }
  for (const { scheme, buckets } of protection.filter(({ crowded }) => crowded)) {
    faults.push(
      warning(
        `too few machines for ${scheme}: losing one can lose files of ${buckets.join(", ")}, and new files remain copies`,
        "add machines and run quorumfs layout apply, or choose another scheme with quorumfs bucket set --store",
      ),
    );
  }
  const okMessage = `${formatBytes(coding.shardBytes)} in shards, none ${coding.scanning ? "known to be " : ""}missing`;
  return faultsOrOk(faults, [okMessage, ...describeCoding(coding)].join("; "));
}
