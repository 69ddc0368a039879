import type { Ballot } from "./ballot.js";
import type { Value } from "./value.js";

/**
 * A mutation that was planned from an earlier read. It applies only if what it relies on is still true, and is planned
 * again otherwise. All changes to versioned files are updates.
 */
export interface Update {
  readonly kind: "update";
  /** The new value has the modification time of the one that it replaces. */
  readonly keepsModifiedAt?: boolean;
  /**
   * Decides whether the update applies to the file's current value. `refuse` ends the mutation for good, like a failed
   * condition. `outdated` ends only this attempt and records nothing in the file, so the request can be planned again.
   *
   * @param erased an upper bound on the counters of this file's versions that tombstone collection may have erased
   */
  judge(current: Value | undefined, erased: number): "apply" | "refuse" | "outdated";
  /**
   * The new value, if it is proposed at `ballot`. Called only after `judge` has returned `apply`. The coordinator adds
   * `ring`, the list of the file's most recent requests. It runs in the middle of a vote, and must not throw.
   */
  make(ballot: Ballot): Omit<Value, "ring">;
}
