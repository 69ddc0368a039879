/** Which seeds a generator plays, and what becomes of its findings. CONTRIBUTING.md describes the variables. */
import { randomInt } from "node:crypto";
import { isSoak } from "@quorumfs/test-support/suite";

const { SEED, QUORUMFS_TEST_MINUTES, QUORUMFS_TEST_COLLECT } = process.env;

export const isFresh = isSoak || QUORUMFS_TEST_MINUTES !== undefined;
/** If set, a finding is printed without shrinking, and the search goes on. */
export const isCollecting = Boolean(QUORUMFS_TEST_COLLECT);

/** @returns `seeds` yields the fixed ones, whatever `SEED` says; or those from `SEED` on, until the time is over */
export function searchOf({ fixedSeedCount, soakMinutes }: Record<"fixedSeedCount" | "soakMinutes", number>) {
  const freshMs = Number(QUORUMFS_TEST_MINUTES ?? soakMinutes) * 60_000;
  function* seeds(): Generator<number> {
    const endMs = performance.now() + freshMs;
    let seed = isFresh ? Number(SEED ?? randomInt(2 ** 31)) : 1;
    do yield seed++;
    while (isFresh ? performance.now() < endMs : seed <= fixedSeedCount);
  }
  // The time limit leaves room for shrinking.
  return { seeds, timeoutMs: freshMs + 30 * 60_000 };
}
