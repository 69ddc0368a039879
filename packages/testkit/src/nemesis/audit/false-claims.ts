/** Judges what the cluster says of its health by evidence that does not come from its health checks. Pure. */

/** How long a claim may outlive the truth. */
export const toleratedMs = 15_000;
/** Two failures that lie further apart say nothing about the time between them. */
const gapMaxMs = 10_000;

/** Finds a health check that stays green while the requests that it stands for fail. */
export class GreenWatch {
  /** Undefined while the check is not green. */
  #greenSinceMs: number | undefined;
  /** The first failure since the last success. */
  #failingSinceMs: number | undefined;
  #lastRequestMs = -Infinity;
  #isReported = false;

  noteCheck(isGreen: boolean, nowMs: number): void {
    this.#greenSinceMs = isGreen ? (this.#greenSinceMs ?? nowMs) : undefined;
  }

  /**
   * A request counts when it ends, so a slow machine is given the time of its first timeout on top.
   *
   * @returns true once for each outage, when the check has hidden it for too long
   */
  noteRequest(isServed: boolean, nowMs: number): boolean {
    const hasGap = nowMs - this.#lastRequestMs > gapMaxMs;
    this.#lastRequestMs = nowMs;
    if (isServed || hasGap) [this.#failingSinceMs, this.#isReported] = [undefined, false];
    if (isServed) return false;
    this.#failingSinceMs ??= nowMs;
    if (this.#isReported || this.#greenSinceMs === undefined) return false;
    return (this.#isReported = nowMs - Math.max(this.#greenSinceMs, this.#failingSinceMs) >= toleratedMs);
  }
}

/** A write that a DataNode lacks, by its own record of the file. */
export interface Lack {
  readonly node: number;
  readonly file: string;
  readonly acknowledgedAtMs: number;
}

/** Finds a DataNode that is said to be in sync although it lacks a write from long ago. */
export class SyncWatch {
  /** For each node, how many rounds in a row have contradicted its claim. */
  #rounds = new Map<number, number>();

  /**
   * @param round.inSync the nodes that were said to be up and in sync at `claimedAtMs`
   * @param round.lacks as found after that
   * @returns one lack for each false claim, once. That takes two rounds, since a claim may be a heartbeat old
   */
  noteRound(round: {
    readonly inSync: readonly number[];
    readonly claimedAtMs: number;
    readonly lacks: readonly Lack[];
  }): readonly Lack[] {
    const { inSync, claimedAtMs, lacks } = round;
    const oldLacks = lacks.filter(({ acknowledgedAtMs }) => claimedAtMs - acknowledgedAtMs >= toleratedMs);
    const contradictions = inSync.flatMap((id) => oldLacks.find(({ node }) => node === id) ?? []);
    this.#rounds = new Map(contradictions.map(({ node }) => [node, (this.#rounds.get(node) ?? 0) + 1]));
    return contradictions.filter(({ node }) => this.#rounds.get(node) === 2);
  }
}
