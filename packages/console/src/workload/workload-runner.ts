import type { CancelTimer, Clock, Log, Random } from "@quorumfs/core";
import type { WorkloadProgress, WorkloadRequest, WorkloadRun, WorkloadState, WorkloadView } from "../api/index.js";
import { startWorkloadProcess, type WorkloadExit, type WorkloadProcess } from "../adapters/workload-process.js";
import type { Connection } from "../connection.js";
import { deleteLeftovers } from "./leftovers.js";
import { progressView, readFailure, readProgress, readResult, readRunId } from "./workload-output.js";
import { workloadArguments } from "./workload-request.js";
import type { WorkloadArchive } from "./workload-archive.js";

const finishedMax = 10;
/** A stopped run still needs time to check its history. */
const stopGraceMs = 15_000;
/** At shutdown, nobody is waiting for results. */
const closeGraceMs = 2_000;

const initialProgress: WorkloadProgress = { done: 0, total: null, failed: 0, perSecond: 0, fraction: null };

/** Shared by all users, so that only one workload runs at a time. More would load this machine, not the cluster. */
export interface WorkloadSlot {
  isTaken: boolean;
}

export interface WorkloadRunnerOptions {
  readonly connection: Connection;
  readonly endpoints: readonly string[];
  readonly slot: WorkloadSlot;
  readonly archive: WorkloadArchive;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly onChange: (view: WorkloadView) => void;
}

interface ActiveRun {
  run: WorkloadRun;
  readonly process: WorkloadProcess;
  cancelKill: CancelTimer | undefined;
  /** The generator's own id of the run, once it has reported any progress. */
  runId?: string | undefined;
}

/** Runs the workload generator, one run at a time, and keeps the latest results. */
export class WorkloadRunner {
  readonly #options: WorkloadRunnerOptions;
  #current: ActiveRun | undefined;
  #finished: readonly WorkloadRun[] = [];
  #lastRunId = 0;
  #closed = false;
  /** Resolves when the last run has ended and its files are deleted. */
  #settled = Promise.resolve();
  readonly #cleanupAbort = new AbortController();

  constructor(options: WorkloadRunnerOptions) {
    this.#options = options;
  }

  get view(): WorkloadView {
    return { current: this.#current?.run ?? null, finished: this.#finished };
  }

  /** Adds the runs from before a restart, and those of other SuperNodes' consoles. */
  async refresh(): Promise<void> {
    const stored = await this.#options.archive.load();
    const isKnown = (run: WorkloadRun) => this.#finished.some(({ startedAtMs }) => startedAtMs === run.startedAtMs);
    const newRuns = stored.slice(0, finishedMax).filter((run) => !isKnown(run));
    if (newRuns.length === 0) return;
    this.#lastRunId = Math.max(this.#lastRunId, ...stored.map(({ id }) => id));
    this.#finished = [...this.#finished, ...newRuns]
      .sort((a, b) => b.startedAtMs - a.startedAtMs)
      .slice(0, finishedMax);
    this.#notifyChange();
  }

  /** @returns undefined if a run is already active */
  start(request: WorkloadRequest): WorkloadRun | undefined {
    const { clock, endpoints, connection, slot, log } = this.#options;
    if (slot.isTaken || this.#closed) return undefined;
    const args = workloadArguments(request, endpoints);
    // Without the ticket, the generator cannot renew the session. A provider may end a login that two processes renew.
    const login = connection.login ? { ...connection.login, session: undefined } : false;
    const process = startWorkloadProcess({ args, login, onProgress: (line) => this.#onProgress(line) });
    slot.isTaken = true;
    this.#lastRunId += 1;
    const run: WorkloadRun = {
      id: this.#lastRunId,
      state: "starting",
      request,
      startedAtMs: clock.wallMs(),
      endedAtMs: null,
      progress: initialProgress,
      result: null,
      error: null,
    };
    const current: ActiveRun = { run, process, cancelKill: undefined };
    this.#current = current;
    log.info("console.workload-started", { run: run.id, mode: request.mode });
    this.#settled = process.ended.then((end) => this.#onEnd(current, end));
    this.#notifyChange();
    return run;
  }

  /** @returns the run that is stopping; undefined if none is active */
  stop(): WorkloadRun | undefined {
    const current = this.#current;
    if (!current) return undefined;
    this.#stopWithin(current, stopGraceMs);
    this.#update(current, { state: "stopping" });
    return current.run;
  }

  #stopWithin(current: ActiveRun, graceMs: number): void {
    current.process.stop();
    current.cancelKill?.();
    current.cancelKill = this.#options.clock.after(graceMs, () => current.process.kill());
  }

  #onProgress(line: string): void {
    const current = this.#current;
    if (current) current.runId ??= readRunId(line);
    const progress = readProgress(line);
    if (!current || !progress || current.run.state === "stopping") return;
    const view = progressView(current.run.request, progress);
    const hasRunAllOperations = progress.phase === "running" && view.total !== null && view.done >= view.total;
    this.#update(current, { state: hasRunAllOperations ? "checking" : progress.phase, progress: view });
  }

  async #onEnd(current: ActiveRun, end: WorkloadExit): Promise<void> {
    const { clock, log } = this.#options;
    const result = readResult(end.output) ?? null;
    const state = finalState(current.run.state, end, result !== null);
    // The generator says so if it could not delete its files. After a violation, they are evidence.
    const mayHaveLeftFiles = state !== "done" || end.lastLine !== undefined;
    const cleanupError = mayHaveLeftFiles && result?.linearizable !== false ? await this.#deleteFiles(current) : null;
    current.cancelKill?.();
    const failure =
      state === "failed" &&
      readFailure(end.lastLine ?? `the workload generator exited with code ${end.code ?? "none"}`);
    const error = [failure, cleanupError].filter(Boolean).join("; ") || null;
    const run: WorkloadRun = {
      ...current.run,
      state,
      endedAtMs: clock.wallMs(),
      result,
      error,
    };
    this.#current = undefined;
    this.#options.slot.isTaken = false;
    void this.#options.archive.save(run);
    this.#finished = [run, ...this.#finished].slice(0, finishedMax);
    log.info("console.workload-ended", { run: run.id, state, error });
    this.#notifyChange();
  }

  async #deleteFiles({ run, runId }: ActiveRun): Promise<string | null> {
    if (runId === undefined) return null;
    return deleteLeftovers(this.#options.connection, { ...run.request, runId }, this.#cleanupAbort.signal);
  }

  #update(current: ActiveRun, change: Partial<WorkloadRun>): void {
    current.run = { ...current.run, ...change };
    this.#notifyChange();
  }

  #notifyChange(): void {
    if (!this.#closed) this.#options.onChange(this.view);
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closed = true;
    const current = this.#current;
    if (!current) return;
    this.#stopWithin(current, closeGraceMs);
    this.#update(current, { state: "stopping" });
    const cancel = this.#options.clock.after(closeGraceMs, () => this.#cleanupAbort.abort());
    await this.#settled;
    cancel();
  }
}

function finalState(previousState: WorkloadState, { code }: WorkloadExit, hasResult: boolean): WorkloadState {
  if (previousState === "stopping") return "stopped";
  return code === 0 && hasResult ? "done" : "failed";
}
