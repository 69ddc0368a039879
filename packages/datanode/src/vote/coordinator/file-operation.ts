import {
  type Clock,
  type CollectionOutcome,
  type MutationOutcome,
  QuorumError,
  type ReadingOutcome,
  type RegisterOperation,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView, FilePlacement } from "../../cluster/cluster-view.js";
import type { Epochs } from "../../cluster/epochs.js";
import type { Expiring } from "./deadlines.js";
import type { OperationTracer } from "../../observe/tracing/operation-tracer.js";
import { OperationRun } from "./operation-run.js";
import { lostFileError } from "./outcome-errors.js";
import type { Hedges } from "./hedges.js";
import type { Pauses } from "./pauses.js";
import type { VoteLinks } from "./vote-links.js";
import type { VotedOperation, VoteMeter } from "./vote-meter.js";

/** What all operations of a coordinator share. */
export interface OperationContext {
  /** Holds this node's view of the cluster, not its files. */
  readonly store: ClusterStore;
  readonly epochs: Pick<Epochs, "of" | "pauseOf">;
  readonly links: VoteLinks;
  readonly pauses: Pauses;
  readonly hedges: Hedges;
  readonly clock: Clock;
  readonly votes: VoteMeter;
  /** Fetches a newer layout from the SuperNode or another DataNode. Throws if none has one. */
  readonly refresh: () => Promise<void>;
}

/** How a {@link FileOperation} ended: with its state machine's outcome, or with an error from the shell. */
export type OperationEnd<Outcome> =
  | { readonly error: QuorumError; readonly outcome?: undefined }
  | {
      readonly error?: undefined;
      readonly outcome: Outcome;
      readonly placement: FilePlacement;
      readonly layoutNumber: number;
    };

export interface FileOperationOptions<Outcome> {
  /** The kind of operation that it counts as in the metrics. */
  readonly operation: VotedOperation;
  readonly bucket: BucketView;
  readonly path: string;
  readonly deadlineMs: number;
  readonly requestId: Uint8Array;
  readonly tracer?: OperationTracer | undefined;
  /** Whether an attempt before this operation may have taken effect. */
  readonly mayHaveRun: boolean;
  /** Whether it is tried again if the file's only replica has lost it. Otherwise it then fails with `corrupt`. */
  readonly mayReplaceLost?: boolean;
  /** For a change, which is valid only in the epoch of `bucket`: its outcome once that has ended. */
  readonly ifEpochEnded?: ((mayHaveRun: boolean) => Outcome) | undefined;
  /** Creates the core state machine for one attempt. */
  readonly machineFor: (placement: FilePlacement, mayHaveRun: boolean, isLost: boolean) => RegisterOperation<Outcome>;
  /** Called once. */
  readonly onEnd: (end: OperationEnd<Outcome>) => void;
}

// A partition makes only one move at a time, so a request rarely sees more layouts than this. If it does, it fails.
const attemptsMax = 3;

/** One operation on one file, from finding its voters to its outcome. Restarts if the voters have changed. */
export class FileOperation<Outcome extends ReadingOutcome | MutationOutcome | CollectionOutcome> implements Expiring {
  readonly #context: OperationContext;
  readonly #options: FileOperationOptions<Outcome>;
  #state: "new" | "fetching" | "running" | "refreshing" | "ended" = "new";
  #run: OperationRun<Outcome> | undefined;
  #attempts = 0;
  /** Whether any attempt may have taken effect, including one under an older layout. */
  #mayHaveRun: boolean;
  #isLost = false;
  #epoch: number | undefined;

  constructor(context: OperationContext, options: FileOperationOptions<Outcome>) {
    this.#context = context;
    this.#options = options;
    this.#mayHaveRun = options.mayHaveRun;
  }

  get deadlineMs(): number {
    return this.#options.deadlineMs;
  }

  get ended(): boolean {
    return this.#state === "ended";
  }

  /** @param fetching the local replica's prefetch of the file */
  startAfter(fetching: Promise<void> | undefined): void {
    if (!fetching) return this.start();
    this.#state = "fetching";
    fetching
      .then(() => (this.ended ? undefined : this.start()))
      .catch((thrown: unknown) => {
        // Once votes may be on their way, only they or the deadline can tell the outcome.
        if (this.ended || this.#run) return;
        const { code, message } = QuorumError.from(thrown);
        this.#fail(code, message, thrown);
      });
  }

  start(): void {
    const { store, epochs, links, clock, pauses, hedges, votes } = this.#context;
    const { operation, bucket, path, requestId, tracer, machineFor, ifEpochEnded } = this.#options;
    const placement = store.view.placement(bucket, path);
    const { layoutNumber } = store.view;
    if (!placement) {
      this.#fail("unavailable", store.view.forming ?? "this DataNode has no layout yet");
      return;
    }
    const epoch = (this.#epoch = epochs.of(bucket.id));
    if (ifEpochEnded && epoch !== undefined && epoch !== bucket.snapshots?.epoch)
      return this.#onDone(ifEpochEnded(this.#mayHaveRun), placement, layoutNumber);
    this.#state = "running";
    this.#attempts += 1;
    this.#run = new OperationRun<Outcome>({
      machine: machineFor(placement, this.#mayHaveRun, this.#isLost),
      target: { bucket: bucket.id, path, layout: placement.layout, epoch },
      requestId,
      links,
      clock,
      pauses,
      hedges,
      voters: placement.voters,
      tracer,
      counts: votes.of(operation),
      onDone: (outcome) => this.#onDone(outcome, placement, layoutNumber),
    });
    this.#run.start();
  }

  expire(): void {
    switch (this.#state) {
      case "new":
        this.#fail("unavailable", "timed out behind earlier changes to the file; try again");
        break;
      case "fetching":
        this.#fail("unavailable", "timed out waiting for this DataNode's disk; try again");
        break;
      case "running":
        this.#run?.expire();
        break;
      case "refreshing":
        this.#fail(...this.#staleError);
        break;
      case "ended":
        break;
    }
  }

  /** Cancels the operation, unless it has begun to take effect, in which case it runs to completion. */
  cancel(): void {
    // An attempt under the old layout may have had an effect.
    if (this.#mayHaveRun && !this.#options.mayHaveRun) return;
    if (this.#state === "ended" || (this.#state === "running" && !this.#run?.drop())) return;
    this.#fail("cancelled", "cancelled by the caller");
  }

  #onDone(outcome: Outcome, placement: FilePlacement, layoutNumber: number): void {
    if (outcome.kind === "stale_layout" && this.#attempts < attemptsMax) {
      this.#mayHaveRun = outcome.mayHaveRun;
      this.#state = "refreshing";
      this.#context.votes.of(this.#options.operation).restarted += 1;
      void this.#followLayout(outcome.layout, placement);
      return;
    }
    const hadNoEffect = outcome.kind === "contended" || outcome.kind === "quorum_unavailable";
    // This attempt had no effect, but an earlier one under the old layout may have had one.
    if (hadNoEffect && this.#mayHaveRun && !this.#options.mayHaveRun) {
      this.#fail("unknown_outcome", "the layout changed during the vote, so the change may or may not take effect");
      return;
    }
    const holders = placement.voters.groups[0]?.members;
    if (hadNoEffect && holders?.length === 1 && holders[0] === this.#run?.damagedNode) return this.#onLost();
    this.#state = "ended";
    if (outcome.kind === "contended") this.#context.votes.of(this.#options.operation).contended += 1;
    this.#options.onEnd({ outcome, placement, layoutNumber });
  }

  #onLost(): void {
    const { bucket, path, mayReplaceLost } = this.#options;
    if (mayReplaceLost && !this.#isLost) {
      this.#isLost = true;
      return this.start();
    }
    this.#state = "ended";
    this.#options.onEnd({ error: lostFileError(`${bucket.name}/${path}`) });
  }

  async #followLayout(layout: number, placement: FilePlacement): Promise<void> {
    const { store, epochs, refresh, clock } = this.#context;
    const { bucket, tracer } = this.#options;
    const sinceMs = clock.nowMs();
    try {
      // A replica that refuses a vote of its own layout has closed or left the vote's epoch.
      const lacksEpoch =
        layout === placement.layout && epochs.of(bucket.id) === this.#epoch && !epochs.pauseOf(bucket.id);
      if (store.view.layoutNumber < layout || lacksEpoch) await refresh();
      const pause = epochs.pauseOf(bucket.id);
      if (pause) await pause;
      tracer?.restarted(clock.nowMs() - sinceMs, layout);
    } catch (thrown) {
      if (!this.ended) this.#fail(...this.#staleError, thrown);
      return;
    }
    if (!this.ended) this.start();
  }

  get #staleError(): ["unknown_outcome" | "unavailable", string] {
    const code = this.#mayHaveRun ? "unknown_outcome" : "unavailable";
    return [
      code,
      "the replicas follow a newer layout, which this DataNode could not get from the SuperNode; try again",
    ];
  }

  #fail(code: QuorumError["code"], message: string, cause?: unknown): void {
    this.#state = "ended";
    this.#options.onEnd({ error: new QuorumError({ code, message, cause }) });
  }
}
