/**
 * The Reed-Solomon code of shards. Part of the storage format.
 *
 * With k data shards, parity shard s (from k up) is the sum of `data[j] * s / (s xor j)` in GF(256), byte by byte. The
 * factors form a Cauchy matrix, so any k shards determine all others. Its rows are scaled to begin with 1, which makes
 * every shard a plain copy if k is 1.
 */
import { assert, type Scheme, widthOf } from "@quorumfs/core";
import { divide, multiply } from "./galois.js";
import { createWorkspace, firstFreeByte, type Workspace } from "./multiply-add.js";

// Shards are processed in slices that stay in the CPU's cache: one of each input, and one of the output.
const sliceBytes = 32 * 1024;
const inputsMax = 16;
const outputAt = firstFreeByte + inputsMax * sliceBytes;

let workspace: Workspace | undefined;

/**
 * Encodes or decodes: fills each buffer in `wantedShards`, keyed by shard number, with the start of that shard.
 *
 * Each byte depends only on the bytes at the same offset, so the buffers may also be the same range of every shard,
 * and an output may overwrite an input.
 *
 * @param availableShards at least `scheme.data` shards, keyed by number; the lowest numbers are used. An input
 *   that is shorter than an output counts as padded with zeros.
 */
export function computeShards(
  scheme: Scheme,
  availableShards: ReadonlyMap<number, Uint8Array>,
  wantedShards: ReadonlyMap<number, Uint8Array>,
): void {
  assert(scheme.data <= inputsMax, "the scheme has more data shards than the codec has room for");
  assert(availableShards.size >= scheme.data, "too few shards to compute others from");
  const isShard = (number: number) => Number.isInteger(number) && number >= 0 && number < widthOf(scheme);
  assert([...availableShards.keys(), ...wantedShards.keys()].every(isShard), "the scheme has no shard of this number");

  const inputs = [...availableShards].toSorted(([a], [b]) => a - b).slice(0, scheme.data);
  const factorsOf = solve(inputs.map(([number]) => number));
  const outputs = [...wantedShards].map(([number, shard]) => ({ shard, factors: factorsOf(number) }));
  const longest = Math.max(...outputs.map(({ shard }) => shard.length));
  workspace ??= createWorkspace((inputsMax + 1) * sliceBytes);
  const { memory } = workspace;

  for (let offset = 0; offset < longest; offset += sliceBytes) {
    const end = Math.min(longest, offset + sliceBytes);
    for (const [slot, [, shard]] of inputs.entries()) {
      const slice = shard.subarray(offset, end);
      memory.set(slice, inputAt(slot));
      memory.fill(0, inputAt(slot) + slice.length, inputAt(slot) + end - offset);
    }
    for (const { shard, factors } of outputs) {
      const bytes = Math.min(end, shard.length) - offset;
      if (bytes <= 0) continue;
      memory.fill(0, outputAt, outputAt + bytes);
      for (const [slot, factor] of factors.entries()) {
        if (factor !== 0) workspace.multiplyAdd(outputAt, inputAt(slot), bytes, factor);
      }
      shard.set(memory.subarray(outputAt, outputAt + bytes), offset);
    }
  }
}

function inputAt(slot: number): number {
  return firstFreeByte + slot * sliceBytes;
}

/**
 * Returns a function that expresses any shard as a linear combination of the given k shards, and returns its
 * coefficients.
 */
function solve(inputNumbers: readonly number[]): (number: number) => readonly number[] {
  const k = inputNumbers.length;
  const unitVector = (position: number) => inputNumbers.map((_, at) => (at === position ? 1 : 0));
  const dataCoefficients = (s: number) => (s < k ? unitVector(s) : inputNumbers.map((_, j) => divide(s, s ^ j)));

  // Gaussian elimination. A row has k coefficients for the data shards, then k for the given shards. The terms of a
  // pivot row sum to zero, so adding it to another row does not change that row's value.
  const pivots: { readonly column: number; readonly row: readonly number[] }[] = [];
  const eliminate = (start: readonly number[]) =>
    pivots.reduce((row, pivot) => {
      const factor = row[pivot.column] ?? 0;
      return row.map((value, at) => value ^ multiply(pivot.row[at] ?? 0, factor));
    }, start);
  for (const [slot, number] of inputNumbers.entries()) {
    const row = eliminate([...dataCoefficients(number), ...unitVector(slot)]);
    const column = row.findIndex((value) => value !== 0);
    assert(column < k, "any k shards are independent");
    const inverse = divide(1, row[column] ?? 0);
    pivots.push({ column, row: row.map((value) => multiply(value, inverse)) });
  }
  return (number) => eliminate([...dataCoefficients(number), ...inputNumbers.map(() => 0)]).slice(k);
}
