import { Buffer } from "node:buffer";
import { type Kept, type RequestMark, type Value, withoutContent } from "@quorumfs/core";
import { GenerationCache } from "../../store/records/generation-cache.js";

// About 1 KiB each with a full ring: 16 MiB in all.
const keptMaxDefault = 16_384;

/** Emptied rather than deleted: a Map that loses and gains an entry with every write is rehashed over and over. */
interface Slot {
  kept: Kept | undefined;
}

/**
 * What this coordinator keeps of the files that it wrote last: with it, the next write to such a file takes one round
 * trip instead of two. The least recently written make room.
 */
export class KeptPromises {
  readonly #slots: GenerationCache<string, Slot>;

  constructor(keptMax: number = keptMaxDefault) {
    this.#slots = new GenerationCache({ entriesMax: keptMax });
  }

  /** Hands out what is kept, once: the next ballot must not be used twice. */
  take(file: string): Kept | undefined {
    const slot = this.#slots.get(file);
    const kept = slot?.kept;
    if (slot) slot.kept = undefined;
    return kept;
  }

  put(file: string, { next, current }: Kept): void {
    const kept = { next, current: lasting(withoutContent(current)) };
    const slot = this.#slots.get(file);
    if (slot) slot.kept = kept;
    else this.#slots.set(file, { kept });
  }

  /** At a new layout: others vote from now on. */
  clear(): void {
    this.#slots.deleteWhere(() => true);
  }
}

/** Without views into messages or records, which would stay in memory as a whole. */
function lasting(value: Value): Value {
  if (!isView(value.etag) && !value.ring.some((mark) => isView(mark.requestId))) return value;
  return { ...value, etag: new Uint8Array(value.etag), ring: value.ring.map(copyOf) };
}

/** Such views are Buffers. Asking a small array for its `buffer` would make V8 allocate one. */
function isView(bytes: Uint8Array): boolean {
  return bytes instanceof Buffer;
}

function copyOf({ requestId, counter }: RequestMark): RequestMark {
  return { requestId: new Uint8Array(requestId), counter };
}
