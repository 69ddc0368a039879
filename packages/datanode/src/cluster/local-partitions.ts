/**
 * Which partitions this node holds, durably (PROTOCOL.md, "Layout change"). A node votes on and lists a partition only
 * while its row says `held`:
 *
 *     no row     the node has no data of the partition
 *     held       the node has everything that it received since layout `joined` (0: since the first layout)
 *     dropping   the node's data is obsolete, and may not be fully deleted yet
 *
 * A joining node starts empty, because leftover data could bring back a file whose tombstone has been erased meanwhile.
 * So a row changes in the same commit as the view that causes the change, and returns to `held` only when all old data
 * is gone.
 */
import { Buffer } from "node:buffer";
import {
  assignmentAt,
  assignmentsOf,
  type Disk,
  layoutNumberAt,
  type Log,
  partitionCount,
  type PartitionId,
  QuorumError,
  roleAt,
  type TableWrite,
} from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";
import { partitionKey } from "../store/records/floors.js";
import type { ViewCompanion } from "./cluster-store.js";
import type { ClusterView } from "./cluster-view.js";
import type { LocalNode } from "./local-node.js";
import { isFormatKey } from "./store-migrations.js";

interface LocalPartition {
  readonly state: "held" | "dropping";
  /** Number of the layout in which the node joined the partition; 0 if it has held it since the first. */
  readonly joined: number;
  /** Number of the last joint layout for which this node has copied everything; 0 if none. */
  readonly synced: number;
}

/** Rows to change; undefined deletes the row. */
type Changes = ReadonlyMap<PartitionId, LocalPartition | undefined>;

/** A partition and its layout number. */
export interface PartitionVersion {
  readonly partition: PartitionId;
  /** Number of the layout that last changed the partition. */
  readonly layout: number;
}

const offsets = { state: 0, joined: 1, synced: 9, end: 17 } as const;
const states = ["held", "dropping"] as const;

export interface LocalPartitionsOptions {
  readonly disk: Disk;
  readonly self: Pick<LocalNode, "member">;
  readonly log: Log;
}

export class LocalPartitions implements ViewCompanion {
  readonly #options: LocalPartitionsOptions;
  readonly #table: SealedTable;
  /** The state once all pending commits are durable. */
  readonly #written: Map<PartitionId, LocalPartition>;
  /** The state on disk, which is the one in effect. */
  readonly #durable = new Map<PartitionId, LocalPartition>();
  /** For each partition, whether `#durable` says `held`. It is an array because every vote checks it several times. */
  readonly #held: boolean[] = new Array<boolean>(partitionCount).fill(false);
  readonly #listeners = new Set<() => void>();
  /** The newest view, installed or being installed. */
  #view: ClusterView | undefined;
  /** Cached; undefined when it must be recomputed. */
  #holdsAll: boolean | undefined;
  /** Cached too, since every heartbeat asks for it. */
  #dropping: readonly PartitionId[] | undefined;

  /** @throws QuorumError `corrupt` */
  constructor(options: LocalPartitionsOptions) {
    this.#options = options;
    this.#table = new SealedTable(options.disk.table("holdings"));
    const rows = this.#table.entries().filter(({ key }) => !isFormatKey(key));
    this.#written = new Map(rows.map(({ key, value }) => [partitionOfKey(key), decode(value)]));
    for (const [partition, entry] of this.#written) this.#setDurable(partition, entry);
  }

  /** Whether this node may vote on the partition and answer queries about it. */
  holds(partition: number): boolean {
    return this.#held[partition] === true;
  }

  /** Whether this node holds every partition that it should vote on. */
  get holdsAll(): boolean {
    return (this.#holdsAll ??= this.#holdsAllAssigned());
  }

  /** Partitions that may still have obsolete data here. */
  get dropping(): readonly PartitionId[] {
    return (this.#dropping ??= [...this.#durable]
      .filter(([, { state }]) => state === "dropping")
      .map(([partition]) => partition));
  }

  /** Whether all data that this joint layout requires is durable here. */
  isSynced({ partition, layout }: PartitionVersion): boolean {
    const entry = this.#durable.get(partition);
    return entry?.state === "held" && entry.synced === layout;
  }

  /** Calls `listener` when the state of a partition changes. Returns an unsubscribe function. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Called at startup with the last stored view. */
  resume(view: ClusterView): void {
    this.#view = view;
    if (this.#written.size > 0 || !view.layout) return;
    // A store without these rows, as after a rebuild, holds whatever its layout assigns to it.
    const changes = this.#changesFor(view, { isFirst: true });
    const writes = this.#stageWrites(changes);
    for (const [partition, entry] of this.#written) this.#setDurable(partition, entry);
    // No need to wait: a restart before the commit derives the same rows.
    if (writes.length > 0) {
      this.#options.disk
        .commit(writes)
        .catch((error: unknown) => this.#options.log.error("holdings.failed", { error }));
    }
  }

  /** Returns the rows to commit together with a new view, and a callback that puts them into effect once durable. */
  prepare(view: ClusterView): { readonly writes: readonly TableWrite[]; readonly onDurable: () => void } {
    const isFirst = !this.#view?.layout;
    this.#view = view;
    const changes = this.#changesFor(view, { isFirst });
    const onDurable = () => {
      this.#holdsAll = undefined;
      this.#onDurable(changes);
    };
    return { writes: this.#stageWrites(changes), onDurable };
  }

  /**
   * Starts holding cleared partitions under the given joint layouts, skipping those whose layout has changed since.
   * Resolves when durable.
   */
  async begin(partitions: readonly PartitionVersion[]): Promise<void> {
    const canBegin = ({ partition, layout }: PartitionVersion) =>
      this.#written.get(partition)?.state === "dropping" &&
      this.#roleIn(this.#view, partition) === "joins" &&
      layoutNumberAt(this.#view?.layout, partition) === layout;
    await this.#commitRows(
      partitions
        .filter(canBegin)
        .map(({ partition, layout }) => [partition, { state: "held", joined: layout, synced: 0 }]),
    );
  }

  /** Records that all data for these joint layouts has been copied. Resolves when durable. */
  async markSynced(partitions: readonly PartitionVersion[]): Promise<void> {
    await this.#commitRows(
      partitions.flatMap(({ partition, layout }) => {
        const previous = this.#written.get(partition);
        return previous?.state === "held" ? [[partition, { ...previous, synced: layout }]] : [];
      }),
    );
  }

  /** Records that these partitions have been fully deleted. Resolves when durable. */
  async forget(partitions: readonly PartitionId[]): Promise<void> {
    const canForget = (partition: PartitionId) =>
      this.#written.get(partition)?.state === "dropping" && this.#roleIn(this.#view, partition) === "none";
    await this.#commitRows(partitions.filter(canForget).map((partition) => [partition, undefined]));
  }

  async #commitRows(rows: readonly (readonly [PartitionId, LocalPartition | undefined])[]): Promise<void> {
    if (rows.length === 0) return;
    const changes = new Map(rows);
    await this.#options.disk.commit(this.#stageWrites(changes));
    this.#onDurable(changes);
  }

  #changesFor(view: ClusterView, { isFirst }: { readonly isFirst: boolean }): Changes {
    const changes = new Map<PartitionId, LocalPartition>();
    for (const [index, { layout }] of assignmentsOf(view.layout).entries()) {
      const partition = index as PartitionId;
      const previous = this.#written.get(partition);
      const role = this.#roleIn(view, partition);
      if (role === "holds") {
        if (previous?.state === "held") continue;
        // In the first layout all nodes start empty. After that, a node must join a partition to hold it.
        if (isFirst) changes.set(partition, { state: "held", joined: 0, synced: 0 });
        else this.#options.log.error("holdings.not-joined", { partition, layout, state: previous?.state });
      } else if (role === "joins" && !previous) {
        changes.set(partition, { state: "held", joined: layout, synced: 0 });
      } else if (previous?.state === "held" && (role === "none" || previous.joined !== layout)) {
        // The node no longer has the partition, or is joining it under a newer layout and must start empty again.
        changes.set(partition, { ...previous, state: "dropping" });
      }
    }
    return changes;
  }

  #roleIn(view: ClusterView | undefined, partition: PartitionId): "holds" | "joins" | "none" {
    const role = roleAt(view?.layout, partition, this.#options.self.member?.nodeId);
    const isAssignedByRecovery = role === "holds" && assignmentAt(view?.layout, partition)?.survivors === true;
    // If a recovery assigns this node a partition that it does not hold, it starts empty, like a joining node.
    return isAssignedByRecovery && this.#written.get(partition)?.state !== "held" ? "joins" : role;
  }

  #holdsAllAssigned(): boolean {
    return assignmentsOf(this.#view?.layout).every((_, index) => {
      return this.holds(index) || this.#roleIn(this.#view, index as PartitionId) === "none";
    });
  }

  #stageWrites(changes: Changes): readonly TableWrite[] {
    return [...changes].map(([partition, entry]) => {
      if (entry) this.#written.set(partition, entry);
      else this.#written.delete(partition);
      return this.#table.write(partitionKey(partition), entry && encode(entry));
    });
  }

  #onDurable(changes: Changes): void {
    if (changes.size === 0) return;
    this.#holdsAll = undefined;
    for (const [partition, entry] of changes) {
      // A newer row is being written, and takes effect once it is durable.
      if (this.#written.get(partition) !== entry) continue;
      this.#setDurable(partition, entry);
    }
    for (const listener of this.#listeners) listener();
  }

  #setDurable(partition: PartitionId, entry: LocalPartition | undefined): void {
    this.#dropping = undefined;
    if (entry) this.#durable.set(partition, entry);
    else this.#durable.delete(partition);
    this.#held[partition] = entry?.state === "held";
  }
}

function partitionOfKey(key: Uint8Array): PartitionId {
  return Buffer.from(key).readUInt32BE(0) as PartitionId;
}

/** A row is the state (u8), then `joined` and `synced` (f64 each). */
function encode({ state, joined, synced }: LocalPartition): Buffer {
  const row = Buffer.allocUnsafe(offsets.end);
  row.writeUInt8(states.indexOf(state), offsets.state);
  row.writeDoubleLE(joined, offsets.joined);
  row.writeDoubleLE(synced, offsets.synced);
  return row;
}

/** @throws QuorumError `corrupt` */
function decode(value: Uint8Array): LocalPartition {
  const row = Buffer.from(value);
  const state = row.length === offsets.end ? states[row.readUInt8(offsets.state)] : undefined;
  if (!state) throw new QuorumError({ code: "corrupt", message: "a row of the table holdings has an unknown format" });
  return { state, joined: row.readDoubleLE(offsets.joined), synced: row.readDoubleLE(offsets.synced) };
}
