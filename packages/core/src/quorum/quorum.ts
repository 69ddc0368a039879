import { invalidArgument } from "../errors/invalid-argument.js";
import { requireWholeNumber } from "../units/whole-number.js";

/** How many of a file's replicas must answer a read, and how many must store a write. */
export interface QuorumSettings {
  /** N: replicas of a file. */
  readonly replicas: number;
  /** R: answers that a read or a prepare needs. */
  readonly read: number;
  /** W: votes that make a write chosen. */
  readonly write: number;
}

/** More replicas would cost more than they add in safety. The limit also bounds the memory that a vote needs. */
export const replicasMax = 15;

/** The most failures after which a majority can be left. */
export const survivesMax = (replicasMax - 1) / 2;

/** The smallest group that still has a majority after this many failures. */
export function replicasToSurvive(failures: number): number {
  return 2 * failures + 1;
}

/** Fills in missing quorums: majorities if both are missing, otherwise the smallest one that overlaps the given one. */
export function completeQuorum(settings: { replicas: number; read?: number; write?: number }): QuorumSettings {
  const { replicas } = settings;
  const majority = Math.floor(replicas / 2) + 1;
  const read = settings.read ?? (settings.write === undefined ? majority : replicas - settings.write + 1);
  const write = settings.write ?? (settings.read === undefined ? majority : replicas - settings.read + 1);
  return checkQuorum({ replicas, read, write });
}

/**
 * A bucket's quorums in a group of another size (PROTOCOL.md, "Changing N"). Majorities stay majorities. Otherwise the
 * larger quorum tolerates as many failures as before, and the smaller one is just large enough to overlap it.
 *
 * All nodes must get the same answer, in every release.
 *
 * @param first the quorums that the bucket was created with
 */
export function quorumsFor(first: QuorumSettings, replicas: number): QuorumSettings {
  if (replicas === first.replicas) return first;
  const majority = Math.floor(replicas / 2) + 1;
  const { read, write } = first;
  if (read === write && read === Math.floor(first.replicas / 2) + 1)
    return { replicas, read: majority, write: majority };
  const larger = Math.max(majority, replicas - first.replicas + Math.max(read, write));
  const smaller = replicas - larger + 1;
  return { replicas, read: read < write ? smaller : larger, write: write < read ? smaller : larger };
}

/**
 * The quorums that a bucket was created with, given its published form.
 *
 * @param replicas N, as published with the bucket
 */
export function firstQuorumsOf(
  bucket: {
    readonly readQuorum: number;
    readonly writeQuorum: number;
    /** Published only once N has changed. Until then, the two quorums above are the original ones. */
    readonly firstQuorums?: QuorumSettings | undefined;
  },
  replicas: number,
): QuorumSettings {
  return bucket.firstQuorums ?? { replicas, read: bucket.readQuorum, write: bucket.writeQuorum };
}

/**
 * Refuses settings under which a read could miss an acknowledged write.
 *
 * @throws QuorumError `invalid_argument`, unless 1 ≤ R, W ≤ N ≤ {@link replicasMax} and R + W > N
 */
export function checkQuorum(settings: QuorumSettings): QuorumSettings {
  const { replicas, read, write } = settings;
  requireWholeNumber("N", replicas, { max: replicasMax });
  requireWholeNumber("R", read, { max: replicas });
  requireWholeNumber("W", write, { max: replicas });
  if (read + write <= replicas) {
    throw invalidArgument(
      `R + W must be greater than N, or a read could miss the newest write: ` +
        `R=${read} and W=${write} with N=${replicas}; raise R to ${replicas - write + 1} or W to ${replicas - read + 1}`,
    );
  }
  return { replicas, read, write };
}

/** Drops repeats: thousands of buckets share a few settings. */
export function distinctQuorums(all: readonly QuorumSettings[]): readonly QuorumSettings[] {
  return [...new Map(all.map((one) => [`${one.replicas} ${one.read} ${one.write}`, one])).values()];
}
