/** How down and full DataNodes affect each bucket, given its quorums, and whether it has reached its quota. */
import type { ClusterStatus, NodeInfo, PartitionInfo } from "@quorumfs/client";
import { isInternalBucket } from "@quorumfs/core";
import type { BucketOutage, Condition } from "../api/index.js";
import { quorumMeaning } from "../views/quorum-meaning.js";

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

export function availabilityOf(status: ClusterStatus, partitions: readonly PartitionInfo[]): Availability {
  const { nodes, replicas } = status;
  const buckets = status.buckets.filter(({ name }) => !isInternalBucket(name));
  const runningNodes = nodes.filter(({ state }) => state !== "down");
  const nodesWithRoom = runningNodes.filter(({ load }) => load?.full !== true);
  if (nodesWithRoom.length === nodes.length && !buckets.some(({ full }) => full))
    return { outages: [], conditions: [], headline: undefined };
  const shareWithoutQuorum = shortfall(partitions, runningNodes);
  const shareWithoutRoom = shortfall(partitions, nodesWithRoom);
  const outages = buckets.flatMap(({ name, readQuorum: read, writeQuorum: write, durability, full }) => {
    const { writesTolerate } = quorumMeaning({ replicas, read, write }, durability);
    const unreadable = shareWithoutQuorum(read);
    // A write needs enough running replicas for its vote, and W of them with room for its content.
    const unwritable = Math.max(shareWithoutQuorum(replicas - writesTolerate), shareWithoutRoom(write));
    if (full && unreadable === 0) return [{ bucket: name, unreadable, unwritable: 1, text: quotaText }];
    return unwritable === 0 ? [] : [{ bucket: name, unreadable, unwritable, text: outageText(unreadable, unwritable) }];
  });
  if (outages.length === 0) return { outages, conditions: [], headline: undefined };

  // A bucket that requires more than a majority is meant to stop early, so that does not count as a cluster failure.
  const healthyCount = buckets.length - outages.length;
  const haveAllFailed = healthyCount === 0 && outages.every(({ text }) => text !== quotaText);
  const level = haveAllFailed || shareWithoutRoom(Math.floor(replicas / 2) + 1) > 0 ? "error" : "warning";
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

/** @returns a function that gives, for a quorum, the fraction of partitions that cannot reach it with these nodes */
function shortfall(partitions: readonly PartitionInfo[], available: readonly NodeInfo[]): (quorum: number) => number {
  const ids = new Set(available.map(({ id }) => id));
  const count = (group: readonly number[]): number => group.filter((id) => ids.has(id)).length;
  // A partition that is moving needs its quorum in both groups.
  const counts = partitions.map(({ nodes, joining }) =>
    Math.min(count(nodes), joining.length > 0 ? count(joining) : Infinity),
  );
  // Thousands of buckets share a few quorums.
  const shares: number[] = [];
  return (quorum) =>
    (shares[quorum] ??= counts.filter((present) => present < quorum).length / Math.max(1, counts.length));
}

function outageText(unreadable: number, unwritable: number): string {
  const shareText = (share: number): string => (share === 1 ? "" : ` (${Math.ceil(share * 100)} % of the files)`);
  if (unreadable === 0) return `can be read but not written${shareText(unwritable)}`;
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
