import { type Clock, inlineBytesMax, QuorumError } from "@quorumfs/core";
import type { WorkloadConfig } from "../config.js";
import { UniqueContent } from "../content/unique-content.js";
import { LiveCounts, type LiveSnapshot } from "../measure/live-counts.js";
import { type Ending, Measurements } from "../measure/measurements.js";
import { fileChooser } from "../plan/distribution.js";
import { fileMix, type Mix, s3Mix, stateQueryMix } from "../plan/mix.js";
import { Plan } from "../plan/plan.js";
import { seededDraw } from "../plan/seeded-random.js";
import { chooseSize } from "../plan/size-range.js";
import { type Drive, drive } from "./drive.js";
import { Executor, KnownFiles } from "./executor.js";
import { FileSpace } from "./file-space.js";
import { Recorder } from "./recorder.js";
import type { Runner, RunnerProgress, RunnerResult } from "./runner.js";
import { concurrencyOf, operationsOf, rateOf, type Share } from "./share.js";
import type { Target } from "./target.js";

/** Concurrent writes while preparing files: enough to fill every batch. */
const prepareConcurrency = 256;

export interface LocalRunnerOptions {
  readonly share: Share;
  readonly connect: () => Promise<Target & AsyncDisposable>;
  /** A machine-wide clock, because the histories of several processes are merged. */
  readonly clock: Clock;
}

/** A runner in this process. */
export class LocalRunner implements Runner {
  readonly #options: LocalRunnerOptions;
  readonly #files: FileSpace;
  readonly #recorder: Recorder | undefined;
  readonly #knownFiles = new KnownFiles();
  #target: (Target & AsyncDisposable) | undefined;
  #executor: Executor | undefined;
  #drive: Drive | undefined;
  #stopped = false;
  #filesPrepared = 0;
  #measurements: Measurements | undefined;
  readonly #liveCounts = new LiveCounts();

  constructor(options: LocalRunnerOptions) {
    this.#options = options;
    const { config, runId, process } = options.share;
    this.#files = new FileSpace({ bucket: config.bucket, runId, files: config.files });
    this.#recorder = config.verify
      ? new Recorder({ clock: options.clock, client: `process ${process + 1}` })
      : undefined;
  }

  async prepare(): Promise<void> {
    const { share, connect, clock } = this.#options;
    const { config, runId, process } = share;
    this.#target = await connect();
    const queries = config.mode === "state-query" && "nodes" in this.#target ? this.#target : undefined;
    const nodes = (await queries?.nodes({ timeoutMs: config.timeoutMs })) ?? [];
    this.#executor = new Executor({
      target: this.#target,
      files: this.#files,
      content: new UniqueContent({ draw: seededDraw(config.seed), contentBytesMax: inlineBytesMax }),
      knownFiles: this.#knownFiles,
      clock,
      stampPrefix: `${runId}.${process.toString(36)}.`,
      nodes: nodes.map(({ id }) => id),
      timeoutMs: config.timeoutMs,
      recorder: this.#recorder,
    });
    await this.#writeFiles(this.#executor);
  }

  /** Each of n processes writes every n-th file. A failed write ends the run before it starts. */
  async #writeFiles(executor: Executor): Promise<void> {
    const { config, process } = this.#options.share;
    const draw = seededDraw(config.seed + process);
    let file = process;
    let failure: Exclude<Ending, string> | undefined;
    await this.#runDrive(
      drive({
        next: () => {
          if (file >= config.files || failure !== undefined) return undefined;
          const sizeBytes = chooseSize(config.size, draw);
          const operation = { sequence: file, kind: "put", file, sizeBytes, randomFraction: 0 } as const;
          file += config.processes;
          return operation;
        },
        perform: async (operation) => {
          const { ending } = await executor.execute(operation);
          if (ending === "ok") this.#filesPrepared += 1;
          else if (ending !== "missed") failure ??= ending;
        },
        concurrency: prepareConcurrency,
        ratePerSecond: undefined,
        durationMs: undefined,
        clock: this.#options.clock,
      }),
    );
    if (failure === undefined || this.#stopped) return;
    throw new QuorumError({
      code: failure.code,
      message: `could not create the files for the run: ${failure.message}`,
    });
  }

  async run(): Promise<RunnerResult> {
    const { share, clock } = this.#options;
    const { config } = share;
    const executor = this.#executor;
    if (!executor) throw new QuorumError({ code: "internal", message: "a session must be prepared before it runs" });
    const bucket = this.#target?.buckets?.known().find(({ name }) => name === config.bucket);
    const quorums = bucket && { replicas: bucket.replicas, read: bucket.readQuorum, write: bucket.writeQuorum };
    const plan = new Plan({
      mix: mixOf(config),
      chooseFile: fileChooser(config.distribution, config.files),
      size: config.size,
      draw: seededDraw(config.seed + 2 ** 32 * (share.process + 1)),
      operations: operationsOf(share),
    });
    const measurements = new Measurements(clock.nowMs());
    this.#measurements = measurements;
    await this.#runDrive(
      drive({
        next: () => plan.next(),
        perform: async (operation, intendedAt) => {
          this.#liveCounts.recordStart();
          const sample = await executor.execute(operation, intendedAt);
          this.#liveCounts.recordEnd(sample);
          measurements.record(sample);
        },
        concurrency: concurrencyOf(share),
        ratePerSecond: rateOf(share),
        durationMs: config.durationMs,
        clock,
      }),
    );
    return { quorums, measurements: measurements.encode(), history: this.#recorder?.operations ?? [] };
  }

  async #runDrive(running: Drive): Promise<void> {
    this.#drive = running;
    if (this.#stopped) running.stop();
    await running.ended;
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#drive?.stop();
    // Closing the connection cancels the operations that are still pending.
    this.#options.clock.after(this.#options.share.config.stopGraceMs, () => void this.close());
  }

  get progress(): RunnerProgress {
    const measurements = this.#measurements;
    if (!measurements) return { phase: "preparing", done: this.#filesPrepared, failed: 0 };
    return { phase: "running", done: measurements.answered + measurements.failed, failed: measurements.failed };
  }

  get live(): LiveSnapshot {
    return this.#liveCounts.snapshot;
  }

  async close(): Promise<void> {
    this.stop();
    await this.#target?.[Symbol.asyncDispose]();
  }
}

function mixOf({ mode, readRatio, verify, s3, unconditional, withoutDeletes }: WorkloadConfig): Mix {
  if (mode === "state-query") return stateQueryMix;
  return s3 && verify
    ? s3Mix({ readRatio, conditional: !unconditional, hasDeletes: !withoutDeletes })
    : fileMix({ readRatio, conditional: verify });
}
