import { type KnownMarks, MarkHistory, ringSizeMax, type Value } from "@quorumfs/core";
import { GenerationCache } from "../../store/records/generation-cache.js";
import { ringSizeOf } from "../../store/records/recorded-value.js";

// Files that are written again before so many others are. Their histories take up to 30 MB, if all of them are long.
const filesMax = 256;

// A history begins with this write in a row. The ring still has all of them then, and most files never get that far.
const busyHeat = 4;
// A busy file keeps its history through so many pauses in a row, such as back-offs when two coordinators compete for it.
const heatMax = 16;

interface Seen {
  /** Rises with each write that soon follows another one, and falls with each that does not. */
  heat: number;
  history: MarkHistory | undefined;
}

/** More of the past of the files that are written most, than their rings have room for. */
export class RecentMarks {
  /** Every file that is overwritten passes through here, so under load an entry lasts only milliseconds. */
  readonly #recent = new GenerationCache<string, Seen>({ entriesMax: filesMax });
  /** Files that have reached {@link busyHeat}, until they have cooled down. Only other busy files push them out. */
  readonly #busy = new GenerationCache<string, Seen>({ entriesMax: filesMax });

  /** This node has voted for a value that follows a chosen one. */
  note(file: string, value: Value): void {
    const ringSize = ringSizeOf(value);
    if (ringSize <= 1) return;
    // As long as the ring has room, it has everything. Just before it is full is the last moment to learn how the file began.
    const fromStart = ringSize < ringSizeMax;
    const seen = this.#written(file);
    if (seen.heat >= busyHeat) this.#busy.set(file, seen);
    else if (ringSize !== ringSizeMax - 1 && !seen.history) return;
    (seen.history ??= new MarkHistory()).note({ marks: value.ring.slice(0, -1), fromStart });
  }

  /** Undefined if there is nothing that the ring has not. */
  of(file: string): KnownMarks | undefined {
    return (this.#busy.get(file) ?? this.#recent.get(file))?.history;
  }

  #written(file: string): Seen {
    const recent = this.#recent.get(file);
    if (recent) {
      recent.heat = Math.min(heatMax, recent.heat + 1);
      return recent;
    }
    const busy = this.#busy.get(file);
    if (busy) busy.heat -= 1;
    if (busy?.heat === 0) this.#busy.delete(file);
    const seen = busy && busy.heat > 0 ? busy : { heat: 1, history: undefined };
    this.#recent.set(file, seen);
    return seen;
  }
}
