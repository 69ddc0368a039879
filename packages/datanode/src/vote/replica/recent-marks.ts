import { type KnownMarks, MarkHistory, ringSizeMax, type Value } from "@quorumfs/core";
import { GenerationCache } from "../../store/records/generation-cache.js";
import { ringSizeOf } from "../../store/records/recorded-value.js";

// Files that are written again before so many others are. Their histories take up to 30 MB, if all of them are long.
const filesMax = 256;

// A history begins with this write in a row. The ring still has all of them then, and most files never get that far.
const writesMin = 4;

interface Seen {
  writes: number;
  history: MarkHistory | undefined;
}

/** More of the past of the files that are written most, than their rings have room for. */
export class RecentMarks {
  readonly #files = new GenerationCache<string, Seen>({ entriesMax: filesMax });

  /** This node has voted for a value that follows a chosen one. */
  note(file: string, value: Value): void {
    const ringSize = ringSizeOf(value);
    // As long as the ring has room, it has everything; the last moment to learn how the file began.
    if (ringSize < ringSizeMax - 1) return;
    const fromStart = ringSize < ringSizeMax;
    let seen = this.#files.get(file);
    if (!seen) this.#files.set(file, (seen = { writes: 0, history: undefined }));
    seen.writes += 1;
    if (seen.writes < writesMin && !fromStart && !seen.history) return;
    (seen.history ??= new MarkHistory()).note({ marks: value.ring.slice(0, -1), fromStart });
  }

  /** Undefined if there is nothing that the ring has not. */
  of(file: string): KnownMarks | undefined {
    return this.#files.get(file)?.history;
  }
}
