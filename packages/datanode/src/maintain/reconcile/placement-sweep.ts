/**
 * When the placement of chunks changes, walks this node's chunks once, and owes a review to those that are concerned.
 * The last placement that was swept and the position of the walk are stored, so a restart neither repeats nor skips it.
 */
import { createHash } from "node:crypto";
import { assignmentsOf, type Disk, includesPiece, type Log, membersOf, shardGroups } from "@quorumfs/core";
import type { ClusterView } from "../../cluster/cluster-view.js";
import { targetsOf } from "../../content/pieces/chunk-targets.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkEntry } from "../../store/chunks/chunk.js";
import { groupOf } from "../../store/chunks/kept-digests.js";
import { IntegrityRow } from "../scrub/integrity-row.js";
import type { SurveyOptions } from "./survey.js";

/** Rows between two commits: a few milliseconds of work. */
const rowsPerStep = 1024;

const hashBytes = 32;

export interface PlacementSweepOptions extends SurveyOptions {
  readonly disk: Disk;
  readonly jobs: Jobs;
  readonly log: Log;
}

/** The holders of each group of shards that this node belongs to. */
type Groups = Readonly<Record<number, string>>;

export class PlacementSweep {
  readonly #options: PlacementSweepOptions;
  readonly #worker: Worker;
  /** The hash of the placement that is being swept, and the position; empty between sweeps. */
  readonly #progressRow: IntegrityRow;
  /** The hash of the placement that was last swept to the end, and its groups as JSON. */
  readonly #sweptRow: IntegrityRow;
  #placement: { readonly hash: Buffer; readonly groups: Groups };
  #isPending: boolean;
  #after: Uint8Array | undefined;

  constructor(options: PlacementSweepOptions) {
    this.#options = options;
    this.#worker = options.jobs.get("leaving").worker({ name: "sweep", work: (signal) => this.#pass(signal) });
    this.#progressRow = new IntegrityRow({ ...options, name: "placement-sweep" });
    this.#sweptRow = new IntegrityRow({ ...options, name: "placement" });
    const { hash } = (this.#placement = this.#placementOf(options.store.view));
    const progress = this.#progressRow.read() ?? Buffer.alloc(0);
    this.#isPending = progress.length > 0 || !this.#sweptRow.read()?.subarray(0, hashBytes).equals(hash);
    if (progress.subarray(0, hashBytes).equals(hash)) this.#after = progress.subarray(hashBytes);
  }

  get isPending(): boolean {
    return this.#isPending;
  }

  onView(view: ClusterView): void {
    if (!this.#placementOf(view).hash.equals(this.#placement.hash)) this.restart();
  }

  restart(): void {
    this.#placement = this.#placementOf(this.#options.store.view);
    this.#after = undefined;
    this.#isPending = true;
    this.#worker.wake();
  }

  async #pass(signal: AbortSignal): Promise<boolean> {
    const { self, store, chunks, disk, jobs } = this.#options;
    if (!this.#isPending) return true;
    const placement = this.#placement;
    const swept = this.#sweptRow.read();
    const before = swept ? (JSON.parse(swept.toString("utf8", hashBytes)) as Groups) : placement.groups;
    const changedGroups = new Set(
      Object.entries(placement.groups).flatMap(([group, holders]) =>
        before[Number(group)] === holders ? [] : [holders],
      ),
    );
    const [foreign, concerned]: [ChunkKey[], ChunkKey[]] = [[], []];
    const sort = ({ key, content }: ChunkEntry, { view } = store) => {
      const { copies, shards } = targetsOf(view, key, content?.whole?.size ?? content?.size ?? 0);
      const location = { node: self.id, shard: key.shard };
      const isRegrouped = shards && changedGroups.has(shards.map(({ node }) => node).join());
      if (!key.shard && !includesPiece(copies, location)) foreign.push(key);
      else if (isRegrouped || !includesPiece(shards ?? copies, location)) concerned.push(key);
    };
    const flush = () =>
      Promise.all([chunks.owed.owe(foreign.splice(0), "foreign"), chunks.owed.owe(concerned.splice(0), "swept")]);
    let rows = 0;
    for await (const entry of chunks.entries(this.#after)) {
      if (!entry.isRetired) sort(entry);
      rows += 1;
      if (rows % rowsPerStep !== 0) continue;
      await flush();
      await disk.commit([this.#progressRow.write(Buffer.concat([placement.hash, entry.position]))]);
      await jobs.get("leaving").yieldToClients(signal);
      if (signal.aborted || placement !== this.#placement) return true;
    }
    await flush();
    if (placement !== this.#placement) return true;
    const row = Buffer.concat([placement.hash, Buffer.from(JSON.stringify(placement.groups))]);
    await disk.commit([this.#sweptRow.write(row), this.#progressRow.write(Buffer.alloc(0))]);
    this.#isPending = placement !== this.#placement;
    return true;
  }

  #placementOf({ layout, buckets, shardTables }: ClusterView) {
    const node = this.#options.self.member?.nodeId;
    const isHere = (nodes: readonly number[]) => node !== undefined && nodes.includes(node);
    const groups: Record<number, string> = {};
    for (const table of shardTables) {
      for (const [partition, holders] of shardGroups(table).entries())
        if (isHere(holders)) groups[groupOf(table.scheme, partition)] = holders.join();
    }
    const partitions = assignmentsOf(layout).map((assignment) => isHere(membersOf(assignment)));
    const stores = [...buckets.values()].flatMap(({ id, store }) => (store ? [{ id, store }] : []));
    const crowded = shardTables.map((table) => table.crowded);
    return {
      hash: createHash("sha256")
        .update(JSON.stringify([partitions, stores, groups, crowded]))
        .digest(),
      groups,
    };
  }
}
