/**
 * Copies the records of partitions that this node is joining: scans the old groups' files in windows, and ensures that
 * each is stored here or settled. Nodes that stay do this too, since they may have missed a write, and any quorum of
 * the new group must see what any quorum of the old one chose. If nothing is missing, this costs only a comparison.
 */
import {
  assignmentAt,
  type BucketId,
  holderGroup,
  layoutNumberAt,
  type NodeId,
  type PartitionId,
  QuorumError,
  type Takeover,
  takeoverOf,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView } from "../../cluster/cluster-view.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { FileTaken, FileTakeover } from "./file-takeover.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import type { MovePace } from "./move-pace.js";
import type { FileName, RecordWindow, RecordWindows, WindowFile, WindowPartition } from "./record-windows.js";

/**
 * How many files are taken over at once. Their votes share commits. Each holds at most 128 KiB, or rarely a 1 MiB
 * manifest.
 */
const filesAtOnce = 32;

export interface RecordTakeoverOptions {
  readonly self: NodeId;
  readonly store: Pick<ClusterStore, "view">;
  readonly windows: Pick<RecordWindows, "read">;
  readonly files: Pick<FileTakeover, "ask" | "take">;
  readonly replica: Pick<LocalReplica, "partitions">;
  readonly pace: Pick<MovePace, "spend">;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  /** Called when a file has been copied or settled. */
  readonly onTaken: (bytes: number) => void;
}

/** The result of a pass: each partition is either `done`, or `blocked` with a reason. */
export interface PassResult {
  readonly done: readonly PartitionVersion[];
  readonly blocked: ReadonlyMap<PartitionId, string>;
}

/** Tracks which partitions of a pass are not blocked so far. */
class Pass {
  readonly open: Map<PartitionId, WindowPartition>;
  readonly blocked = new Map<PartitionId, string>();
  readonly floors = new Map<PartitionId, number>();
  /** Buckets that are unknown to the SuperNode as well. */
  readonly goneBuckets = new Set<BucketId>();

  constructor(partitions: readonly WindowPartition[]) {
    this.open = new Map(partitions.map((partition) => [partition.partition, partition]));
  }

  block(partition: PartitionId, why: string): void {
    if (this.open.delete(partition)) this.blocked.set(partition, why);
  }
}

const nothingToTake: FileTaken = Object.freeze({ kind: "held" });

export class RecordTakeover {
  readonly #options: RecordTakeoverOptions;

  constructor(options: RecordTakeoverOptions) {
    this.#options = options;
  }

  /** Resolves when all obtainable records are durable here. @throws QuorumError `unavailable`: the disk failed */
  async run(partitions: readonly PartitionVersion[], signal: AbortSignal): Promise<PassResult> {
    const { store, windows, replica } = this.#options;
    const pass = new Pass(
      partitions.map((version) => ({
        ...version,
        sources: assignmentAt(store.view.layout, version.partition)?.nodes ?? [],
      })),
    );
    let after: FileName | undefined;
    do {
      this.#blockMoved(pass);
      if (pass.open.size === 0 || signal.aborted) break;
      const window = await windows.read([...pass.open.values()], after, signal);
      this.#blockWithoutQuorum(pass, window);
      await this.#takeAll(pass, window.files, window, signal);
      for (const [partition, floor] of window.floors) pass.floors.set(partition, floor);
      after = window.reach;
    } while (after);
    if (signal.aborted) return { done: [], blocked: pass.blocked };
    // Raise floors after copying, because a file without a record rejects votes below the floor.
    await replica.partitions.raiseFloors(new Map([...pass.floors].filter(([partition]) => pass.open.has(partition))));
    this.#blockMoved(pass);
    return { done: [...pass.open.values()], blocked: pass.blocked };
  }

  #blockMoved(pass: Pass): void {
    const { layout } = this.#options.store.view;
    for (const { partition, layout: number } of [...pass.open.values()]) {
      if (layoutNumberAt(layout, partition) !== number) pass.block(partition, "its layout has changed in the meantime");
    }
  }

  /** Blocks the partitions for which fewer than a read quorum of the old group answered. */
  #blockWithoutQuorum(pass: Pass, { told, failures }: RecordWindow): void {
    const { view } = this.#options.store;
    for (const { partition, sources } of [...pass.open.values()]) {
      const reads = view.quorumsAt(sources.length).map(({ read }) => read);
      const needed = assignmentAt(view.layout, partition)?.survivors ? sources.length : Math.max(1, ...reads);
      const got = sources.filter((node) => told.has(node)).length;
      if (got >= needed && told.has(this.#options.self)) continue;
      const silent = [...failures]
        .filter(([node]) => node === this.#options.self || sources.includes(node))
        .map(([node, { message }]) => `DataNode ${node}: ${message}`);
      pass.block(partition, `needs the records of ${needed} nodes, got those of ${got} (${silent.join("; ")})`);
    }
  }

  async #takeAll(pass: Pass, files: readonly WindowFile[], { told }: RecordWindow, signal: AbortSignal): Promise<void> {
    const { pace } = this.#options;
    let next = 0;
    const work = async (): Promise<void> => {
      // One signal per task, because many listeners on one signal look like a leak.
      const stop = AbortSignal.any([signal]);
      for (let file = files[next++]; file && !signal.aborted; file = files[next++]) {
        const partition = pass.open.get(file.partition);
        if (!partition) continue;
        try {
          const taken = await this.#take(pass, file, { partition, told });
          if (taken.kind !== "held") await pace.spend(taken.bytes, stop);
        } catch (thrown) {
          const { message } = QuorumError.from(thrown);
          pass.block(file.partition, `${this.#nameOf(file)}: ${message}`);
        }
      }
    };
    await Promise.all(Array.from({ length: filesAtOnce }, work));
  }

  async #take(
    pass: Pass,
    file: WindowFile,
    asked: { readonly partition: WindowPartition; readonly told: ReadonlySet<NodeId> },
  ): Promise<FileTaken> {
    const { self, files, onTaken } = this.#options;
    const { partition, told } = asked;
    const { path } = file;
    const { sources, layout } = partition;
    const survivors = assignmentAt(this.#options.store.view.layout, partition.partition)?.survivors;
    let { held } = file;
    const bucket = await this.#bucketOf(pass, file);
    // The bucket is deleted or being deleted, so its files take no votes.
    if (!bucket || bucket.deleting) return nothingToTake;
    const from = holderGroup({ nodes: sources, survivors }, bucket.quorums);
    const heard = sources.filter((node) => told.has(node));
    const listed = new Map(heard.map((node) => [node, held.get(node) ?? ({ kind: "none" } as const)]));
    let takeover: Takeover = takeoverOf({ self, from, answers: listed });
    if (takeover.kind === "unsettled") {
      // The listings are not a snapshot. A file that is being written looks unsettled, but has usually settled by now.
      const answers = await files.ask({ bucket, path, layout }, [...new Set([...heard, self])]);
      if (!answers.has(self))
        throw new QuorumError({ code: "unavailable", message: "this node does not vote on this file" });
      held = answers;
      takeover = takeoverOf({ self, from, answers: new Map([...answers].filter(([node]) => sources.includes(node))) });
    }
    if (takeover.kind === "nothing") return nothingToTake;
    if (takeover.kind === "short") {
      const message = `needs the records of ${takeover.needed} nodes, got those of ${takeover.got}`;
      throw new QuorumError({ code: "unavailable", message });
    }
    const here = held.get(self);
    const own = here?.kind === "record" ? here.accepted : undefined;
    const taken = await files.take({ bucket, path, layout, takeover, own, stays: sources.includes(self) });
    if (taken.kind !== "held") onTaken(taken.bytes);
    return taken;
  }

  async #bucketOf(pass: Pass, { bucket }: FileName): Promise<BucketView | undefined> {
    const { store, refresh } = this.#options;
    const known = store.view.buckets.get(bucket);
    if (known || pass.goneBuckets.has(bucket)) return known;
    // The bucket may be newer than this node's view.
    await refresh();
    const found = store.view.buckets.get(bucket);
    if (!found) pass.goneBuckets.add(bucket);
    return found;
  }

  #nameOf({ bucket, path }: FileName): string {
    return `${this.#options.store.view.buckets.get(bucket)?.name ?? bucket}/${path}`;
  }
}
