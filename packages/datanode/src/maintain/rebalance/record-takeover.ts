/**
 * Copies the records of partitions that this node is joining: scans the old groups' files in windows, and ensures that
 * each is stored here or settled. Nodes that stay do this too, since they may have missed a write, and any quorum of
 * the new group must see what any quorum of the old one chose. If nothing is missing, this costs only a comparison.
 */
import {
  assignmentAt,
  type BucketId,
  holderGroup,
  holdersFor,
  layoutNumberAt,
  type NodeId,
  type PartitionId,
  QuorumError,
  type Takeover,
  takeoverOf,
  unavailable,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView } from "../../cluster/cluster-view.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import { msAtFloorRate, shareWhenBusy } from "../../jobs/throttle.js";
import { FileTakeover, type FileTakeoverOptions, type TakeoverResult } from "./file-takeover.js";
import {
  type FileName,
  readWindow,
  type RecordWindow,
  type RecordWindowsOptions,
  type WindowFile,
  type WindowPartition,
} from "./record-windows.js";

/**
 * How many files are taken over at once. Their votes share commits. Each holds at most 128 KiB, or rarely a 1 MiB
 * manifest.
 */
const filesAtOnce = 32;

/** While this node or any source is busy. The throttle alone would see only this node's load. */
const filesAtOnceWhenBusy = Math.floor(filesAtOnce * shareWhenBusy);

/** Files that need nothing wait for nothing. After this many, a worker lets the node serve its clients. */
const heldFilesPerTurn = 4;

export interface RecordTakeoverOptions extends RecordWindowsOptions, FileTakeoverOptions {
  readonly store: ClusterStore;
  readonly refresh: () => Promise<void>;
  /** Called when a file has been copied or settled. */
  readonly onFileCopied: (bytes: number) => void;
}

/** The result of a pass: each partition is either `done`, or `blocked` with a reason. */
export interface PassResult {
  readonly done: readonly PartitionVersion[];
  readonly blocked: ReadonlyMap<PartitionId, string>;
}

/** One pass over some partitions. */
export class RecordTakeover {
  readonly #options: RecordTakeoverOptions;
  readonly #files: FileTakeover;
  /** The partitions that are not blocked so far. */
  readonly #remaining = new Map<PartitionId, WindowPartition>();
  readonly #blocked = new Map<PartitionId, string>();
  /** Buckets that are missing even from a refreshed view. */
  readonly #deletedBuckets = new Set<BucketId>();

  constructor(options: RecordTakeoverOptions) {
    this.#options = options;
    this.#files = new FileTakeover(options);
  }

  /** Resolves when all obtainable records are durable here. @throws QuorumError `unavailable`: the disk failed */
  async run(partitions: readonly PartitionVersion[], signal: AbortSignal): Promise<PassResult> {
    const { store, replica } = this.#options;
    for (const version of partitions) {
      const sources = assignmentAt(store.view.layout, version.partition)?.nodes ?? [];
      this.#remaining.set(version.partition, { ...version, sources });
    }
    const floors = new Map<PartitionId, number>();
    let window: RecordWindow | undefined;
    do {
      this.#blockMoved();
      if (this.#remaining.size === 0 || signal.aborted) break;
      window = await readWindow(this.#options, [...this.#remaining.values()], window, signal);
      this.#blockWithoutQuorum(window);
      await this.#takeAll(window, signal);
      for (const [partition, floor] of window.floors) floors.set(partition, floor);
    } while (window.endsAt);
    if (signal.aborted) return { done: [], blocked: this.#blocked };
    // Raise floors after copying, because a file without a record rejects votes below the floor.
    await replica.partitions.raiseFloors(new Map([...floors].filter(([partition]) => this.#remaining.has(partition))));
    this.#blockMoved();
    return { done: [...this.#remaining.values()], blocked: this.#blocked };
  }

  #block(partition: PartitionId, reason: string): void {
    if (this.#remaining.delete(partition)) this.#blocked.set(partition, reason);
  }

  #blockMoved(): void {
    const { layout } = this.#options.store.view;
    for (const { partition, layout: layoutNumber } of [...this.#remaining.values()]) {
      if (layoutNumberAt(layout, partition) !== layoutNumber)
        this.#block(partition, "its layout has changed in the meantime");
    }
  }

  /** Blocks the partitions for which fewer than a read quorum of the old group answered. */
  #blockWithoutQuorum({ respondents, failures }: RecordWindow): void {
    const { view } = this.#options.store;
    for (const { partition, sources } of [...this.#remaining.values()]) {
      const holders = { nodes: sources, survivors: assignmentAt(view.layout, partition)?.survivors };
      const { needed: answersNeeded } = holdersFor("read", holders, view.quorumsAt(sources.length));
      const answerCount = sources.filter((node) => respondents.has(node)).length;
      if (answerCount >= answersNeeded && respondents.has(this.#options.self)) continue;
      const nodeErrors = [...failures]
        .filter(([node]) => node === this.#options.self || sources.includes(node))
        .map(([node, { message }]) => `${view.nameOf(node)}: ${message}`);
      this.#block(
        partition,
        `needs the records of ${answersNeeded} nodes, got those of ${answerCount} (${nodeErrors.join("; ")})`,
      );
    }
  }

  async #takeAll({ files, respondents, isBusy }: RecordWindow, signal: AbortSignal): Promise<void> {
    const { jobs, onFileCopied, clock } = this.#options;
    const workersMin = isBusy && !jobs.throttle.isFixed ? filesAtOnceWhenBusy : filesAtOnce;
    const isCopyMissing = [...this.#remaining.values()].some(({ sources }) =>
      sources.some((node) => !respondents.has(node)),
    );
    // Few files at once are slow over a long link. So a rebuild adds workers while it is behind the throttle's floor.
    let dueAtMs = clock.nowMs();
    const workersWanted = (): number => (isCopyMissing && clock.nowMs() > dueAtMs ? filesAtOnce : workersMin);
    const runs: Promise<void>[] = [];
    let workers = 0;
    let nextIndex = 0;
    const runWorker = async (): Promise<void> => {
      workers += 1;
      let heldFiles = 0;
      for (let file = files[nextIndex++]; file && !signal.aborted; file = files[nextIndex++]) {
        const partition = this.#remaining.get(file.partition);
        if (!partition) continue;
        try {
          const bytes = await this.#take(file, partition, respondents, signal);
          dueAtMs += msAtFloorRate(bytes === "held" ? 0 : bytes);
          if (bytes !== "held") {
            onFileCopied(bytes);
            await jobs.get("takeover").spend(bytes, signal);
          } else if ((heldFiles += 1) % heldFilesPerTurn === 0) {
            await new Promise<void>((resolve) => clock.endOfTurn(resolve));
          }
        } catch (thrown) {
          const { message } = QuorumError.from(thrown);
          this.#block(file.partition, `${this.#nameOf(file)}: ${message}`);
        }
        if (workers > workersWanted()) break;
        if (workers < workersWanted()) runs.push(runWorker());
      }
      workers -= 1;
    };
    runs.push(...Array.from({ length: workersMin }, runWorker));
    while (runs.length > 0) await Promise.all(runs.splice(0));
  }

  async #take(
    file: WindowFile,
    partition: WindowPartition,
    respondents: ReadonlySet<NodeId>,
    signal: AbortSignal,
  ): Promise<TakeoverResult> {
    const { self } = this.#options;
    const { path } = file;
    const { sources, layout } = partition;
    const survivors = assignmentAt(this.#options.store.view.layout, partition.partition)?.survivors;
    let states = file.held;
    const bucket = await this.#bucketOf(file);
    if (!bucket) return "held";
    // Its files take no votes now, but must not be skipped: the deletion is called off if the bucket is not empty.
    if (bucket.deleting) throw unavailable("its bucket is being deleted");
    const oldGroup = holderGroup({ nodes: sources, survivors }, bucket.quorums);
    const answeredSources = sources.filter((node) => respondents.has(node));
    const listedStates = new Map(
      answeredSources.map((node) => [node, states.get(node) ?? ({ kind: "none" } as const)]),
    );
    let takeover: Takeover = takeoverOf({ self, from: oldGroup, answers: listedStates });
    if (takeover.kind === "unsettled") {
      // The listings are not a snapshot. A file that is being written looks unsettled, but has usually settled by now.
      const answers = await this.#files.ask({ bucket, path, layout }, [...new Set([...answeredSources, self])]);
      if (!answers.has(self)) throw unavailable("this node does not vote on this file");
      states = answers;
      takeover = takeoverOf({
        self,
        from: oldGroup,
        answers: new Map([...answers].filter(([node]) => sources.includes(node))),
      });
    }
    if (takeover.kind === "nothing") return "held";
    if (takeover.kind === "short") {
      throw unavailable(`needs the records of ${takeover.needed} nodes, got those of ${takeover.got}`);
    }
    const localState = states.get(self);
    const localBallot = localState?.kind === "record" ? localState.accepted : undefined;
    return this.#files.take({
      bucket,
      path,
      layout,
      takeover,
      localBallot,
      isInOldGroup: sources.includes(self),
      signal,
    });
  }

  async #bucketOf({ bucket }: FileName): Promise<BucketView | undefined> {
    const { store, refresh } = this.#options;
    const cachedBucket = store.view.buckets.get(bucket);
    if (cachedBucket || this.#deletedBuckets.has(bucket)) return cachedBucket;
    // The bucket may be newer than this node's view.
    await refresh();
    const refreshedBucket = store.view.buckets.get(bucket);
    if (!refreshedBucket) this.#deletedBuckets.add(bucket);
    return refreshedBucket;
  }

  #nameOf({ bucket, path }: FileName): string {
    return `${this.#options.store.view.buckets.get(bucket)?.name ?? bucket}/${path}`;
  }
}
