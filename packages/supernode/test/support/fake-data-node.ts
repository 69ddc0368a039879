import {
  bucketId,
  type Channel,
  comparePaths,
  type Duplex,
  fileHashOf,
  type Listener,
  type Network,
  ownClusterVersion,
  partitionOf,
  recordHashLow,
  unaryRoute,
} from "@quorumfs/core";
import {
  type Activity,
  type Cluster,
  ClusterServiceService,
  type FileColumns,
  type GetMemoryResponse,
  type HeartbeatRequest,
  type HeartbeatResponse,
  type JoinRequest,
  Load,
  MaintenanceServiceService,
  NoticedEvent,
  RangeEntry,
  ReplicaServiceService,
  type ScanWindowRequest,
  Value,
} from "@quorumfs/proto";
import type { VirtualClock } from "@quorumfs/test-support/fakes";

export interface FakeFile {
  readonly bucket: number;
  readonly path: string;
  readonly counter: number;
  readonly size?: number;
  readonly tombstone?: boolean;
  readonly corrupt?: boolean;
  /** Default: its counter. */
  readonly modifiedAtMs?: number;
}

/** A DataNode as the SuperNode sees it: it joins, sends heartbeats, follows the cluster, and answers scans. */
export class FakeDataNode {
  readonly #network: Network;
  readonly #clock: VirtualClock;
  readonly #superNode: string;
  readonly storeId: Uint8Array;
  #listener: Listener | undefined;
  #channel: Channel | undefined;
  #beats: Duplex<HeartbeatRequest, HeartbeatResponse> | undefined;
  #cancelBeat: () => void = () => undefined;
  #watch = new AbortController();
  #noticed = 0;
  id = 0;
  clusterId = "";
  incarnation = 0;
  files: readonly FakeFile[] = [];
  /** The most records that it scans in a window. */
  windowRecords = Infinity;
  /** Whether it has counters for whole buckets, so that totals need no scan. */
  keepsCount = false;
  /** Called before it answers a scan. */
  onWindow: (request: ScanWindowRequest) => void = () => undefined;
  cluster: Cluster | undefined;
  /** The loads that its watch has received. */
  loads = 0;
  /** The load that its heartbeats report. */
  load: Partial<Load> = {};
  /** Whether it tells the SuperNode which revision it follows. */
  follows = true;
  /** Whether it reports at once that it has taken over the partitions that it joins. */
  takesOver = true;
  /** The number of former partitions of which it still has data. */
  leavingPartitions = 0;
  /** The obstacle that it reports. */
  obstacle = "";
  /** The activity that its heartbeats report. */
  activity: Activity | undefined;
  /** Its events that are not acknowledged yet. */
  events: readonly NoticedEvent[] = [];
  /** Whether it drops events once they are acknowledged. */
  forgets = true;
  /** The acknowledgements that it has received, in order. */
  readonly acknowledged: number[] = [];
  /** Overrides for fields of its heartbeats. */
  reports: Partial<HeartbeatRequest> = {};
  commits = 1;
  /** 0 takes any free port, which it then keeps. */
  port = 0;
  /** Fills its run id. Tests that only raise the incarnation stay in the same run, whose heartbeats go on. */
  #run = 0;
  zone = "default";
  capacityBytes = 1000;
  /** Overrides for fields of this node's Join requests. */
  says: Partial<JoinRequest> = {};

  constructor(options: { network: Network; clock: VirtualClock; superNode: string; storeId: Uint8Array }) {
    this.#network = options.network;
    this.#clock = options.clock;
    this.#superNode = options.superNode;
    this.storeId = options.storeId;
  }

  async start(given: Partial<JoinRequest> = {}): Promise<void> {
    this.incarnation += 1;
    this.#run = this.incarnation;
    this.#noticed = 0;
    this.events = [];
    const scan = unaryRoute(ReplicaServiceService.scanWindow, async (request) => this.#window(request));
    const memory = unaryRoute(MaintenanceServiceService.getMemory, async () => this.#memory());
    const port = this.port;
    this.#listener = await this.#network.listen({ host: "127.0.0.1", port, routes: [scan, memory] });
    this.port = Number(this.address.split(":")[1]);
    await this.join(given);
    this.#followForever().catch(() => undefined);
    this.beat();
  }

  get address(): string {
    return this.#listener?.address ?? "127.0.0.1:1";
  }

  async join(given: Partial<JoinRequest> = {}): Promise<void> {
    this.#channel ??= this.#network.connect({ address: this.#superNode, purpose: "control", identity: new Map() });
    const joined = await this.#channel.unary(
      ClusterServiceService.join,
      {
        clusterId: this.clusterId,
        nodeId: this.id,
        storeId: this.storeId,
        address: this.address,
        zone: this.zone,
        capacityBytes: this.capacityBytes,
        incarnation: this.incarnation,
        layout: this.cluster?.layout?.number ?? 0,
        version: "1.0.0",
        runId: new Uint8Array(16).fill(this.#run),
        commits: this.commits,
        revision: this.cluster?.revision ?? 0,
        metricsAddress: "",
        clusterVersion: ownClusterVersion,
        ...this.says,
        ...given,
      },
      {},
    );
    this.id = joined.nodeId;
    this.clusterId = joined.clusterId;
    this.cluster = joined.cluster;
  }

  /** Joins again after a restart of the SuperNode, in the same incarnation. */
  async reconnect(): Promise<void> {
    this.#cancelBeat();
    this.#watch.abort();
    this.#watch = new AbortController();
    await this.join();
    this.#followForever().catch(() => undefined);
    this.beat();
  }

  /** Opens a stream, and sends a heartbeat every half second. */
  beat(): void {
    const stream = this.#channel?.duplex(ClusterServiceService.heartbeat, {});
    this.#beats = stream;
    stream?.onMessage(({ eventsThrough }) => {
      this.acknowledged.push(eventsThrough);
      // A real DataNode does this unless the reply is lost.
      if (this.forgets) this.events = this.events.filter(({ sequence }) => sequence > eventsThrough);
    });
    const next = (): void => {
      const revision = this.follows ? (this.cluster?.revision ?? 0) : 0;
      const { id: nodeId, incarnation, commits, leavingPartitions, obstacle } = this;
      const joiningPartitions = this.#joining().length;
      const sync = { joiningPartitions, leavingPartitions, obstacle };
      const load = Load.fromPartial({ inFlight: this.id, diskFreeBytes: 1e9, sync, ...this.load });
      const synced = this.takesOver && this.follows ? this.#joining() : [];
      const { activity, events } = this;
      stream?.write({
        nodeId,
        incarnation,
        load,
        revision,
        synced,
        commits,
        activity,
        events: [...events],
        ...this.reports,
      });
      this.#cancelBeat = this.#clock.after(500, next);
    };
    next();
  }

  /** Queues an event for its heartbeats. */
  notice(kind: string, message: string): void {
    this.#noticed += 1;
    this.events = [...this.events, NoticedEvent.fromPartial({ sequence: this.#noticed, kind, message, severity: 2 })];
  }

  /** Simulates a hang: the connection stays open, but no heartbeats come. */
  freeze(): void {
    this.#cancelBeat();
  }

  /** Simulates kill -9. */
  async kill(): Promise<void> {
    this.#cancelBeat();
    this.#beats?.cancel();
    this.#watch.abort();
    this.#watch = new AbortController();
    this.#channel?.close();
    this.#channel = undefined;
    await this.#listener?.close(0);
  }

  /** The partitions that it is joining, according to the last cluster that it received. */
  #joining(): { partition: number; layout: number }[] {
    const partitions = this.cluster?.layout?.partitions ?? [];
    const found: { partition: number; layout: number }[] = [];
    partitions.forEach(({ joining, layout }, partition) => {
      if (joining.includes(this.id)) found.push({ partition, layout });
    });
    return found;
  }

  async #followForever(): Promise<void> {
    const { signal } = this.#watch;
    const watch = this.#channel?.serverStream(ClusterServiceService.watchLayout, { revision: 0 }, { signal });
    for await (const { update } of watch ?? []) {
      if (update?.$case === "cluster") this.cluster = update.value;
      else this.loads += 1;
    }
  }

  #memory(): GetMemoryResponse {
    const { clusterId, id: nodeId, storeId, incarnation, cluster } = this;
    return { clusterId, nodeId, storeId, incarnation, cluster };
  }

  #window(request: ScanWindowRequest) {
    this.onWindow(request);
    const { bucket, prefix, after, until, limit, parts, sizeMin, sizeMax = Infinity } = request;
    const partOf = (path: string) => parts[partitionOf(bucketId(bucket), path, parts.length)] ?? 0;
    const inRange = this.files
      .filter((file) => file.bucket === bucket && file.path.startsWith(prefix))
      .filter(
        ({ path }) =>
          (after === "" || comparePaths(path, after) > 0) && (until === "" || comparePaths(path, until) <= 0),
      )
      .sort((a, b) => comparePaths(a.path, b.path));
    const isKnown = this.keepsCount && `${prefix}${after}${until}` === "" && sizeMin === 0 && sizeMax === Infinity;
    const isCount = isKnown && parts.every((part) => part <= 2);
    const looked = isCount ? inRange : inRange.slice(0, Math.min(limit, this.windowRecords));
    const told = looked.filter(({ path }) => partOf(path) > 0);
    const matches = ({ path, size = 0, tombstone = false, corrupt = false }: FakeFile): boolean =>
      !tombstone && !corrupt && size >= sizeMin && size <= sizeMax && [2, 3].includes(partOf(path));
    return {
      truncated: looked.length < inRange.length,
      lastPath: looked.length < inRange.length ? (looked.at(-1)?.path ?? "") : "",
      tallies: talliesOf(told, (path) => partitionOf(bucketId(bucket), path, parts.length), matches),
      rows: columnsOf(
        told.filter((file) => matches(file) && partOf(file.path) === 3),
        parts.length,
      ),
      lackingPaths: [],
      copies: told.filter(({ path }) => partOf(path) === 4).map(entryOf),
    };
  }
}

function talliesOf(
  files: readonly FakeFile[],
  partitionFor: (path: string) => number,
  matches: (file: FakeFile) => boolean,
): Uint8Array {
  const byPartition = new Map<number, FakeFile[]>();
  for (const file of files) {
    // A damaged record may or may not have been a tombstone.
    if (file.tombstone === true && file.corrupt !== true) continue;
    const partition = partitionFor(file.path);
    byPartition.set(partition, [...(byPartition.get(partition) ?? []), file]);
  }
  const tallies = [...byPartition].map(([partition, some]) => {
    const tally = Buffer.alloc(28);
    const matching = some.filter(matches);
    tally.writeUInt32LE(partition, 0);
    tally.writeUInt32LE(matching.length, 4);
    tally.writeUInt32LE(some.filter(({ corrupt }) => corrupt === true).length, 8);
    for (const { bucket, path, counter, corrupt } of some) {
      if (corrupt === true) continue;
      const key = Buffer.from(`\0\0\0${String.fromCharCode(bucket)}${path}`);
      const version = { counter, node: 1, incarnation: 1 };
      tally.writeUInt32LE((tally.readUInt32LE(12) ^ recordHashLow(fileHashOf(key), version)) >>> 0, 12);
    }
    tally.writeDoubleLE(
      matching.reduce((sum, { size = 0 }) => sum + size, 0),
      20,
    );
    return tally;
  });
  return Buffer.concat(tallies);
}

function columnsOf(files: readonly FakeFile[], partitions: number): FileColumns {
  const doubles = (values: readonly number[]): Uint8Array => new Uint8Array(Float64Array.from(values).buffer);
  const partitionOfFile = ({ bucket, path }: FakeFile) => partitionOf(bucketId(bucket), path, partitions);
  return {
    count: files.length,
    paths: Buffer.from(files.map(({ path }) => path).join("\n")),
    versions: doubles(files.map(({ counter }) => counter)),
    sizes: doubles(files.map(({ size = 0 }) => size)),
    modifiedAtMs: doubles(files.map(({ counter }) => counter)),
    etags: new Uint8Array(32 * files.length),
    partitions: new Uint8Array(Uint32Array.from(files.map(partitionOfFile)).buffer),
  };
}

export function entryOf(file: FakeFile): RangeEntry {
  const { path, counter, size = 0, tombstone = false, corrupt = false, modifiedAtMs = counter } = file;
  const ballot = { counter, node: 1, incarnation: 1 };
  if (corrupt) return RangeEntry.fromPartial({ path, corrupt });
  const value = Value.fromPartial({ tombstone, version: ballot, size, modifiedAtMs });
  return RangeEntry.fromPartial({ path, accepted: ballot, value });
}
