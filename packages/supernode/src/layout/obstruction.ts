/** Decides when an obstructed layout change deserves an event. Pure. */

/** Obstacles that clear up sooner are a normal part of every change. */
const reportAfterMs = 15_000;

export interface ObstacleView {
  readonly change: number;
  readonly obstacles: readonly string[];
  /** The number of remaining moves; the change is not stuck while this changes. */
  readonly progress: number;
}

export class Obstruction {
  #change = 0;
  #progress = -1;
  #sinceMs = 0;
  #isReported = false;

  /** Whether a change is stuck and has been reported. */
  get isReported(): boolean {
    return this.#isReported;
  }

  /**
   * @param observation undefined if no change is in progress
   * @returns the obstacles to report, once each time that a change gets stuck
   */
  update(observation: ObstacleView | undefined, nowMs: number): readonly string[] | undefined {
    const isStuck = observation !== undefined && observation.obstacles.length > 0;
    if (!isStuck || observation.change !== this.#change || observation.progress !== this.#progress) {
      this.#change = observation?.change ?? 0;
      this.#progress = observation?.progress ?? -1;
      this.#sinceMs = nowMs;
      this.#isReported = false;
      return undefined;
    }
    if (this.#isReported || nowMs - this.#sinceMs < reportAfterMs) return undefined;
    this.#isReported = true;
    return observation.obstacles;
  }
}
