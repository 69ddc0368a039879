/**
 * Makes one view of those that the DataNodes remember. Pure.
 *
 * Usually one of them continues all others. But a DataNode that was restored with its SuperNode follows the old copy,
 * whose revisions may have overtaken the true ones. One history then supplies members and layout, and the others add
 * their buckets, since clients may have written to those.
 */
import {
  continues,
  firstQuorumsOf,
  forgottenBuckets,
  hasOlderSettings,
  isSameBucket,
  type QuorumError,
  quorumsFor,
  refused,
  schemeName,
} from "@quorumfs/core";
import { type Bucket, type Cluster, Versioning } from "@quorumfs/proto";
import { joinedRanges, rangesWithout } from "../cluster/lineage.js";
import type { NodeMemory } from "./memory.js";

/** Leaves room for a hyphen and an id in the 63 characters of a bucket's name. */
const stemCharsMax = 52;

export function descendsFrom(view: Cluster, earlier: Cluster): boolean {
  const { revision, lineage } = earlier;
  return continues(view, { revision, epoch: lineage?.epoch }) && layoutOf(view) >= layoutOf(earlier);
}

export function knowsAll(view: Cluster, memories: readonly NodeMemory[]): boolean {
  return memories.every(
    ({ cluster }) =>
      descendsFrom(view, cluster) && forgottenBuckets(view, cluster).length === 0 && !hasOlderSettings(view, cluster),
  );
}

/**
 * @param own the view in the SuperNode's store, if it has one
 * @returns a view with the revision and lineage of the history that prevails
 * @throws QuorumError `precondition_failed` if two histories have given one id to different buckets
 */
export function mergedView(memories: readonly NodeMemory[], own: Cluster | undefined): Cluster {
  const main = mainView(memories, own);
  const remembered = memories.map(({ cluster }) => cluster).sort((a, b) => b.revision - a.revision);
  const views = [main, ...remembered, ...(own ? [own] : [])];
  const tombstones = {
    buckets: joinedRanges(views.flatMap((view) => view.tombstones?.buckets ?? [])),
    certificates: views.flatMap((view) => view.tombstones?.certificates ?? []),
  };
  let { buckets } = main;
  for (const view of remembered) {
    const isFork = !descendsFrom(main, view) || hasOlderSettings({ buckets }, view);
    if (isFork) buckets = buckets.map((bucket) => withSettingsOf(view, bucket));
    // A deletion that another history has only begun may have found files.
    const theirs = isFork ? view.buckets.map((bucket) => ({ ...bucket, deleting: false })) : view.buckets;
    for (const bucket of forgottenBuckets({ buckets, tombstones: main.tombstones }, { buckets: theirs })) {
      if (buckets.some(({ id }) => id === bucket.id)) throw sharedIdError(bucket, memories);
      buckets = [...buckets, { ...withQuorums(bucket, { from: view, to: main }), name: freeName(bucket, buckets) }];
    }
  }
  const nodes = firstOfEach(
    views.flatMap((view) => view.nodes).filter(({ id }) => !main.formerNodes.includes(id)),
    ({ id }) => id,
  );
  const tables = views.flatMap((view) => view.shardTables?.tables ?? []);
  return {
    ...main,
    hasEnvelopes: views.some((view) => view.hasEnvelopes) || undefined,
    nodes,
    formerNodes: [...new Set(views.flatMap((view) => view.formerNodes))].filter((id) =>
      nodes.every((node) => node.id !== id),
    ),
    buckets,
    tombstones: { ...tombstones, buckets: rangesWithout(tombstones.buckets, buckets) },
    shardTables:
      tables.length > 0
        ? { tables: firstOfEach(tables, ({ scheme }) => scheme && schemeName(scheme)) }
        : main.shardTables,
  };
}

/**
 * The newest layout prevails, because files may have moved under it, and a leader publishes none before most machines
 * follow it. Then comes the history with the most DataNodes, and then one that is not the suspect store's own.
 */
function mainView(memories: readonly NodeMemory[], own: Cluster | undefined): Cluster {
  const views = memories.map(({ cluster }) => cluster);
  const followers = (view: Cluster) => views.filter((other) => descendsFrom(view, other)).length;
  const isOwn = (view: Cluster) => own !== undefined && descendsFrom(own, view);
  const compare = (a: Cluster, b: Cluster) =>
    layoutOf(a) - layoutOf(b) || followers(a) - followers(b) || Number(isOwn(b)) - Number(isOwn(a));
  const best = views.reduce((a, b) => (compare(a, b) >= 0 ? a : b));
  return own && best.lineage && isOwn(best) ? own : best;
}

/** Takes over the later settings of another history. Versions, locks and shards stay on if either has them. */
function withSettingsOf(view: Cluster, bucket: Bucket): Bucket {
  const other = view.buckets.find((candidate) => isSameBucket(candidate, bucket));
  if (!other) return bucket;
  const { settingsRevision: otherRevision = 0 } = other;
  const isOtherLater = otherRevision > (bucket.settingsRevision ?? 0);
  const [earlier, later] = isOtherLater ? [bucket, other] : [other, bucket];
  const objectLock = later.objectLock ?? earlier.objectLock;
  return {
    ...bucket,
    // No store has documents of this revision, so a rule that one history has removed cannot return with the other.
    ...(isOtherLater && {
      settingsRevision: otherRevision + 1,
      quotaBytes: other.quotaBytes,
      full: other.full,
      policy: other.policy,
      dropsLeadingSlash: other.dropsLeadingSlash,
      encryption: other.encryption,
    }),
    objectLock,
    versioning: objectLock ? Versioning.VERSIONING_ENABLED : (later.versioning ?? earlier.versioning),
    store: bucket.store ?? other.store,
    site: (other.site?.turn ?? 0) > (bucket.site?.turn ?? 0) ? other.site : bucket.site,
    // Only a confirmed leader changes snapshots, so one list continues the other.
    snapshots:
      (other.snapshots?.revision ?? 0) > (bucket.snapshots?.revision ?? 0) ? other.snapshots : bucket.snapshots,
  };
}

/** A bucket's R and W refer to the N of its view. */
function withQuorums(bucket: Bucket, { from, to }: { readonly from: Cluster; readonly to: Cluster }): Bucket {
  if (from.replicas === to.replicas) return bucket;
  const firstQuorums = firstQuorumsOf(bucket, from.replicas);
  const { read, write } = quorumsFor(firstQuorums, to.replicas);
  return { ...bucket, readQuorum: read, writeQuorum: write, firstQuorums };
}

function freeName({ id, name }: Bucket, buckets: readonly Bucket[]): string {
  const stem = name.slice(0, stemCharsMax).replace(/\.$/, "");
  const taken = new Set(buckets.map((bucket) => bucket.name));
  let candidate = name;
  for (let suffix = id; taken.has(candidate); suffix += 1) candidate = `${stem}-${suffix}`;
  return candidate;
}

function sharedIdError(bucket: Bucket, memories: readonly NodeMemory[]): QuorumError {
  const holders = memories.filter(({ cluster }) => cluster.buckets.some((other) => isSameBucket(other, bucket)));
  return refused(
    `bucket ${bucket.name} on DataNodes ${holders.map(({ node }) => node).join(", ")} has the id of another bucket on ` +
      "the others; copy out its files, stop those DataNodes, and reseed with them declared lost",
  );
}

function firstOfEach<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): Item[] {
  const kept = new Map<unknown, Item>();
  for (const item of items) if (!kept.has(keyOf(item))) kept.set(keyOf(item), item);
  return [...kept.values()];
}

function layoutOf({ layout }: Cluster): number {
  return layout?.number ?? 0;
}
