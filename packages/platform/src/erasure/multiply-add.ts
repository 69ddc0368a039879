/**
 * The inner loop of erasure coding: `target += factor * source` in GF(256), for 16 bytes at a time.
 *
 * Multiplication distributes over XOR, so a byte's product is the XOR of the products of its two halves. Each half has
 * 16 values, and one SIMD instruction looks up 16 of them in a table of 16 bytes.
 *
 * The WebAssembly module is one short function, so it is assembled here and needs no build step. The opcodes come from
 * the chapter "Binary Format" of the WebAssembly specification. The existing packages take five times as long.
 */
import { multiply } from "./galois.js";

export interface Workspace {
  /** The caller may use this memory from {@link firstFreeByte} on. */
  readonly memory: Uint8Array;
  /** `target` and `source` are offsets in `memory`. `bytes` is rounded up to a multiple of 64, and is not zero. */
  readonly multiplyAdd: (target: number, source: number, bytes: number, factor: number) => void;
}

// The memory begins with a table for each factor: its products with 0x00 to 0x0f, then with 0x00 to 0xf0 in steps of
// 0x10.
const tableBytes = 32;

// Large buffers begin at or just after the start of a page. On AMD Zen, memcpy is several times slower if source and
// target are nearly aligned like that, which doubled the codec's cost. So the caller's memory starts in the middle of a
// page.
export const firstFreeByte = 256 * tableBytes + 2048;

const wasmPageBytes = 64 * 1024;

// TypeScript declares WebAssembly only together with the DOM.
declare const WebAssembly: {
  validate(binary: Uint8Array): boolean;
  Memory: new (limits: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer };
  Module: new (binary: Uint8Array) => object;
  Instance: new (module: object, imports: object) => { readonly exports: Pick<Workspace, "multiplyAdd"> };
};

/** A workspace with at least `freeBytes` for the caller. */
export function createWorkspace(freeBytes: number): Workspace {
  const binary = assemble();
  // WebAssembly SIMD needs SSE 4.1, which the default CPU models of some hypervisors hide.
  if (!WebAssembly.validate(binary)) return createScalarWorkspace(freeBytes);
  const pages = Math.ceil((firstFreeByte + freeBytes) / wasmPageBytes);
  const memory = new WebAssembly.Memory({ initial: pages, maximum: pages });
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(binary), { host: { memory } });
  return { memory: withTables(new Uint8Array(memory.buffer)), multiplyAdd: exports.multiplyAdd };
}

/** The fallback without SIMD, in JavaScript, one byte at a time. */
export function createScalarWorkspace(freeBytes: number): Workspace {
  const memory = withTables(new Uint8Array(firstFreeByte + freeBytes));
  const load = (offset: number) => memory[offset] ?? 0;
  return {
    memory,
    multiplyAdd(target, source, bytes, factor) {
      const table = factor * tableBytes;
      for (let at = 0; at < bytes; at += 1) {
        const byte = load(source + at);
        memory[target + at] = load(target + at) ^ load(table + (byte & 0x0f)) ^ load(table + 16 + (byte >> 4));
      }
    },
  };
}

function withTables(memory: Uint8Array): Uint8Array {
  for (let factor = 0; factor < 256; factor += 1) {
    for (let half = 0; half < 16; half += 1) {
      memory[factor * tableBytes + half] = multiply(factor, half);
      memory[factor * tableBytes + 16 + half] = multiply(factor, half << 4);
    }
  }
  return memory;
}

type Code = readonly number[];

/** LEB128 in two bytes, which is valid for signed and unsigned numbers from 0 to 8,191. */
const integer = (value: number): Code => [0x80 | (value & 0x7f), value >> 7];
const sized = (bytes: Code): Code => [...integer(bytes.length), ...bytes];
const list = (...items: Code[]): Code => [...integer(items.length), ...items.flat()];
const name = (text: string): Code => sized([...Buffer.from(text)]);

// WebAssembly is a stack machine, so each instruction comes after its operands.
const local = {
  get: (index: number): Code => [0x20, index],
  set: (index: number, value: Code): Code => [...value, 0x21, index],
};
const i32 = {
  type: 0x7f,
  const: (value: number): Code => [0x41, ...integer(value)],
  add: (a: Code, b: Code): Code => [...a, ...b, 0x6a],
  mul: (a: Code, b: Code): Code => [...a, ...b, 0x6c],
  lessThan: (a: Code, b: Code): Code => [...a, ...b, 0x49],
};
const simd = 0xfd;
const unaligned = 0;
const v128 = {
  type: 0x7b,
  load: (address: Code, offset: number): Code => [...address, simd, 0x00, unaligned, offset],
  store: (address: Code, offset: number, value: Code): Code => [...address, ...value, simd, 0x0b, unaligned, offset],
  and: (a: Code, b: Code): Code => [...a, ...b, simd, 0x4e],
  xor: (a: Code, b: Code): Code => [...a, ...b, simd, 0x51],
};
const i8x16 = {
  swizzle: (table: Code, indices: Code): Code => [...table, ...indices, simd, 0x0e],
  splat: (byte: Code): Code => [...byte, simd, 0x0f],
};
const i16x8 = {
  shiftRight: (a: Code, bits: Code): Code => [...a, ...bits, simd, ...integer(0x8d)],
};
const end = 0x0b;
/** `loop`, without a result, that ends in `br_if 0`. */
const doWhile = (body: Code[], condition: Code): Code => [0x03, 0x40, ...body.flat(), ...condition, 0x0d, 0, end];

function multiplyAddBody(): Code {
  const { get, set } = local;
  const [target, source, bytes, factor] = [0, 1, 2, 3] as const;
  const [sourceEnd, lowProducts, highProducts, halfMask, input] = [4, 5, 6, 7, 8] as const;
  const locals = list([1, i32.type], [4, v128.type]);

  const table = i32.mul(get(factor), i32.const(tableBytes));
  const lookUp = (products: number, halves: Code) => i8x16.swizzle(get(products), v128.and(halves, get(halfMask)));
  const product = v128.xor(
    lookUp(lowProducts, get(input)),
    lookUp(highProducts, i16x8.shiftRight(get(input), i32.const(4))),
  );
  const step = (offset: number): Code => [
    ...set(input, v128.load(get(source), offset)),
    ...v128.store(get(target), offset, v128.xor(v128.load(get(target), offset), product)),
  ];
  const advance = (pointer: number) => set(pointer, i32.add(get(pointer), i32.const(64)));

  return [
    ...locals,
    ...set(sourceEnd, i32.add(get(source), get(bytes))),
    ...set(lowProducts, v128.load(table, 0)),
    ...set(highProducts, v128.load(table, 16)),
    ...set(halfMask, i8x16.splat(i32.const(0x0f))),
    ...doWhile(
      [step(0), step(16), step(32), step(48), advance(source), advance(target)],
      i32.lessThan(get(source), get(sourceEnd)),
    ),
    end,
  ];
}

function assemble(): Uint8Array {
  const magicAndVersion = [...Buffer.from("\0asm"), 1, 0, 0, 0];
  const sections = { types: 1, imports: 2, functions: 3, exports: 7, code: 10 };
  const section = (id: number, entry: Code): Code => [id, ...sized(list(entry))];
  const functionOfFourIntegers = [0x60, ...list([i32.type], [i32.type], [i32.type], [i32.type]), ...list()];
  const memoryOfAnySize = [0x02, 0x00, 0];
  const firstType = [0];
  const firstFunction = [0x00, 0];
  return Uint8Array.from([
    ...magicAndVersion,
    ...section(sections.types, functionOfFourIntegers),
    ...section(sections.imports, [...name("host"), ...name("memory"), ...memoryOfAnySize]),
    ...section(sections.functions, firstType),
    ...section(sections.exports, [...name("multiplyAdd"), ...firstFunction]),
    ...section(sections.code, sized(multiplyAddBody())),
  ]);
}
