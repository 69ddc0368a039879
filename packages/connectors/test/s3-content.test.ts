import { expect, test } from "@jest/globals";
import { forEachPart, partBytesMin } from "../src/s3/content.js";

test.each([
  { size: 0, announced: 0, parts: [0] },
  { size: 3000, announced: 3000, parts: [3000] },
  { size: 3000, announced: 10, parts: [3000] },
  { size: partBytesMin, announced: 0, parts: [partBytesMin] },
  { size: partBytesMin + 1, announced: 10, parts: [partBytesMin, 1] },
])("$size lent bytes, announced as $announced, reach a slow store as $parts", async ({ size, announced, parts }) => {
  const [content, lent] = [Buffer.alloc(size, "0123456"), Buffer.alloc(1_000_000)];
  const writeTo = async (sink) => {
    for (let at = 0; at < size; at += lent.length) {
      await sink(lent.subarray(0, content.copy(lent, 0, at)));
      lent.fill(0);
    }
  };
  const sent: Buffer[] = [];
  await forEachPart({ writeTo }, announced, async (part, { isLast }) => {
    await new Promise(setImmediate);
    expect(isLast).toBe(sent.push(Buffer.from(part)) === parts.length);
  });
  expect(sent.map(({ length }) => length)).toEqual(parts);
  expect(Buffer.concat(sent).equals(content)).toBe(true);
});
