/**
 * Every known difference from MinIO. Any other fails the differential tests. Prefer to mend one; if it has to stay, make
 * its entry so narrow that it hides nothing else.
 */
import { startDifferences } from "./starts/known.js";

export interface Difference {
  /** What QuorumFS does, and what MinIO does instead. */
  readonly what: string;
  readonly why: string;
  /** Set if a program that works with MinIO cannot mind. docs/FROM-MINIO.md shows all other entries. */
  readonly isHarmless?: true;
}

export const differences: readonly Difference[] = [...startDifferences];
