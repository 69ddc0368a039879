import {
  continues,
  denied,
  type Disk,
  forgottenBuckets,
  hasOlderSettings,
  type Log,
  noop,
  QuorumError,
  type TableWrite,
  unavailable,
} from "@quorumfs/core";
import { Cluster, type ViewPosition } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { ClusterView } from "./cluster-view.js";
import { givenUpError, wasGivenUp } from "./given-up.js";
import type { LocalNode } from "./local-node.js";

const clusterKey = new TextEncoder().encode("cluster");

/** State that is derived from the cluster view, and must be stored in the same commit as the view. */
export interface ViewCompanion {
  /** Called at startup with the last stored view. */
  resume(view: ClusterView): void;
  /** Returns the writes to commit with a view, and a callback for when they are durable. Views arrive in order. */
  prepare(view: ClusterView): { readonly writes: readonly TableWrite[]; readonly onDurable: () => void };
}

/**
 * Persists the latest cluster view, so that the node can start and serve without a SuperNode. A newer revision takes
 * effect only once it is durable: a replica that has refused an older layout must still refuse it after a restart.
 */
export class ClusterStore {
  /** Set by the first put of an object with a data key. Heartbeats report it, so that the SuperNode remembers it. */
  hasEnvelopes?: true;
  readonly #disk: Disk;
  readonly #table: SealedTable;
  readonly #log: Log;
  readonly #companion: ViewCompanion | undefined;
  readonly #self: Pick<LocalNode, "member"> | undefined;
  readonly #listeners = new Set<(view: ClusterView, previousView: ClusterView) => void>();
  #view: ClusterView;
  /** The newest view that is stored or being stored. */
  #newest: Pick<Cluster, "revision" | "lineage" | "buckets">;
  #refusedEpoch: number | undefined;
  /** The generation of the SuperNodes that published that revision. It grows when they recover from a lost majority. */
  #generation: number;
  /** Settles when that revision has taken effect. */
  #installing: Promise<void> = Promise.resolve();

  constructor(options: {
    readonly disk: Disk;
    readonly log: Log;
    readonly companion?: ViewCompanion;
    readonly self?: Pick<LocalNode, "member">;
  }) {
    this.#self = options.self;
    this.#disk = options.disk;
    this.#log = options.log;
    this.#companion = options.companion;
    this.#table = new SealedTable(options.disk.table("node"));
    const stored = this.cluster;
    this.#view = stored ? ClusterView.of(stored) : ClusterView.empty;
    this.#newest = { revision: this.#view.revision, lineage: stored?.lineage, buckets: stored?.buckets ?? [] };
    this.#generation = this.#view.superNodes?.generation ?? 0;
    this.#companion?.resume(this.#view);
  }

  get view(): ClusterView {
    return this.#view;
  }

  /** The epoch of the last view that was refused because it comes from another history. */
  get refusedEpoch(): number | undefined {
    return this.#refusedEpoch;
  }

  /** The latest cluster description as the SuperNode sent it; undefined before the first. */
  get cluster(): Cluster | undefined {
    const stored = this.#table.get(clusterKey);
    return stored && Cluster.decode(stored);
  }

  /** For a server that may reach no SuperNode. @returns undefined unless this view descends from that server's */
  clusterAfter(theirs: ViewPosition): Cluster | undefined {
    const { clusterId, revision, isOverruled } = this.#view;
    const isLater = clusterId === theirs.clusterId && revision > theirs.revision && !isOverruled;
    return isLater && continues({ ...this.#newest, clusterId }, theirs) ? this.cluster : undefined;
  }

  /**
   * Installs `cluster` if it is newer than the current view. Resolves once it or a newer one is in effect.
   *
   * @throws QuorumError `permission_denied` if it describes another cluster, or one that has declared this node lost;
   *   `unavailable` if it does not continue the current view
   */
  async install(cluster: Cluster): Promise<void> {
    const previousView = this.#view;
    if (previousView.clusterId !== "" && cluster.clusterId !== previousView.clusterId) {
      throw denied(`this DataNode belongs to cluster ${previousView.clusterId}, not ${cluster.clusterId}`);
    }
    if (wasGivenUp(cluster.layout, this.#self?.member?.nodeId)) throw givenUpError();
    const generation = cluster.superNodes?.generation ?? 0;
    if (generation < this.#generation && cluster.revision > this.#newest.revision) {
      throw unavailable(`this view comes from SuperNodes that generation ${this.#generation} has superseded`);
    }
    // This revision may still be on its way to the disk, so the caller waits for that commit.
    if (cluster.revision <= this.#newest.revision) return this.#installing;
    this.#requireSameHistory(cluster);
    const view = ClusterView.of(cluster);
    if (view.layoutNumber < previousView.layoutNumber) {
      // The SuperNode was restored from an old backup, and would reuse layout numbers.
      throw new QuorumError({
        code: "internal",
        message:
          `the SuperNode is at layout ${view.layoutNumber}, but the cluster has reached layout ${previousView.layoutNumber}; the SuperNode's store is ` +
          "out of date: rebuild it with quorumfs-supernode --reseed-from HOST:PORT,HOST:PORT of the DataNodes",
      });
    }
    this.#newest = { revision: cluster.revision, lineage: cluster.lineage, buckets: cluster.buckets };
    this.#generation = generation;
    // Installs run in sequence, because each view's companion state derives from the previous one.
    const previousInstall = this.#installing.catch(noop);
    this.#installing = previousInstall.then(() => this.#persist(cluster, view));
    return this.#installing;
  }

  #requireSameHistory(cluster: Cluster): void {
    const { revision, lineage } = this.#newest;
    const [forgotten] = forgottenBuckets(cluster, this.#newest);
    const isBehind = hasOlderSettings(cluster, this.#newest);
    if (!forgotten && !isBehind && continues(cluster, { revision, epoch: lineage?.epoch })) return;
    const message =
      `the view lacks ${forgotten ? `bucket ${forgotten.name}` : "changes"} that this DataNode knows, so its ` +
      "SuperNode's store is out of date; run quorumfs supernode reseed";
    const epoch = cluster.lineage?.epoch ?? 0;
    if (epoch !== this.#refusedEpoch) this.#log.error("cluster.fork-refused", { revision, reason: message });
    this.#refusedEpoch = epoch;
    throw new QuorumError({ code: "unavailable", message });
  }

  async #persist(cluster: Cluster, view: ClusterView): Promise<void> {
    const companion = this.#companion?.prepare(view);
    const row = this.#table.write(clusterKey, Cluster.encode(cluster).finish());
    await this.#disk.commit([row, ...(companion?.writes ?? [])]);
    companion?.onDurable();
    this.#activate(view);
  }

  #activate(view: ClusterView): void {
    const previousView = this.#view;
    this.#view = view;
    const { revision, layoutNumber: layout } = view;
    if (layout !== previousView.layoutNumber)
      this.#log.info("layout.installed", { layout, revision, nodes: view.nodes.size });
    else this.#log.debug("cluster.revision", { revision });
    for (const listener of this.#listeners) listener(view, previousView);
  }

  /** Calls `listener` with every newer view. Returns an unsubscribe function. */
  onInstalled(listener: (view: ClusterView, previousView: ClusterView) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
