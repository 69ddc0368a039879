import type { Clock } from "../ports/clock.js";

/** Pure work that takes long. It yields wherever it may be interrupted. */
export type Computation<Result> = Generator<void, Result, void>;

/** Far below the silence after which the other SuperNodes replace their leader. */
const turnMs = 10;

export function computeAtOnce<Result>(computation: Computation<Result>): Result {
  for (;;) {
    const step = computation.next();
    if (step.done) return step.value;
  }
}

/** Lets timers and sockets through meanwhile. */
export async function computeInTurns<Result>(computation: Computation<Result>, clock: Clock): Promise<Result> {
  for (let turnEndsAtMs = clock.nowMs() + turnMs; ;) {
    const step = computation.next();
    if (step.done) return step.value;
    if (clock.nowMs() < turnEndsAtMs) continue;
    await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    turnEndsAtMs = clock.nowMs() + turnMs;
  }
}
