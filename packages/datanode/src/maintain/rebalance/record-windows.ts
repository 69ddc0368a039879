/**
 * Reads the records that several nodes hold of some partitions, one window at a time. Each node lists a bounded number
 * of records from the end of the previous window, and the window ends where the shortest incomplete listing does.
 *
 * No node's list waits for another's, because two nodes that held back each other's lists could deadlock.
 */
import {
  type BucketId,
  type Clock,
  comparePaths,
  filePartition,
  type HeldState,
  type NodeId,
  type PartitionId,
  QuorumError,
  zeroBallot,
} from "@quorumfs/core";
import type { Peers } from "../../cluster/peers.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { groupBy } from "../reconcile/grouping.js";
import { type PulledRecord, pullRecords } from "../resync/pull-records.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";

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
  /** Errors of the other nodes. */
  readonly failures: ReadonlyMap<NodeId, QuorumError>;
  /** The last file of this window, after which the next one begins; undefined if this is the last window. */
  readonly endsAt: FileName | undefined;
  /**
   * In the last window, each partition's highest floor among the nodes that answered. A floor is an upper bound on the
   * ballot counters of the tombstones that were collected.
   */
  readonly floors: ReadonlyMap<PartitionId, number>;
}

/** A partition and the nodes to ask about it. */
export interface WindowPartition extends PartitionVersion {
  readonly sources: readonly NodeId[];
}

export interface RecordWindowsOptions {
  readonly self: NodeId;
  readonly replica: Pick<LocalReplica, "scans" | "floorsOf">;
  readonly context: Pick<ReplicaContext, "layout">;
  readonly peers: Pick<Peers, "find">;
  readonly clock: Clock;
}

/** One node's listing of a window. */
interface Listing {
  readonly records: readonly PulledRecord[];
  /** Undefined if the node has more records. */
  readonly floors: ReadonlyMap<number, number> | undefined;
}

export class RecordWindows {
  readonly #options: RecordWindowsOptions;

  constructor(options: RecordWindowsOptions) {
    this.#options = options;
  }

  /** Always includes this node's own records, even if it is not a source. Never throws. */
  async read(
    partitions: readonly WindowPartition[],
    after: FileName | undefined,
    signal: AbortSignal,
  ): Promise<RecordWindow> {
    const { self } = this.#options;
    const bySource = groupBy(partitions, ({ sources }) => [self, ...sources]);
    const listings = new Map<NodeId, Listing>();
    const failures = new Map<NodeId, QuorumError>();
    await Promise.all(
      [...bySource].map(async ([node, selectedPartitions]) => {
        // One signal per request, because many listeners on one signal look like a leak.
        try {
          listings.set(
            node,
            await (node === self
              ? this.#listLocal(selectedPartitions, after)
              : this.#listRemote(node, selectedPartitions, after, AbortSignal.any([signal]))),
          );
        } catch (thrown) {
          failures.set(node, QuorumError.from(thrown));
        }
      }),
    );
    return this.#merge(listings, failures);
  }

  async #listLocal(partitions: readonly WindowPartition[], after: FileName | undefined): Promise<Listing> {
    const { replica } = this.#options;
    const selectedPartitions = new Set<number>(partitions.map(({ partition }) => partition));
    const filter = ({ bucket, path }: FileName): boolean => selectedPartitions.has(this.#partitionOf(bucket, path));
    const records: PulledRecord[] = [];
    for await (const batch of replica.scans.survey({ filter, ...(after && { after }) })) {
      records.push(...batch);
      if (records.length >= windowRecords) return { records, floors: undefined };
    }
    const floors = await replica.floorsOf(selectedPartitions);
    return { records, floors: new Map([...floors].map(([partition, floor]) => [partition, floor ?? 0])) };
  }

  async #listRemote(
    node: NodeId,
    partitions: readonly WindowPartition[],
    after: FileName | undefined,
    signal: AbortSignal,
  ): Promise<Listing> {
    const { peers, clock } = this.#options;
    const peer = peers.find(node);
    if (!peer) throw new QuorumError({ code: "unavailable", message: `the address of DataNode ${node} is unknown` });
    const records: PulledRecord[] = [];
    for await (const page of pullRecords({ channel: peer.bulk, partitions, clock, signal, ...(after && { after }) })) {
      if (page.kind === "floors") return { records, floors: page.floors };
      records.push(...page.records);
      if (records.length >= windowRecords) break;
    }
    return { records, floors: undefined };
  }

  #merge(listings: ReadonlyMap<NodeId, Listing>, failures: ReadonlyMap<NodeId, QuorumError>): RecordWindow {
    const endsAt = windowEndOf([...listings.values()]);
    const files = new Map<string, WindowFile & { readonly held: Map<NodeId, HeldState> }>();
    const floors = new Map<PartitionId, number>();
    for (const [node, { records, floors: nodeFloors }] of listings) {
      for (const record of records) {
        const { bucket, path } = record;
        if (endsAt && compareNames(record, endsAt) > 0) break;
        const name = `${bucket}/${path}`;
        let file = files.get(name);
        if (!file)
          files.set(name, (file = { bucket, path, partition: this.#partitionOf(bucket, path), held: new Map() }));
        file.held.set(node, heldStateOf(record));
      }
      if (endsAt || !nodeFloors) continue;
      for (const [number, floor] of nodeFloors) {
        const partition = number as PartitionId;
        floors.set(partition, Math.max(floor, floors.get(partition) ?? 0));
      }
    }
    return { files: [...files.values()], respondents: new Set(listings.keys()), failures, endsAt, floors };
  }

  #partitionOf(bucket: BucketId, path: string): PartitionId {
    return filePartition(this.#options.context.layout(), bucket, path);
  }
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

function heldStateOf(record: PulledRecord): HeldState {
  if (record.kind === "corrupt") return { kind: "corrupt" };
  const { accepted, committed } = record;
  return { kind: "record", accepted, committed: committed ?? zeroBallot };
}
