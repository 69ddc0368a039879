/**
 * Decides whether an import may follow what its source has lost or changed. Pure.
 *
 * A store that lacks something cannot say why. It may have been deleted, but the store may also run on an empty volume,
 * lack a drive, or have been restored from a backup, and then the cluster has the only copy. So an import needs proof
 * that the store is the one that it copied from, and even then leaves to an operator what looks like an accident.
 * The date of a bucket is no proof: MinIO gives the year 1 to one that was made with mkdir.
 */
import { countText, QuorumError } from "@quorumfs/core";

/** How many things of one kind were imported, and how many of them the source has lost. */
export interface Tally {
  /** In the plural, such as `accounts`. */
  readonly what: string;
  readonly imported: number;
  readonly lost: number;
  /** Those for which the source has something newer. */
  readonly replaced: number;
  /** What makes even a few losses look like an accident. It completes a sentence that begins with the source. */
  readonly oddity?: string | undefined;
}

export interface Evidence {
  /** MinIO's deployment id; undefined if the source does not tell it. */
  readonly id: string | undefined;
  /** How `id` compares with that of the earlier imports. `unknown` if either is missing. */
  readonly identity: "same" | "other" | "unknown";
  /** Whether the source still has something exactly as it was copied. */
  readonly hasWitness: boolean;
}

/** What the operator has allowed with `--accept-source` and `--accept-losses`. */
export interface Consent {
  readonly sourceId: string | undefined;
  readonly lossesMax: number;
}

/** A loss is massive above this number, however large the bucket is, */
const lossesUsualMax = 1000;
/** and above each of these shares, if it has at least so many things. */
const massiveShares = [
  { share: 0.1, lostMin: 11 },
  { share: 0.5, lostMin: 2 },
];

export function isProven({ id, identity, hasWitness }: Evidence, { sourceId }: Consent): boolean {
  if (id !== undefined && id === sourceId) return true;
  return identity === "same" || (identity === "unknown" && hasWitness);
}

/** @throws QuorumError `precondition_failed` with the flag that lets the import go on */
export function requireContinuity(tallies: readonly Tally[], evidence: Evidence, consent: Consent): void {
  const isSameStore = isProven(evidence, consent);
  if (!isSameStore && evidence.identity === "other")
    throw stop("is another MinIO than the one that was imported from", `--accept-source ${evidence.id}`);
  // Without proof, what is newer there may belong to another store.
  const atStake = tallies.reduce((sum, { lost, replaced }) => sum + lost + (isSameStore ? 0 : replaced), 0);
  if (atStake <= consent.lossesMax) return;
  const flag = `--accept-losses ${atStake}`;
  if (!isSameStore) {
    const things = countText(atStake, "imported thing");
    throw stop(`lacks or has changed ${things}, and nothing proves that it is the store that they came from`, flag);
  }
  const doubts = tallies.flatMap((tally) =>
    isMassive(tally) ? `lacks ${tally.lost} of the ${tally.imported} imported ${tally.what}` : (tally.oddity ?? []),
  );
  if (doubts.length > 0) throw stop(doubts.join(", and "), flag);
  // Many small buckets may each have lost their only object.
  const imported = tallies.reduce((sum, tally) => sum + tally.imported, 0);
  if (isMassive({ imported, lost: atStake })) throw stop(`lacks ${atStake} of the ${imported} imported things`, flag);
}

function isMassive({ imported, lost }: Pick<Tally, "imported" | "lost">): boolean {
  return (
    lost > lossesUsualMax || massiveShares.some(({ share, lostMin }) => lost >= lostMin && lost > imported * share)
  );
}

function stop(finding: string, flag: string): QuorumError {
  const message =
    `the source ${finding}. It may have lost a volume or been restored from a backup, so the import stops, and the ` +
    `cluster keeps what it has. To make the cluster follow the source as it is now, add ${flag}`;
  return new QuorumError({ code: "precondition_failed", message });
}
