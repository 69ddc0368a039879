import { expect, test } from "@jest/globals";
import { ciphertextSizeOf, openSealedAttribute, partsKeyOf, sealedAttributeOf } from "@quorumfs/platform";
import { keptParts } from "../../src/transfer/write/append-encrypted.js";

const dataKey = Buffer.alloc(32);
const mib = 2 ** 20;
const sum = (sizes: number[]) => sizes.reduce((a, b) => a + b, 0);

test.each([
  ["lines", (round: number) => 40 + (round % 50), 20],
  ["ever shorter lines", (round: number) => 2000 - round, 20],
  ["large fragments that all differ", (round: number) => 5 * mib + round, 256],
])("appends of %s keep the list of parts short, and rewrite each byte only a few times", (_, sizeIn, partsMax) => {
  let [runs, total, written, longest] = [[], 0, 0, 0];
  for (let round = 0; round < 1500; round += 1) {
    const kept = keptParts(runs, sizeIn(round));
    total += sizeIn(round);
    const parts = [...kept, { number: kept.length, size: total - sum(kept.map(({ size }) => size)) }];
    written += parts.at(-1).size;
    longest = Math.max(longest, parts.length);
    const attributes = sealedAttributeOf(partsKeyOf(dataKey), { parts });
    const size = sum(parts.map((part) => ciphertextSizeOf(part.size)));
    runs = openSealedAttribute({ name: "log", size, attributes }, dataKey).parts;
  }
  expect(longest).toBeLessThanOrEqual(partsMax);
  expect(written / total).toBeLessThan(12);
});

test("an upload in parts is rewritten only if it has no room for another", () => {
  expect(keptParts([{ size: 5 * mib, count: 9999, step: 1 }], 1)).toHaveLength(9999);
  expect(keptParts([{ size: 5 * mib, count: 10_000, step: 1 }], 1).length).toBeLessThan(10_000);
});
