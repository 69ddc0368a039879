import type { Ballot, Clock } from "@quorumfs/core";
import type { OperationTrace, TraceKind, TraceStep } from "@quorumfs/proto";

// A normal operation has a dozen steps. One that contends for seconds keeps only its first steps.
const stepsMax = 256;

export interface StepDetails {
  readonly node?: number;
  readonly tookMs?: number;
  readonly ballot?: Ballot | undefined;
  readonly detail?: string;
}

/** The steps of an operation, as returned to its client. */
export class TraceSteps {
  readonly #clock: Clock;
  readonly #startedAtMs: number;
  readonly #steps: TraceStep[] = [];
  #droppedSteps = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedAtMs = clock.nowMs();
  }

  add(kind: TraceKind, { node = 0, tookMs = 0, ballot, detail = "" }: StepDetails = {}): void {
    if (this.#steps.length >= stepsMax) {
      this.#droppedSteps += 1;
      return;
    }
    const atUs = toMicroseconds(this.#clock.nowMs() - this.#startedAtMs);
    this.#steps.push({ atUs, kind, node, tookUs: toMicroseconds(tookMs), ballot, detail });
  }

  toMessage(): OperationTrace {
    return { steps: [...this.#steps], leftOut: this.#droppedSteps };
  }
}

function toMicroseconds(ms: number): number {
  return Math.max(0, Math.round(ms * 1000));
}
