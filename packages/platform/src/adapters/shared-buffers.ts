/**
 * Buffers that other threads can read without a copy, cut from one arena.
 *
 * V8 does not count shared memory when it decides to collect garbage, so separate buffers that a pool drops would pile
 * up. The arena takes real memory only where it has been used, and the lowest free range is used first.
 */
import { assert } from "@quorumfs/core";
import { pageBytes } from "./buffer-pool.js";
import { withinMemoryLimit } from "./memory-limit.js";
import { markReturned } from "./returned-bytes.js";

/** What one client fills and sends at once, and room for the gaps between. */
const arenaBytes = withinMemoryLimit(96 * 2 ** 20);
/** Longer than the hash threads stay, since they keep alive what they have seen. */
const idleMs = 12_000;

export class SharedBuffers {
  /** The ranges that are in use, in order. */
  #ranges: { readonly start: number; readonly end: number }[] = [];
  /** An idle arena is left to the garbage collector, and used again if that has not come yet. */
  #arena: WeakRef<SharedArrayBuffer> | undefined;
  #active: { readonly arena: SharedArrayBuffer; readonly idleTimer: NodeJS.Timeout } | undefined;
  #touchedBytes = 0;

  /** The real memory of an idle arena. A collection would free it, but V8's statistics leave it out. */
  get garbageBytes(): number {
    return !this.#active && this.#ranges.length === 0 && this.#arena?.deref() ? this.#touchedBytes : 0;
  }

  /** Returns an uninitialized buffer; an ordinary one if the arena is full. */
  take(bytes: number): Buffer {
    const { arena, idleTimer } = (this.#active ??= this.#activate());
    idleTimer.refresh();
    const ranges = this.#ranges;
    const length = Math.max(1, Math.ceil(bytes / pageBytes)) * pageBytes;
    let [index, start] = [0, 0];
    for (let next = ranges[0]; next && next.start - start < length; next = ranges[(index += 1)]) start = next.end;
    if (start + length > arenaBytes) return Buffer.allocUnsafeSlow(bytes);
    ranges.splice(index, 0, { start, end: start + length });
    this.#touchedBytes = Math.max(this.#touchedBytes, start + length);
    return Buffer.from(arena, start, bytes);
  }

  /** To be called once for a buffer, when no thread reads it any more. */
  giveBack({ buffer, byteOffset, length }: Uint8Array): void {
    if (!(buffer instanceof SharedArrayBuffer)) return;
    const index = this.#ranges.findIndex(({ start }) => start === byteOffset);
    assert(index >= 0, "a buffer was given back that was not taken");
    this.#ranges.splice(index, 1);
    markReturned(buffer, byteOffset, length);
  }

  #activate() {
    let arena = this.#arena?.deref();
    if (!arena) {
      this.#arena = new WeakRef((arena = new SharedArrayBuffer(arenaBytes)));
      this.#ranges = [];
      this.#touchedBytes = 0;
    }
    return { arena, idleTimer: setTimeout(() => (this.#active = undefined), idleMs).unref() };
  }
}

export const sharedBuffers = new SharedBuffers();

/** Like `target.set`, which copies shared memory word by word, or even byte by byte. `fill` uses memcpy. */
export function copyInto(target: Buffer, bytes: Uint8Array, at: number): void {
  if (bytes.length > 0) target.fill(bytes, at, at + bytes.length);
}
