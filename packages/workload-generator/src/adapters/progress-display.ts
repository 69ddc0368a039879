import type { Clock } from "@quorumfs/core";
import { Presets, SingleBar } from "cli-progress";
import type { WorkloadConfig } from "../config.js";
import { formatCount, formatSeconds } from "../report/figures.js";
import type { RunnerProgress } from "../run/runner.js";

const barIntervalMs = 100;
const lineIntervalMs = 2_000;
/** Often enough for a live web page. */
const jsonIntervalMs = 500;

interface View {
  show(progress: RunnerProgress): void;
  close(): void;
}

/**
 * Shows a run's progress on stderr: a bar on a terminal, otherwise a line every two seconds, or JSON lines for
 * programs.
 *
 * @returns a function that stops the display
 */
export function showProgress(options: {
  config: WorkloadConfig;
  progress: () => RunnerProgress & { readonly runId: string };
  clock: Clock;
}): () => void {
  const { progress, clock } = options;
  const { view, intervalMs } = viewFor(options);
  if (!view) return () => undefined;
  let cancel = clock.after(intervalMs, tick);
  function tick(): void {
    view?.show(progress());
    cancel = clock.after(intervalMs, tick);
  }
  return () => {
    cancel();
    view.close();
  };
}

function viewFor(options: { config: WorkloadConfig; progress: () => RunnerProgress; clock: Clock }): {
  view: View | undefined;
  intervalMs: number;
} {
  const { config, progress, clock } = options;
  switch (config.progress) {
    case "none":
      return { view: undefined, intervalMs: lineIntervalMs };
    case "json":
      return { view: new JsonView(clock, progress), intervalMs: jsonIntervalMs };
    case "auto":
      return process.stderr.isTTY
        ? { view: new BarView(config, clock), intervalMs: barIntervalMs }
        : { view: new LineView(clock), intervalMs: lineIntervalMs };
  }
}

/** Operations per second since the last update. */
class RateMeter {
  readonly #clock: Clock;
  #phase: RunnerProgress["phase"] | undefined;
  #lastUpdateMs = 0;
  #lastDoneCount = 0;
  startedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `isNewPhase` is true for the first update of a phase. */
  update({ phase, done }: RunnerProgress): { isNewPhase: boolean; perSecond: number; elapsedMs: number } {
    const nowMs = this.#clock.nowMs();
    const isNewPhase = phase !== this.#phase;
    if (isNewPhase) this.startedMs = nowMs;
    const perSecond = isNewPhase ? 0 : ((done - this.#lastDoneCount) * 1000) / Math.max(1, nowMs - this.#lastUpdateMs);
    this.#phase = phase;
    this.#lastUpdateMs = nowMs;
    this.#lastDoneCount = done;
    return { isNewPhase, perSecond, elapsedMs: nowMs - this.startedMs };
  }
}

class LineView implements View {
  readonly #meter: RateMeter;

  constructor(clock: Clock) {
    this.#meter = new RateMeter(clock);
  }

  show(progress: RunnerProgress): void {
    const { isNewPhase, perSecond, elapsedMs } = this.#meter.update(progress);
    const { phase, done, failed } = progress;
    const rateText = isNewPhase ? "" : `, ${formatCount(perSecond)}/s`;
    process.stderr.write(
      phase === "preparing"
        ? `preparing: ${formatCount(done)} files written${rateText}\n`
        : `running ${formatSeconds(elapsedMs)}: ${formatCount(done)} operations${rateText}, ${formatCount(failed)} failed\n`,
    );
  }

  close(): void {
    // Nothing to clean up.
  }
}

/** One object per line: `runId`, `phase`, `done`, `failed`, `perSecond` and `elapsedMs`. The figures are per phase. */
class JsonView implements View {
  readonly #meter: RateMeter;
  readonly #progress: () => RunnerProgress;

  constructor(clock: Clock, progress: () => RunnerProgress) {
    this.#meter = new RateMeter(clock);
    this.#progress = progress;
  }

  show(progress: RunnerProgress): void {
    const { perSecond, elapsedMs } = this.#meter.update(progress);
    process.stderr.write(`${JSON.stringify({ ...progress, perSecond, elapsedMs })}\n`);
  }

  /** Always reports the final state, however short the run was. */
  close(): void {
    this.show(this.#progress());
  }
}

class BarView implements View {
  readonly #config: WorkloadConfig;
  readonly #meter: RateMeter;
  #bar: SingleBar | undefined;

  constructor(config: WorkloadConfig, clock: Clock) {
    this.#config = config;
    this.#meter = new RateMeter(clock);
  }

  show(progress: RunnerProgress): void {
    const { isNewPhase, perSecond, elapsedMs } = this.#meter.update(progress);
    const { phase, done, failed } = progress;
    const { files, operations, durationMs } = this.#config;
    const isTimed = phase === "running" && operations === undefined;
    const total = phase === "preparing" ? files : (operations ?? durationMs ?? 0);
    const value = isTimed ? Math.min(total, elapsedMs) : done;
    const figures = { phase, done: formatCount(done), pace: formatCount(perSecond), failed: formatCount(failed) };
    if (isNewPhase || !this.#bar) {
      this.close();
      this.#bar = new SingleBar(
        { format: "{phase} {bar} {percentage}% | {done} | {pace}/s | {failed} failed", clearOnComplete: true },
        Presets.shades_classic,
      );
      this.#bar.start(total, value, figures);
    } else this.#bar.update(value, figures);
  }

  close(): void {
    this.#bar?.stop();
    this.#bar = undefined;
  }
}
