import { expect, test } from "@jest/globals";
import { TransientMap } from "../../src/index.js";

test.each([1, 64, 5000])("a transient map keeps its entries while others come and go (%i at a time)", (atOnce) => {
  const map = new TransientMap<number, string>();
  const wrong: number[] = [];
  map.set(-1, "lasting");
  for (let key = 0; key < 20_000; key += 1) {
    map.set(key, `value ${key}`);
    const oldest = key - atOnce;
    if (oldest < 0) continue;
    if (map.get(oldest) !== `value ${oldest}`) wrong.push(oldest);
    map.delete(oldest);
    if (map.has(oldest)) wrong.push(oldest);
  }
  expect(wrong).toEqual([]);
  expect(map.get(-1)).toBe("lasting");
});
