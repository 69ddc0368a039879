/**
 * A bucket whose records are written straight into the tables of hundreds of nodes, and the DataNode's listing code on
 * top of them. That many DataNodes cannot be started on one machine, and the counts of a listing need none of their
 * other parts. Nothing votes here: a read of a single file is answered from what was generated, and counted.
 */
import { Buffer } from "node:buffer";
import {
  assert,
  type Ballot,
  type BucketId,
  bucketId,
  CancelSource,
  type Clock,
  comparePaths,
  entryPath,
  firstLayout,
  type ListQuery,
  type Method,
  type NodeId,
  nodeId,
  noop,
  QuorumError,
  tombstoneAt,
  twinBucketId,
  type Value,
  type VersionBlock,
  type VersionPosition,
  withBlock,
} from "@quorumfs/core";
import {
  ClusterView,
  encodeRecord,
  Lister,
  type ListPage,
  rangePageToWire,
  RangeQuorum,
  RangeReader,
  rangeRequestFromWire,
  recordKey,
  VersionHistory,
} from "@quorumfs/datanode";
import { Cluster, NodeState, ReplicaServiceService, Versioning } from "@quorumfs/proto";
import { Rows, textOf } from "../system/storage/rows.js";
import { Machine } from "../system/world/machine.js";
import { SimulatedProcess } from "../system/world/simulated-process.js";
import { World } from "../system/world/world.js";

/**
 * - `deleted`: a tombstone. `missed`: the same, but one replica still has the live file.
 * - `marked`: a delete marker above one older version. `purged`: tombstones of a file and of its older version.
 */
export type GeneratedState = "live" | "deleted" | "missed" | "marked" | "purged";

export interface GeneratedBucketOptions {
  /** The relative capacity of each node. The first one coordinates. */
  readonly weights: readonly number[];
  /** Loads fastest in byte order of path. */
  readonly files: Iterable<readonly [path: string, state: GeneratedState]>;
}

export interface Listing {
  /** Files and common prefixes. A file appears once for each of its versions in a listing of versions. */
  readonly paths: readonly string[];
  readonly pages: number;
  /** Ranges that the coordinator has requested. */
  readonly rounds: number;
  /** Records that all nodes together have put into their responses. */
  readonly rows: number;
  /** Files that needed a read of their own. */
  readonly reads: number;
}

export interface ListingOptions {
  readonly pageSize: number;
  /** Pages are requested until they hold this many items; all of them by default. */
  readonly count?: number;
  readonly delimiter?: string;
  readonly versions?: boolean;
  /** The time limit of each page. A read of a single file takes a millisecond, and nothing else takes any time. */
  readonly timeoutMs?: number;
}

const files = bucketId(1);
const coordinator = nodeId(1);
const readMs = 1;

export class GeneratedBucket {
  /** Nodes that refuse requests. */
  readonly down = new Set<number>();
  readonly #view: ClusterView;
  readonly #tables = new Map<NodeId, Rows>();
  readonly #heads = new Map<string, Value>();

  constructor(options: GeneratedBucketOptions) {
    const nodes = options.weights.map((weight, index) => ({ id: nodeId(index + 1), zone: "", weight }));
    const layout = firstLayout(nodes, 3);
    const partitions = layout.partitions.map((partition) => ({ nodes: [...partition.nodes], layout: layout.number }));
    this.#view = ClusterView.of(
      Cluster.fromPartial({
        replicas: 3,
        layout: { number: layout.number, replicas: 3, partitions },
        nodes: nodes.map(({ id }) => ({ id, state: NodeState.NODE_STATE_UP })),
        buckets: [
          { id: files, name: "files", readQuorum: 2, writeQuorum: 2, versioning: Versioning.VERSIONING_ENABLED },
        ],
      }),
    );
    for (const { id } of nodes) this.#tables.set(id, new Rows());
    const entries: [string, Value][] = [];
    for (const [path, state] of options.files) {
      const head = headOf(state);
      this.#heads.set(path, head);
      this.#store(files, path, state === "missed" ? [liveAt(1), head, head] : [head, head, head]);
      if (state === "marked") entries.push([entryPath(path, 1), withVersion(liveAt(1), { id: 1, revision: 1 })]);
      if (state === "purged") entries.push([entryPath(path, 1), head]);
    }
    for (const [path, entry] of entries) this.#store(twinBucketId(files), path, [entry, entry, entry]);
  }

  /** Follows the pages as the SDK does. */
  async list(options: ListingOptions): Promise<Listing> {
    const { pageSize, count = Infinity, delimiter = "", versions = false, timeoutMs = 10_000 } = options;
    const world = new World({ seed: 1 });
    const { clock } = new SimulatedProcess({ name: "", machine: new Machine({ name: "", world, turnMs: 0 }), world });
    const listing = { paths: new Array<string>(), pages: 0, rounds: 0, rows: 0, reads: 0 };
    const { lister, history } = this.#coordinator(clock, listing);
    const bucket = this.#bucket(files);
    const signal = new CancelSource();
    const listPage = async (query: ListQuery, id: number) => {
      const request = {
        bucket,
        query: { ...query, afterVersion: id || undefined },
        deadlineMs: clock.nowMs() + timeoutMs,
      };
      if (versions) return await history.list(request, signal);
      const page = await new Promise<ListPage>((resolve, reject) => {
        lister.list(request, (error, result) => (result ? resolve(result) : reject(QuorumError.from(error))));
      });
      const next = page.nextAfter === "" ? undefined : { path: page.nextAfter, id: 0 };
      return { versions: page.files, commonPrefixes: page.commonPrefixes, next };
    };
    const listPages = async () => {
      for (let at: VersionPosition | undefined = { path: "", id: 0 }; at && listing.paths.length < count;) {
        const page = await listPage({ prefix: "", delimiter, after: at.path, limit: pageSize }, at.id);
        listing.paths.push(...[...page.versions.map(({ path }) => path), ...page.commonPrefixes].sort(comparePaths));
        listing.pages += 1;
        at = page.next;
      }
      return listing;
    };
    return await world.run(listPages());
  }

  #coordinator(clock: Clock, counts: Record<"rounds" | "rows" | "reads", number>) {
    const view = this.#view;
    const readRange = async (node: NodeId, request: Parameters<RangeReader["page"]>[0]) => {
      // Every response takes virtual time, so that the world has an event to run.
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      if (node === coordinator) counts.rounds += 1;
      if (this.down.has(node)) throw new QuorumError({ code: "unavailable", message: "it is down" });
      const page = await readerOf(this.#table(node), clock).page(request);
      counts.rows += page.rows.count;
      return page;
    };
    const peerOf = (node: NodeId) => ({
      votes: { up: false, call: () => noop },
      bulk: {
        async unary<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
          const { requestDeserialize, responseSerialize } = ReplicaServiceService.rangeRead;
          const range = rangeRequestFromWire(requestDeserialize(Buffer.from(method.requestSerialize(request))));
          return method.responseDeserialize(responseSerialize(rangePageToWire(await readRange(node, range))));
        },
      },
    });
    const ranges = new RangeQuorum({
      scans: { rangeRead: (request) => readRange(coordinator, request) },
      context: { layout: () => view.layout, newerLayout: async () => false, holdsAll: true },
      isLocal: (node) => node === coordinator,
      peers: { find: peerOf },
      clock,
    });
    const reader: ConstructorParameters<typeof Lister>[0]["coordinator"] = {
      read: ({ bucket, path, deadlineMs }, done) => {
        assert(clock.nowMs() < deadlineMs, "a page must end before its deadline");
        counts.reads += 1;
        const value = bucket.id === files ? this.#heads.get(path) : undefined;
        const placement = view.placement(bucket, path);
        assert(value !== undefined && placement !== undefined, "only the replicas of a head can disagree");
        return clock.after(readMs, () => done(undefined, { value, holders: [], placement }));
      },
    };
    const lister = new Lister({ store: { view }, ranges, coordinator: reader, clock, refresh: async () => undefined });
    return { lister, history: new VersionHistory({ coordinator: reader, lister }) };
  }

  /** @param values one for each replica */
  #store(bucket: BucketId, path: string, values: readonly Value[]): void {
    const key = recordKey(bucket, path);
    const [text, members] = [textOf(key.bytes), this.#view.placement(this.#bucket(bucket), path)?.voters.members];
    let bytes: Buffer | undefined;
    for (const [index, value] of values.entries()) {
      const register = { promised: value.version, accepted: value.version, value };
      if (value !== values[index - 1]) bytes = encodeRecord(key, register).record.bytes;
      this.#table(members?.[index]).set(text, bytes);
    }
  }

  #bucket(id: BucketId) {
    const bucket = this.#view.buckets.get(id);
    assert(bucket !== undefined, "the view has the bucket and its twin");
    return bucket;
  }

  #table(node: NodeId | undefined): Rows {
    const rows = node && this.#tables.get(node);
    assert(rows !== undefined, "every replica has a table");
    return rows;
  }
}

function readerOf(rows: Rows, clock: Clock): RangeReader {
  return new RangeReader({
    records: {
      name: "records",
      get: (key) => rows.get(key),
      range: (range) => rows.range(range),
      count: () => rows.size,
    },
    clock,
    committedOf: () => undefined,
    onDamage: noop,
    settled: async () => undefined,
    highestFloor: () => 0,
  });
}

function headOf(state: GeneratedState): Value {
  if (state === "live") return liveAt(1);
  const tombstone = tombstoneAt(ballotAt(2), 0);
  return state === "marked" ? withVersion(tombstone, { id: 2, revision: 2, isMarker: true }) : tombstone;
}

function liveAt(counter: number): Value {
  const content = { kind: "inline", bytes: new Uint8Array(0) } as const;
  return { ...tombstoneAt(ballotAt(counter), 0), kind: "live", etag: new Uint8Array(32), content };
}

function withVersion(value: Value, block: VersionBlock): Value {
  return { ...value, attributes: withBlock([], block) };
}

function ballotAt(counter: number): Ballot {
  return { counter, node: coordinator, incarnation: 1 };
}
