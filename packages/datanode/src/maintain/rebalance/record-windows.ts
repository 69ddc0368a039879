/**
 * Reads the records that several nodes hold of some partitions, one window at a time. Each node lists a bounded number
 * of records from the end of the previous window, and the window ends where the shortest incomplete listing does.
 *
 * What a node has listed beyond that is kept for the next window. A node with few records in these partitions would
 * otherwise scan the rest of its store for each window.
 *
 * No node's list waits for another's, because two nodes that held back each other's lists could deadlock.
 */
import {
  type BucketId,
  type Clock,
  comparePaths,
  filePartition,
  groupBy,
  type HeldState,
  type NodeId,
  type PartitionId,
  QuorumError,
} from "@quorumfs/core";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import type { Peers } from "../../cluster/peers.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { type PulledPage, type PulledRecord, pullRecords } from "../resync/pull-records.js";
import { bulkChannelTo } from "../resync/scan-stream.js";

/** Records per node and window: four messages, and about 2 MiB of memory with long paths. */
const windowRecords = 4096;

export interface FileName {
  readonly bucket: BucketId;
  readonly path: string;
}

/** A file as the nodes reported it; a node that is not in `held` has no record. */
export interface WindowFile extends FileName {
  readonly partition: PartitionId;
  readonly held: ReadonlyMap<NodeId, HeldState>;
}

export interface RecordWindow {
  /** The files, in no particular order. */
  readonly files: readonly WindowFile[];
  /** The nodes that have reported the whole window. */
  readonly respondents: ReadonlySet<NodeId>;
  /** Whether clients have lately had to wait for one of them. */
  readonly isBusy: boolean;
  /** Errors of the other nodes. */
  readonly failures: ReadonlyMap<NodeId, QuorumError>;
  /** The last file of this window, after which the next one begins; undefined if this is the last window. */
  readonly endsAt: FileName | undefined;
  /**
   * In the last window, each partition's highest floor among the nodes that answered. A floor is an upper bound on the
   * ballot counters of the tombstones that were collected.
   */
  readonly floors: ReadonlyMap<PartitionId, number>;
  /** What each node has listed after `endsAt`. */
  readonly leftovers: ReadonlyMap<NodeId, Listing>;
}

/** A partition and the nodes to ask about it. */
export interface WindowPartition extends PartitionVersion {
  readonly sources: readonly NodeId[];
}

export interface RecordWindowsOptions {
  readonly replica: LocalReplica;
  readonly context: ReplicaContext;
  readonly peers: Peers;
  readonly clock: Clock;
  readonly jobs: Jobs;
  readonly self: NodeId;
}

/** One node's listing of a window. */
interface Listing {
  readonly records: readonly PulledRecord[];
  /** Undefined if the node has more records. */
  readonly floors: ReadonlyMap<number, number> | undefined;
  /** False in a leftover, since that news would be old. */
  readonly isBusy: boolean;
}

/**
 * Always includes this node's own records, even if it is not a source. Never throws.
 *
 * @param partitions those of the previous window, or some of them. Files of the others may still appear.
 */
export async function readWindow(
  { self, replica, context, peers, clock, jobs }: RecordWindowsOptions,
  partitions: readonly WindowPartition[],
  previous: RecordWindow | undefined,
  signal: AbortSignal,
): Promise<RecordWindow> {
  const partitionOf = ({ bucket, path }: FileName) => filePartition(context.layout(), bucket, path);

  async function* localPages(
    selected: readonly WindowPartition[],
    after: FileName | undefined,
  ): AsyncGenerator<PulledPage> {
    const numbers = new Set<number>(selected.map(({ partition }) => partition));
    const filter = (file: FileName): boolean => numbers.has(partitionOf(file));
    for await (const records of replica.scans.survey({ filter, ...(after && { after }) })) {
      yield { kind: "records", records, isBusy: jobs.throttle.wasBusy() };
      await jobs.get("takeover").yieldToClients(signal);
    }
    const floors = await replica.floorsOf(numbers);
    yield { kind: "floors", floors: new Map([...floors].map(([partition, floor]) => [partition, floor ?? 0])) };
  }

  const listings = new Map<NodeId, Listing>();
  const failures = new Map<NodeId, QuorumError>();
  const list = async ([node, selected]: [NodeId, WindowPartition[]]) => {
    const leftover = previous?.leftovers.get(node) ?? { records: [], floors: undefined, isBusy: false };
    if (leftover.floors || leftover.records.length >= windowRecords / 2) return void listings.set(node, leftover);
    const after = leftover.records.at(-1) ?? previous?.endsAt;
    try {
      const pages =
        node === self
          ? localPages(selected, after)
          : pullRecords({ channel: bulkChannelTo(peers, node), partitions: selected, after, clock, signal });
      listings.set(node, await listingOf(leftover, pages));
    } catch (thrown) {
      failures.set(node, QuorumError.from(thrown));
    }
  };
  await Promise.all([...groupBy(partitions, ({ sources }) => [self, ...sources])].map(list));

  const endsAt = windowEndOf([...listings.values()]);
  const files = new Map<string, WindowFile & { readonly held: Map<NodeId, HeldState> }>();
  const floors = new Map<PartitionId, number>();
  const leftovers = new Map<NodeId, Listing>();
  for (const [node, { records, floors: nodeFloors }] of listings) {
    const later = endsAt ? records.filter((record) => compareNames(record, endsAt) > 0) : [];
    leftovers.set(node, { records: later, floors: nodeFloors, isBusy: false });
    for (const record of records) {
      const { bucket, path } = record;
      if (endsAt && compareNames(record, endsAt) > 0) break;
      const name = `${bucket}/${path}`;
      const file = files.getOrInsertComputed(name, () => ({
        bucket,
        path,
        partition: partitionOf(record),
        held: new Map(),
      }));
      file.held.set(node, record);
    }
    if (endsAt || !nodeFloors) continue;
    for (const [number, floor] of nodeFloors) {
      const partition = number as PartitionId;
      floors.set(partition, Math.max(floor, floors.get(partition) ?? 0));
    }
  }
  const isBusy = [...listings.values()].some((listing) => listing.isBusy);
  return {
    files: [...files.values()],
    respondents: new Set(listings.keys()),
    isBusy,
    failures,
    endsAt,
    floors,
    leftovers,
  };
}

async function listingOf(leftover: Listing, pages: AsyncIterable<PulledPage>): Promise<Listing> {
  const records = [...leftover.records];
  let isBusy = false;
  for await (const page of pages) {
    if (page.kind === "floors") return { records, floors: page.floors, isBusy };
    records.push(...page.records);
    isBusy ||= page.isBusy;
    if (records.length >= windowRecords) break;
  }
  return { records, floors: undefined, isBusy };
}

/** The earliest end among the incomplete listings. */
function windowEndOf(listings: readonly Listing[]): FileName | undefined {
  let endsAt: FileName | undefined;
  for (const { records, floors } of listings) {
    const last = records.at(-1);
    if (!floors && last && (!endsAt || compareNames(last, endsAt) < 0)) endsAt = last;
  }
  return endsAt && { bucket: endsAt.bucket, path: endsAt.path };
}

function compareNames(a: FileName, b: FileName): number {
  return a.bucket - b.bucket || comparePaths(a.path, b.path);
}
