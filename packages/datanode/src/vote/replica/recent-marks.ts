import { GenerationCache, type KnownMarks, MarkHistory, ringSizeMax, type Value } from "@quorumfs/core";
import { ringSizeOf } from "../../store/records/recorded-value.js";

// Tracks files that are rewritten within this many other writes. Their histories take at most 30 MB.
const filesMax = 256;

// A file counts as busy after this many writes in quick succession. Its ring still holds all of them at that point, and
// most files never get this far.
const busyHeat = 4;
// Caps the heat, so a busy file keeps its history through this many consecutive pauses, such as contention back-offs.
const heatMax = 16;

interface FileActivity {
  /** How busy the file is. Rises with each write that closely follows the previous one, and falls with any other. */
  heat: number;
  history: MarkHistory | undefined;
}

/**
 * A record has a ring of marks, one for each of the file's recent requests, by which a retry is recognized. For
 * frequently written files, this class keeps more marks than fit in the ring.
 */
export class RecentMarks {
  /** Every file that is overwritten passes through here, so under load an entry lasts only milliseconds. */
  readonly #recent = new GenerationCache<string, FileActivity>({ entriesMax: filesMax });
  /** Files that have reached {@link busyHeat}, until they have cooled down. Only other busy files push them out. */
  readonly #busy = new GenerationCache<string, FileActivity>({ entriesMax: filesMax });

  /** Call when this node has voted for a value that directly follows a chosen one. */
  note(file: string, value: Value): void {
    const ringSize = ringSizeOf(value);
    // The newest mark is not known to be chosen yet, so only those before it are kept.
    if (ringSize <= 1) return;
    // A ring that is not full still holds every mark since the file was created.
    const fromStart = ringSize < ringSizeMax;
    const activity = this.#recordWrite(file);
    // A file that is not busy gets a history only just before its ring fills up, so that its first marks are kept.
    if (activity.heat >= busyHeat) this.#busy.set(file, activity);
    else if (ringSize !== ringSizeMax - 1 && !activity.history) return;
    (activity.history ??= new MarkHistory()).note({ marks: value.ring.slice(0, -1), fromStart });
  }

  /** Undefined if nothing is known beyond the ring. */
  of(file: string): KnownMarks | undefined {
    return (this.#busy.get(file) ?? this.#recent.get(file))?.history;
  }

  #recordWrite(file: string): FileActivity {
    const recent = this.#recent.get(file);
    if (recent) {
      recent.heat = Math.min(heatMax, recent.heat + 1);
      return recent;
    }
    const busy = this.#busy.get(file);
    if (busy) busy.heat -= 1;
    if (busy?.heat === 0) this.#busy.delete(file);
    const activity = busy && busy.heat > 0 ? busy : { heat: 1, history: undefined };
    this.#recent.set(file, activity);
    return activity;
  }
}
