import type { Prefetcher, Table, TableRange } from "@quorumfs/core";
import type { FramedValue } from "./frame.js";
import { latin1, type Layer, type LayerEntry } from "./layer.js";

/** A table with this many rows stays in the page cache, so its count is always exact. */
const exactCountMax = 10_000;

interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** A view of an on-disk table with the in-memory layers applied on top. */
export class LayeredTable implements Table {
  readonly name: string;
  readonly #base: Table;
  /** Returns the layers, newest first. */
  readonly #layers: () => readonly Layer[];

  constructor(base: Table, layers: () => readonly Layer[]) {
    this.name = base.name;
    this.#base = base;
    this.#layers = layers;
  }

  get prefetcher(): Prefetcher | undefined {
    const base = this.#base.prefetcher;
    if (!base) return undefined;
    const isInBase = (key: Uint8Array): boolean => !this.#layers().some((layer) => layer.find(this.name, latin1(key)));
    return { keys: (keys) => base.keys(keys.filter(isInBase)), range: (range, rowsMax) => base.range(range, rowsMax) };
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const layers = this.#layers();
    if (layers.length > 0) {
      const text = latin1(key);
      for (const layer of layers) {
        const entry = layer.find(this.name, text);
        if (entry) return entry.value && bytesOf(entry.value);
      }
    }
    return this.#base.get(key);
  }

  range(range: TableRange): Iterable<Entry> {
    const { reverse = false } = range;
    const base = this.#base.range(range);
    const layers = this.#layers();
    const [newer, older] = layers.map((layer) => layer.within(this.name, range));
    if (!newer) return base;
    const overlay = older ? mergeLayers(newer, older, reverse) : newer;
    const first = overlay.next();
    if (first.done === true) return base;
    const read = ({ key: text, value: framed }: LayerEntry): Entry | undefined => {
      if (!framed) return undefined;
      const key = Buffer.from(text, "latin1");
      // A paused scan may outlive a layer, whose memory is then reused for other frames.
      const value = layers.some((layer) => layer.isReleased) ? this.get(key) : bytesOf(framed);
      return value && { key, value };
    };
    return mergeWithBase({ base, first, overlay, reverse, read });
  }

  /** Costs one lookup per key in the layers, a few thousand at most. Results are cached, except during a checkpoint. */
  count({ mayLag } = { mayLag: false }): number {
    let count = this.#base.count();
    if (mayLag && count > exactCountMax) return count;
    this.#layers().forEach((layer, index, layers) => {
      const below = layers[index + 1];
      for (const entry of layer.entries(this.name)) {
        const existsBelow =
          (layer.isCheckpointing ? undefined : entry.existsBelow) ?? this.#existsInLayerOrBase(entry.key, below);
        entry.existsBelow = existsBelow;
        count += Number(entry.value !== undefined) - Number(existsBelow);
      }
    });
    return count;
  }

  #existsInLayerOrBase(key: string, layer: Layer | undefined): boolean {
    const entry = layer?.find(this.name, key);
    return entry ? entry.value !== undefined : this.#base.get(Buffer.from(key, "latin1")) !== undefined;
  }
}

type Step = IteratorResult<LayerEntry, undefined>;

/** Merges the layers into the base table. Inputs and output are in scan order. */
function* mergeWithBase(options: {
  readonly base: Iterable<Entry>;
  /** The item that was already taken from `overlay`. */
  readonly first: Step;
  readonly overlay: Iterator<LayerEntry, undefined>;
  readonly reverse: boolean;
  /** Returns undefined if the key has been removed. */
  readonly read: (entry: LayerEntry) => Entry | undefined;
}): Generator<Entry> {
  const { base, first, overlay, reverse, read } = options;
  let next = first;
  for (const entry of base) {
    const key = latin1(entry.key);
    let isReplaced = false;
    for (; next.done !== true && hasReached(next.value.key, key, reverse); next = overlay.next()) {
      isReplaced ||= next.value.key === key;
      const layered = read(next.value);
      if (layered) yield layered;
    }
    if (!isReplaced) yield entry;
  }
  for (; next.done !== true; next = overlay.next()) {
    const layered = read(next.value);
    if (layered) yield layered;
  }
}

/** Yields the newest entry of each key, in scan order. */
function* mergeLayers(
  newer: Iterable<LayerEntry>,
  older: Iterator<LayerEntry, undefined>,
  reverse: boolean,
): Generator<LayerEntry, undefined> {
  let below = older.next();
  for (const entry of newer) {
    for (; below.done !== true && hasReached(below.value.key, entry.key, reverse); below = older.next()) {
      if (below.value.key !== entry.key) yield below.value;
    }
    yield entry;
  }
  for (; below.done !== true; below = older.next()) yield below.value;
}

/** Whether a scan at `position` has reached or passed `key`. */
function hasReached(key: string, position: string, reverse: boolean): boolean {
  return key === position || key < position !== reverse;
}

function bytesOf({ frame, start, end }: FramedValue): Uint8Array {
  return Buffer.from(frame.subarray(start, end));
}
