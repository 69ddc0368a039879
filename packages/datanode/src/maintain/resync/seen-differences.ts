import { Buffer } from "node:buffer";
import { subRangeCount, SubRangeSet, subRangeDigestsBytes } from "@quorumfs/core";
import type { DigestDifference } from "./compare-digests.js";

const digestBytes = subRangeDigestsBytes / subRangeCount;

/** About 8 MiB per peer. Beyond this limit, sub-ranges are occasionally pulled again. */
const fruitlessMax = 65_536;

/** Remembers earlier comparisons with one peer, to avoid useless pulls. */
export class SeenDifferences {
  /** Sub-ranges that differed in the last comparison, by partition. */
  #lastDifferences = new Map<number, SubRangeSet>();
  /** Both sides' digests of the sub-ranges whose pull found nothing missing. */
  readonly #fruitlessPulls = new Map<number, string>();

  /**
   * Selects the differences to pull. A difference qualifies if the previous comparison found it too, which rules out a
   * write in flight. It is skipped if an earlier pull found nothing and its digests have not changed since.
   *
   * @param options.skipConfirmation treats every difference as seen before
   * @returns `pending` is set if a difference is new, and needs another comparison to confirm it
   */
  confirm(
    differences: readonly DigestDifference[],
    options: { readonly skipConfirmation: boolean },
  ): { readonly confirmed: readonly DigestDifference[]; readonly pending: boolean } {
    const previousDifferences = this.#lastDifferences;
    this.#lastDifferences = new Map();
    const confirmed: DigestDifference[] = [];
    let pending = false;
    for (const difference of differences) {
      const { partition } = difference;
      const worthPulling = [...difference.subRanges].filter((subRange) => !this.#isFruitless(difference, subRange));
      if (worthPulling.length > 0) this.#lastDifferences.set(partition, SubRangeSet.of(worthPulling));
      const confirmedSubRanges = worthPulling.filter(
        (subRange) => options.skipConfirmation || previousDifferences.get(partition)?.has(subRange) === true,
      );
      if (confirmedSubRanges.length > 0)
        confirmed.push({ ...difference, subRanges: SubRangeSet.of(confirmedSubRanges) });
      if (confirmedSubRanges.length < worthPulling.length) pending = true;
    }
    return { confirmed, pending };
  }

  /** Records that pulling these found nothing missing: the peer is behind, or holds obsolete records. */
  markFruitless(differences: readonly DigestDifference[]): void {
    for (const difference of differences) {
      for (const subRange of difference.subRanges) {
        if (this.#fruitlessPulls.size >= fruitlessMax) this.#fruitlessPulls.clear();
        this.#fruitlessPulls.set(keyOf(difference, subRange), digestsOf(difference, subRange));
      }
    }
  }

  /** Call this when the peer has restarted or is up again. */
  forget(): void {
    this.#lastDifferences.clear();
    this.#fruitlessPulls.clear();
  }

  #isFruitless(difference: DigestDifference, subRange: number): boolean {
    return this.#fruitlessPulls.get(keyOf(difference, subRange)) === digestsOf(difference, subRange);
  }
}

function keyOf({ partition }: DigestDifference, subRange: number): number {
  return partition * subRangeCount + subRange;
}

function digestsOf({ ours, theirs }: DigestDifference, subRange: number): string {
  const start = subRange * digestBytes;
  const end = start + digestBytes;
  return Buffer.concat([ours.subarray(start, end), theirs.subarray(start, end)]).toString("latin1");
}
