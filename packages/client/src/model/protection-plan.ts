import { requireWholeNumber, survivesMax } from "@quorumfs/core";
import type { PlanProtectionResponse } from "@quorumfs/proto";
import { type Protection, toProtection } from "./bucket-store.js";
import { type LayoutPlan, toLayoutPlan } from "./layout.js";
import { required } from "./required.js";

/** The failures to survive, each kind on its own. For a kind that is left out, the cluster keeps what it survives now. */
export interface ProtectionGoal {
  readonly disks?: number | undefined;
  readonly machines?: number | undefined;
  readonly zones?: number | undefined;
  /** The default scheme, such as `10+2`, or `copies` for N copies. Default: the cluster chooses one. */
  readonly scheme?: string | undefined;
}

/** What meeting a {@link ProtectionGoal} would change. */
export interface ProtectionPlan {
  /** Of a bucket with the default scheme and quorums. */
  readonly before: Protection & { readonly replicas: number };
  readonly after: Protection & { readonly replicas: number };
  readonly layout: LayoutPlan;
  /** The buckets whose files are converted: those that have the default scheme, or none. */
  readonly buckets: readonly string[];
  /** Human-readable: what will still fall short of the goal. */
  readonly warnings: readonly string[];
}

/** @throws QuorumError `invalid_argument` */
export function checkGoal({ disks, machines, zones, scheme }: ProtectionGoal): ProtectionGoal {
  for (const [kind, count] of Object.entries({ disks, machines, zones })) {
    if (count !== undefined) requireWholeNumber(`the number of ${kind}`, count, { min: 0, max: survivesMax });
  }
  return { disks, machines, zones, scheme };
}

export function toProtectionPlan(response: PlanProtectionResponse): ProtectionPlan {
  const { before, after, replicasBefore, buckets, warnings } = response;
  const layout = required(response.layout, "layout");
  return {
    before: { ...toProtection(before), replicas: replicasBefore },
    after: { ...toProtection(after), replicas: required(layout.replicas, "replicas") },
    layout: toLayoutPlan(layout),
    buckets,
    warnings,
  };
}
