/** How down and full DataNodes affect each bucket, given its quorums and shards, and whether it has reached its quota. */
import type { ClusterStatus, Placement } from "@quorumfs/client";
import {
  assignmentsOf,
  bucketsByQuorums,
  completeQuorum,
  countAble,
  diagnose,
  isInternalBucket,
  type QuorumSettings,
} from "@quorumfs/core";
import type { BucketOutage, Condition } from "../api/index.js";

/** More names do not fit a headline; the conditions list them all. */
const namesInHeadlineMax = 4;
const quotaText = "cannot be written: the quota is reached";

export interface Availability {
  readonly outages: readonly BucketOutage[];
  /** One per kind of outage, naming all affected buckets. */
  readonly conditions: readonly Condition[];
  /** Undefined without outages. */
  readonly headline: Condition | undefined;
}

export function availabilityOf(status: ClusterStatus, placement: Placement): Availability {
  const buckets = status.buckets.filter(({ name }) => !isInternalBucket(name));
  const shares = failingShares(status, placement);
  const outages = buckets.flatMap(({ name, full }) => {
    const { unreadable, unwritable } = shares.get(name) ?? { unreadable: 0, unwritable: 0 };
    if (full && unreadable === 0) return [{ bucket: name, unreadable, unwritable: 1, text: quotaText }];
    if (unreadable + unwritable === 0) return [];
    return [{ bucket: name, unreadable, unwritable, text: outageText(unreadable, unwritable) }];
  });
  if (outages.length === 0) return { outages, conditions: [], headline: undefined };

  // A bucket that requires more than a majority is meant to stop early, so that does not count as a cluster failure.
  const healthyCount = buckets.length - outages.length;
  const haveAllFailed = healthyCount === 0 && outages.every(({ text }) => text !== quotaText);
  const lacksMajority = shareWithoutRoom(status, placement, completeQuorum(status)) > 0;
  const lacksShards = outages.some(({ unreadable, unwritable }) => unreadable > unwritable);
  const level = haveAllFailed || lacksMajority || lacksShards ? "error" : "warning";
  const healthyText = healthyCount === 1 ? "The other bucket works." : `The other ${healthyCount} buckets work.`;
  return {
    outages,
    conditions: sentencesOf(outages, Infinity).map((text) => ({ level, text })),
    headline: {
      level,
      text: [...sentencesOf(outages, namesInHeadlineMax), ...(healthyCount > 0 ? [healthyText] : [])].join(" "),
    },
  };
}

/** By bucket, the fractions of its files that fail. */
function failingShares(status: ClusterStatus, placement: Placement) {
  const { length } = assignmentsOf(placement.layout);
  const shares = new Map<string, Pick<BucketOutage, "unreadable" | "unwritable">>();
  const raise = (buckets: readonly string[], { unreadable = 0, unwritable = 0 }): void => {
    for (const name of buckets) {
      const before = shares.get(name) ?? { unreadable, unwritable };
      shares.set(name, {
        unreadable: Math.max(before.unreadable, unreadable),
        unwritable: Math.max(before.unwritable, unwritable),
      });
    }
  };
  for (const outage of diagnose(placement, status.nodes).outages) {
    const share = outage.partitions / length;
    // New files are stored as copies while their shards have no place.
    if (outage.kind === "shards") raise(outage.buckets, { unreadable: share });
    else raise(outage.buckets, { unreadable: outage.unreadable / length, unwritable: share });
  }
  for (const { quorums, buckets } of bucketsByQuorums(placement))
    raise(buckets, { unwritable: shareWithoutRoom(status, placement, quorums) });
  return shares;
}

/** The fraction of the partitions in which too few nodes run and have room for new content. */
function shareWithoutRoom({ nodes }: ClusterStatus, { layout }: Placement, quorums: QuorumSettings): number {
  const withRoom = new Set(nodes.flatMap(({ id, state, load }) => (state === "down" || load?.full ? [] : id)));
  const partitions = assignmentsOf(layout);
  if (partitions.length === 0 || withRoom.size === nodes.length) return 0;
  return 1 - countAble("store", { partitions, buckets: [quorums] }, (id) => withRoom.has(id)) / partitions.length;
}

function outageText(unreadable: number, unwritable: number): string {
  const shareText = (share: number): string => (share === 1 ? "" : ` (${Math.ceil(share * 100)} % of the files)`);
  if (unreadable === 0) return `can be read but not written${shareText(unwritable)}`;
  if (unwritable === 0) return `cannot be read where it is erasure-coded${shareText(unreadable)}`;
  if (unreadable === unwritable) return `cannot be read or written${shareText(unwritable)}`;
  return `cannot be read${shareText(unreadable)} or written${shareText(unwritable) || " at all"}`;
}

function sentencesOf(outages: readonly BucketOutage[], namesMax: number): readonly string[] {
  const kinds = new Set(outages.toSorted((a, b) => b.unreadable - a.unreadable).map(({ text }) => text));
  return [...kinds].map((kind) => {
    const names = outages.filter(({ text }) => text === kind).map(({ bucket }) => bucket);
    const rest = names.length > namesMax ? ` and ${names.length - namesMax} more` : "";
    return `${names.length === 1 ? "Bucket" : "Buckets"} ${names.slice(0, namesMax).join(", ")}${rest} ${kind}.`;
  });
}
