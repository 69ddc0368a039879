import type { Ballot } from "./ballot.js";
import type { Value } from "./value.js";

/**
 * A mutation that was planned from an earlier read. It applies only if what it relies on is still true, and is planned
 * again otherwise. All changes to versioned files are updates.
 */
export interface Update {
  readonly kind: "update";
  /**
   * `refuse` ends the mutation for good, like a failed condition. `outdated` ends only this attempt, and leaves no mark.
   *
   * @param erased no erased version of the file had a higher counter
   */
  judge(current: Value | undefined, erased: number): "apply" | "refuse" | "outdated";
  /** The new value, if it is proposed at `ballot`. Called only after `apply`. */
  make(ballot: Ballot): Omit<Value, "ring">;
}
