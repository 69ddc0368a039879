import { Buffer } from "node:buffer";
import { withinMemoryLimit } from "./memory-limit.js";
import { markReturned } from "./returned-bytes.js";

/** Direct I/O needs addresses, positions and lengths that are multiples of this. */
export const pageBytes = 4096;

/** Common content sizes, plus one page before and one after for the rest of the message. */
const capacities = [64, 256, 1024, 2048, 4096].map((kib) => kib * 1024 + 2 * pageBytes);
/** Smaller buffers are cheap to allocate, and would waste most of a pooled one. */
const pooledBytesMin = 16 * 1024;
/** As much as a client reads ahead. With less, concurrent downloads keep dropping buffers and allocating new ones. */
const idleBytesMax = withinMemoryLimit(64 * 1024 * 1024);
/** Buffers that were not needed for this long are left to the garbage collector. */
const trimEveryMs = 5000;

// TypeScript declares WebAssembly only together with the DOM.
declare const WebAssembly: { Memory: new (pages: { initial: number; maximum: number }) => { buffer: ArrayBuffer } };

/** Without this option, which our servers have, each memory reserves 10 GiB of address space. */
const isWasmMemoryCheap = process.execArgv.includes("--disable-wasm-trap-handler") && "WebAssembly" in globalThis;
const wasmPageBytes = 64 * 1024;
const wasmMemories = new WeakSet<ArrayBufferLike>();

type Lender = Pick<BufferPool, "keep">;

/**
 * Reuses the memory of bulk data. At a gigabyte a second, new buffers would cost a page fault for every 4 KiB, and keep
 * the garbage collector busy.
 */
export class BufferPool {
  static readonly #lenders = new WeakMap<ArrayBufferLike, Lender>();
  readonly #allocate: (bytes: number) => ArrayBufferLike;
  /** `idleSinceTrim` is the number of buffers that have stayed idle since the last trim. The next trim drops them. */
  readonly #sizeClasses = capacities.map((capacity) => ({ capacity, idle: [] as ArrayBufferLike[], idleSinceTrim: 0 }));
  #idleBytes = 0;
  #trimTimer: NodeJS.Timeout | undefined;

  constructor(allocate: (bytes: number) => ArrayBufferLike) {
    this.#allocate = allocate;
  }

  /** Returns an uninitialized buffer. A buffer that is never given back is garbage-collected. */
  take(bytes: number): Buffer {
    const sizeClass = bytes < pooledBytesMin ? undefined : this.#sizeClasses.find(({ capacity }) => capacity >= bytes);
    if (!sizeClass) return Buffer.allocUnsafeSlow(bytes);
    const idle = sizeClass.idle.pop();
    if (idle) this.#idleBytes -= sizeClass.capacity;
    sizeClass.idleSinceTrim = Math.min(sizeClass.idleSinceTrim, sizeClass.idle.length);
    const memory = idle ?? this.#allocate(sizeClass.capacity);
    BufferPool.#lenders.set(memory, this);
    return Buffer.from(memory, 0, bytes);
  }

  /**
   * Returns a buffer to the pool that has lent it, which its last user may not know. If that pool is another
   * thread's, all views of the buffer become empty.
   *
   * @param bytes any view of a buffer that is entirely unused now; memory from outside the pools is ignored
   */
  giveBack({ buffer }: Uint8Array): void {
    const lender = BufferPool.#lenders.get(buffer);
    if (!lender) return;
    BufferPool.#lenders.delete(buffer);
    markReturned(buffer);
    lender.keep(buffer);
  }

  hasLent({ buffer }: Uint8Array): boolean {
    return BufferPool.#lenders.get(buffer) === this;
  }

  /** Makes `giveBack` work for a buffer that was transferred from another thread's pool. */
  borrow(buffer: ArrayBufferLike, lender: Lender): void {
    if (buffer.byteLength >= pooledBytesMin) BufferPool.#lenders.set(buffer, lender);
  }

  /** Takes in a buffer of this pool's kind that nothing refers to. */
  keep(buffer: ArrayBufferLike): void {
    // The allocator may have rounded the size up.
    const sizeClass = this.#sizeClasses.findLast(({ capacity }) => capacity <= buffer.byteLength);
    if (!sizeClass || this.#idleBytes + sizeClass.capacity > idleBytesMax) return;
    sizeClass.idle.push(buffer);
    this.#idleBytes += sizeClass.capacity;
    this.#trimTimer ??= setTimeout(() => this.#trim(), trimEveryMs).unref();
  }

  #trim(): void {
    for (const sizeClass of this.#sizeClasses) {
      this.#idleBytes -= sizeClass.idle.splice(0, sizeClass.idleSinceTrim).length * sizeClass.capacity;
      sizeClass.idleSinceTrim = sizeClass.idle.length;
    }
    if (this.#idleBytes > 0) this.#trimTimer?.refresh();
    else this.#trimTimer = undefined;
  }
}

/**
 * The pool of ordinary, unaligned buffers. Use it for bytes that may be handed to a user's program: aligned buffers are
 * of kinds that some web APIs reject.
 */
export const plainBuffers = new BufferPool((bytes) => Buffer.allocUnsafeSlow(bytes).buffer);

/** The pool of page-aligned buffers, for direct I/O. */
export const alignedBuffers = new BufferPool((bytes) => alignedBuffer(bytes).buffer);

/**
 * Ordinary buffers come from malloc, at any address. V8 maps whole pages for WebAssembly's memories and for resizable
 * buffers. The latter are slow: each `Buffer` on one gets a new hidden class, so no code that meets it stays optimized.
 */
export function alignedBuffer(bytes: number): Uint8Array {
  if (!isWasmMemoryCheap) return new Uint8Array(new ArrayBuffer(bytes, { maxByteLength: bytes }), 0, bytes);
  const pages = Math.ceil(bytes / wasmPageBytes);
  const { buffer } = new WebAssembly.Memory({ initial: pages, maximum: pages });
  wasmMemories.add(buffer);
  return new Uint8Array(buffer, 0, bytes);
}

/** Whether the bytes are known to begin at the start of a page. */
export function isAligned({ buffer, byteOffset }: Uint8Array): boolean {
  return (wasmMemories.has(buffer) || ("resizable" in buffer && buffer.resizable)) && byteOffset % pageBytes === 0;
}
