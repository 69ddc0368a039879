import { type Ballot, type Kept, type Register, sameBallot } from "@quorumfs/core";
import { GenerationCache } from "../../store/records/generation-cache.js";

// About 200 bytes each, with the file's name.
const keptMaxDefault = 16_384;

/** Emptied rather than deleted: a Map that loses and gains an entry with every write is rehashed over and over. */
interface Slot {
  chosen: Ballot;
  next: Ballot | undefined;
}

/**
 * The promises that this coordinator got with its last write to each file. With one of them, the next write takes one round
 * trip instead of two. The least recently written files make room.
 *
 * Only ballots are kept. The value that was chosen is in this node's own record, since no ballot ever has two values.
 */
export class KeptPromises {
  readonly #slots: GenerationCache<string, Slot>;

  constructor(keptMax: number = keptMaxDefault) {
    this.#slots = new GenerationCache({ entriesMax: keptMax });
  }

  /**
   * Hands out a promise once: the next ballot must not be used twice.
   *
   * @param readRegister returns what this node's own replica holds of the file
   */
  take(file: string, readRegister: () => Register | undefined): Kept | undefined {
    const slot = this.#slots.get(file);
    const next = slot?.next;
    if (!slot || !next) return undefined;
    slot.next = undefined;
    const register = readRegister();
    return register?.value && sameBallot(register.accepted, slot.chosen)
      ? { next, current: register.value }
      : undefined;
  }

  /** A write quorum has voted at `chosen`, and promised `next`. */
  put(file: string, { chosen, next }: { readonly chosen: Ballot; readonly next: Ballot }): void {
    const slot = this.#slots.get(file);
    if (!slot) return this.#slots.set(file, { chosen, next });
    slot.chosen = chosen;
    slot.next = next;
  }

  /** At a new layout: others vote from now on. */
  clear(): void {
    this.#slots.deleteWhere(() => true);
  }
}
