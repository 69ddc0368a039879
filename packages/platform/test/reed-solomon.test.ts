import { createHash } from "node:crypto";
import { expect, test } from "@jest/globals";
import { parseScheme } from "@quorumfs/core";
import { multiply } from "../src/erasure/galois.js";
import { createScalarWorkspace, createWorkspace, firstFreeByte } from "../src/erasure/multiply-add.js";
import { computeShards } from "../src/index.js";

const numbers = (count) => Array.from({ length: count }, (_, number) => number);
const noise = (bytes, seed) => createHash("shake128", { outputLength: bytes }).update(String(seed)).digest();
const isEqual = (a, b) => Buffer.compare(a, b) === 0;

/** The data shards, followed by their parity shards. */
function encode(scheme, data) {
  const parity = numbers(scheme.parity).map(() => Buffer.alloc(data[0].length, 0xaa));
  computeShards(scheme, new Map(data.entries()), new Map(parity.map((shard, at) => [scheme.data + at, shard])));
  return [...data, ...parity];
}

function rebuilds(scheme, shards, lost) {
  const have = new Map([...shards.entries()].filter(([number]) => !lost.includes(number)).toReversed());
  const want = new Map(lost.map((number) => [number, Buffer.alloc(shards[number].length, 0xaa)]));
  computeShards(scheme, have, want);
  return lost.every((number) => isEqual(want.get(number), shards[number]));
}

function subsets(items, sizeMax) {
  if (sizeMax === 0) return [[]];
  return [[], ...items.flatMap((item, at) => subsets(items.slice(at + 1), sizeMax - 1).map((rest) => [item, ...rest]))];
}

// Computed from the formula by a separate program. Stored shards depend on these never changing.
test.each([
  ["2+1", "fda32f8f3729a23bd066a93adad0cbebd525c98a61753285"],
  ["4+2", "49e842a9c19527b9325b56d1 de0da9059d9e54a8ac4453d5"],
  ["8+3", "5ba2865ff7d1 bc0829cd9574 18b23c8465cf"],
  ["16+8", "fbae0f da2859 87ed35 162f4d 2ecc47 e562a0 60d40a 781006"],
])("%s gives the golden parity shards", (name, golden) => {
  const scheme = parseScheme(name);
  const text = Buffer.from("The quick brown fox jumps over the lazy dog\xff\x80\x00\xfe\x01", "latin1");
  const bytes = text.length / scheme.data;
  const data = numbers(scheme.data).map((number) => text.subarray(number * bytes, (number + 1) * bytes));
  const parity = encode(scheme, data).slice(scheme.data);
  expect(parity.map((shard) => shard.toString("hex")).join(" ")).toBe(golden);
});

test.each(["3x", "2+1", "4+2", "3+5", "8+3", "16+2"])("%s survives any losses up to its parity count", (name) => {
  const scheme = parseScheme(name);
  const shards = encode(
    scheme,
    numbers(scheme.data).map((number) => noise(100, number)),
  );
  const losses = subsets(numbers(shards.length), scheme.parity);
  expect(losses.filter((lost) => !rebuilds(scheme, shards, lost))).toEqual([]);
});

test("an output may overwrite an input", () => {
  const scheme = parseScheme("2+2");
  const [a, b, p, q] = encode(scheme, [noise(100_000, 0), noise(100_000, 1)]);
  computeShards(
    scheme,
    new Map([
      [2, p],
      [3, q],
    ]),
    new Map([
      [0, p],
      [1, q],
    ]),
  );
  expect([isEqual(p, a), isEqual(q, b)]).toEqual([true, true]);
});

test("the widest scheme survives the loss of any eight consecutive shards", () => {
  const scheme = parseScheme("16+8");
  const shards = encode(
    scheme,
    numbers(16).map((number) => noise(20_000, number)),
  );
  const losses = numbers(24).map((first) => numbers(8).map((at) => (first + at) % 24));
  expect(losses.filter((lost) => !rebuilds(scheme, shards, lost))).toEqual([]);
});

test.each([0, 1, 63, 65, 32_768, 32_769, 4 << 20])("with one data shard of %i bytes, each shard is a copy", (bytes) => {
  const content = noise(bytes + 3, 0).subarray(3);
  expect(encode(parseScheme("3x"), [content]).map((shard) => isEqual(shard, content))).toEqual([true, true, true]);
});

test.each([0, 1, 32_768, 39_999])("an input of %i bytes counts as padded with zeros", (bytes) => {
  const scheme = parseScheme("2+2");
  const [first, last] = [noise(40_000, 0), noise(bytes, 1)];
  const shards = encode(scheme, [first, last]);
  const padded = encode(scheme, [first, Buffer.concat([last], first.length)]);
  expect([2, 3].map((number) => isEqual(shards[number], padded[number]))).toEqual([true, true]);
  expect(subsets(numbers(4), 2).filter((lost) => !rebuilds(scheme, shards, lost))).toEqual([]);
});

test("too few shards, or a number outside the scheme, are refused", () => {
  const shards = (...keys) => new Map(keys.map((number) => [number, new Uint8Array(1)]));
  expect(() => computeShards(parseScheme("2+1"), shards(0), shards(1))).toThrow("too few shards");
  expect(() => computeShards(parseScheme("2+1"), shards(0, 1), shards(3))).toThrow("no shard of this number");
});

test.each([
  ["SIMD", createWorkspace],
  ["scalar", createScalarWorkspace],
])("the %s loop computes every product correctly", (_, create) => {
  const workspace = create(512);
  const [source, target] = [firstFreeByte, firstFreeByte + 256];
  workspace.memory.set(numbers(256), source);
  const wrong = numbers(256).filter((factor) => {
    workspace.memory.fill(0x5a, target, target + 256);
    workspace.multiplyAdd(target, source, 256, factor);
    return numbers(256).some((byte) => workspace.memory[target + byte] !== (0x5a ^ multiply(byte, factor)));
  });
  expect(wrong).toEqual([]);
});

test("the SIMD loop is used where the CPU has the instructions", () => {
  expect(String(createWorkspace(0).multiplyAdd)).toContain("[native code]");
});
