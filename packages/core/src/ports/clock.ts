import type { Pace } from "../flow/pace.js";
import type { Stalls } from "../time/stalls.js";

/** Cancels a timer; calling it again, or after the timer fired, does nothing. */
export type CancelTimer = () => void;

/**
 * The services' source of time. Production injects the operating system's clock. The simulator injects a virtual one,
 * so that a ten-minute outage takes milliseconds and a seed reproduces a run.
 *
 * The register's safety does not depend on the clock: time only decides when an operation gives up.
 */
export interface Clock {
  /** Milliseconds since an arbitrary start; never goes back. Fractions are meaningful. */
  nowMs(): number;
  /** Milliseconds since 1970 for display (modification times, logs); may jump. */
  wallMs(): number;
  /** Whether `wallMs` is only a guess, by which nothing may expire. Only a clock that others check can tell. */
  readonly isInDoubt?: boolean;
  /** Slows routine work while the process is unused. Without it, all work keeps its intervals. */
  readonly pace?: Pace | undefined;
  /** How late the timers have been. Without it, a stall of this process counts against its peers. */
  readonly stalls?: Stalls | undefined;
  /** Whether periodic work should share its wake-ups. A simulation tries more orders of events without that. */
  readonly alignsTimers?: boolean | undefined;
  /** Runs `action` once after `delayMs`; never keeps a process alive by itself. */
  after(delayMs: number, action: () => void): CancelTimer;
  /**
   * Runs `action` at the end of the current event loop turn, so that work queued in one turn can be sent as one batch.
   */
  endOfTurn(action: () => void): void;
}
