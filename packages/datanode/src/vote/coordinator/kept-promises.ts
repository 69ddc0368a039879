import { assert, type Ballot, GenerationCache, type Kept, type Register, sameBallot } from "@quorumfs/core";

// About 150 bytes each, with the file's name.
const keptMaxDefault = 16_384;

/**
 * A slot is emptied rather than deleted: a Map that loses and gains an entry with every write is rehashed constantly.
 * It holds numbers rather than ballot objects, which would outlive their write and be moved to V8's old generation.
 */
interface Slot {
  node: Ballot["node"];
  incarnation: number;
  chosenCounter: number;
  /** 0 once the promise has been handed out. */
  nextCounter: number;
}

/**
 * The promises that this coordinator got with its last write to each file. With one, the next write takes one round
 * trip instead of two. The least recently written files are evicted.
 *
 * Only ballots are kept. The chosen value is in this node's own record, which is identified by its ballot.
 */
export class KeptPromises {
  readonly #slots: GenerationCache<string, Slot>;

  constructor(keptMax: number = keptMaxDefault) {
    this.#slots = new GenerationCache({ entriesMax: keptMax });
  }

  /**
   * Hands out a promise once: the next ballot must not be used twice.
   *
   * @param readRegister returns the local replica's record of the file
   */
  take(file: string, readRegister: () => Register | undefined): Kept | undefined {
    const slot = this.#slots.get(file);
    if (!slot || slot.nextCounter === 0) return undefined;
    const chosen = ballotOf(slot, slot.chosenCounter);
    const next = ballotOf(slot, slot.nextCounter);
    slot.nextCounter = 0;
    const register = readRegister();
    return register?.value && sameBallot(register.accepted, chosen) ? { next, current: register.value } : undefined;
  }

  /** The ballot of this coordinator's last write to the file, at which its value was chosen. */
  chosenAt(file: string): Ballot | undefined {
    const slot = this.#slots.get(file);
    return slot && ballotOf(slot, slot.chosenCounter);
  }

  /** Records that a write quorum has voted at `chosen` and promised `next`. */
  put(file: string, { chosen, next }: { readonly chosen: Ballot; readonly next: Ballot }): void {
    const { node, incarnation } = chosen;
    assert(next.node === node && next.incarnation === incarnation, "a vote promises the next ballot of its proposer");
    const slot = this.#slots.get(file);
    if (!slot) {
      this.#slots.set(file, { node, incarnation, chosenCounter: chosen.counter, nextCounter: next.counter });
      return;
    }
    slot.node = node;
    slot.incarnation = incarnation;
    slot.chosenCounter = chosen.counter;
    slot.nextCounter = next.counter;
  }

  /** Called on a layout change, because the voters may differ. */
  clear(): void {
    this.#slots.deleteWhere(() => true);
  }
}

function ballotOf({ node, incarnation }: Slot, counter: number): Ballot {
  return { counter, node, incarnation };
}
