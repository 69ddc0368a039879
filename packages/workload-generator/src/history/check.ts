import { QuorumError } from "@quorumfs/core";
import type { Operation } from "./operation.js";
import { makeProblem } from "./problem.js";
import { hasLinearization } from "./search.js";
import { shrink } from "./shrink.js";

export type Verdict =
  | { readonly ok: true }
  | {
      readonly ok: false;
      /** The first file, in order of appearance, whose history is not linearizable. */
      readonly file: string;
      /**
       * The operations on it that contradict each other regardless of all others, in order of start; `formatTimeline`
       * shows them. The set is minimal, unless the history was too long to shrink completely.
       */
      readonly minimal: readonly Operation[];
    };

/**
 * Checks whether a history is linearizable, with one register per file: every operation must appear to take effect at
 * one instant between its start and its end (Herlihy and Wing 1990). The check is exact, with no false positives or
 * negatives.
 *
 * Takes time linear in the number of operations if reads and writes carry versions, or values are unique.
 *
 * @param history in any order; every file starts absent.
 * @throws QuorumError `resource_exhausted` if writes share values, carry no versions, and overlap so much that there
 *   are too many orders to try
 */
export function checkLinearizable(history: readonly Operation[]): Verdict {
  for (const [file, operations] of Map.groupBy(history, ({ file }) => file)) {
    if (!isLinearizable(operations, memoryMax))
      return { ok: false, file, minimal: shrink(operations, violationFinder()) };
  }
  return { ok: true };
}

// The size limit of the search's cache of dead ends, in characters of its string keys. Without versions or unique
// values the problem is NP-complete, so a history that needs more would not be decided with ten times as much either.
const memoryMax = 200_000_000;

// The memory limit for each check during shrinking. It is lower because shrinking runs thousands of checks, and a case
// that needs more would be too complex to serve as an explanation.
const trialMemoryMax = 20_000_000;
// Each such trial takes seconds.
const undecidedTrialsMax = 5;

function isLinearizable(operations: readonly Operation[], limit: number): boolean {
  const problem = makeProblem(operations);
  return problem !== undefined && hasLinearization(problem, limit);
}

/** Tells whether a violation is found within the trial limit. It finds none once several trials have exceeded that. */
function violationFinder(): (operations: readonly Operation[]) => boolean {
  let undecided = 0;
  return (operations) => {
    try {
      return undecided < undecidedTrialsMax && !isLinearizable(operations, trialMemoryMax);
    } catch (error) {
      if (QuorumError.from(error).code !== "resource_exhausted") throw error;
      undecided += 1;
      return false;
    }
  };
}
