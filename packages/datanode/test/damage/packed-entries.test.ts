import { expect, test } from "@jest/globals";
import { PackedEntries } from "../../src/salvage/packed-entries.js";

test("entries are found by their beginning, and not by their middle or by spare room", () => {
  const entries = new PackedEntries(6);
  const texts = ["aab--1", "aacaab", "aab--2", ...Array.from({ length: 100 }, (_, index) => `\0\0x${100 + index}`)];
  for (const text of texts) entries.add(Buffer.from(text));
  expect(entries.beginningWith(Buffer.from("aab")).map(String)).toEqual(["aab--1", "aab--2"]);
  expect(entries.beginningWith(Buffer.alloc(3))).toEqual([]);
  expect([...entries.all()].map(String)).toEqual(texts);
});
