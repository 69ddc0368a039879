import { expect, test } from "@jest/globals";
import {
  AuditChainReader,
  type AuditPoint,
  firstAuditPoint,
  sealAuditBlock,
  type SealedBlock,
} from "../../src/index.js";

/** Seals the given groups of lines as a chain of blocks. */
function chainOf(blocks: readonly (readonly string[])[]): readonly Buffer[] {
  let before: AuditPoint = firstAuditPoint;
  return blocks.map((lines, index) => {
    const text = lines.map((line) => `${line}\n`).join("");
    const { bytes, seal } = sealAuditBlock(text, { before, entries: before.entries + lines.length, atMs: index });
    before = seal;
    return bytes;
  });
}

function read(text: Uint8Array, fragmentBytes = text.length): readonly SealedBlock[] {
  const reader = new AuditChainReader(firstAuditPoint.hash);
  const fragments = Array.from({ length: Math.ceil(text.length / fragmentBytes) }, (_, index) =>
    text.subarray(index * fragmentBytes, (index + 1) * fragmentBytes),
  );
  return fragments.flatMap((fragment) => reader.read(fragment));
}

const written = chainOf([['{"at":1}', '{"at":2}'], ['{"at":3,"path":"sealed\\n{"}'], [], ['{"at":4}']]);
const whole = Buffer.concat(written);

test("every block verifies, however the text is split into fragments", () => {
  for (let fragmentBytes = 1; fragmentBytes <= whole.length; fragmentBytes += 1) {
    const blocks = read(whole, fragmentBytes);
    expect(blocks.map(({ seal, isWhole }) => [seal.entries, isWhole])).toEqual([
      [2, true],
      [3, true],
      [3, true],
      [4, true],
    ]);
    expect(blocks.map(({ bytes }) => bytes)).toEqual(written.map(({ length }) => length));
    expect(blocks[0]?.text.toString()).toBe('{"at":1}\n{"at":2}\n');
  }
});

test("changing any byte makes a block fail verification or go missing", () => {
  for (let at = 0; at < whole.length; at += 1) {
    const edited = Buffer.from(whole);
    edited[at] = (edited[at] ?? 0) ^ 1;
    const blocks = read(edited);
    expect([at, blocks.length === 4 && blocks.every(({ isWhole }) => isWhole)]).toEqual([at, false]);
  }
});

test("detects removed and reordered blocks", () => {
  const [a, b, c, d] = written;
  const areWhole = (...blocks: readonly (Buffer | undefined)[]) =>
    read(Buffer.concat(blocks.flatMap((block) => block ?? []))).map(({ isWhole }) => isWhole);
  expect(areWhole(a, c, d)).toEqual([true, false, true]);
  expect(areWhole(b, c, d)).toEqual([false, true, true]);
  expect(areWhole(a, c, b, d)).toEqual([true, false, false, false]);
  expect(areWhole(a, b)).toEqual([true, true]);
});

test("a block whose closing seal is cut short is not returned", () => {
  expect(read(whole.subarray(0, whole.length - 10)).map(({ isWhole }) => isWhole)).toEqual([true, true, true]);
});
