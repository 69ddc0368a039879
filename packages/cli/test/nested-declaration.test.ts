import { expect, test } from "@jest/globals";
import { Entry } from "../src/declare/entry.js";

test.each(["[", "{a: ", "- ", "? "])("a megabyte of nested %j is refused", (level) => {
  expect(() => Entry.parse(level.repeat(1e6 / level.length), "f.yaml")).toThrow(
    "f.yaml:1: values are nested too deeply",
  );
});

test("a megabyte of closing brackets is refused at the first", () => {
  expect(() => Entry.parse("]".repeat(1e6), "f.yaml")).toThrow("f.yaml:1: Unexpected");
});

test("brackets in text, and lists side by side, are not nested", () => {
  const value = ["[".repeat(100), ...Array(100).fill([])];
  expect(Entry.parse(JSON.stringify(value), "f.json").value).toEqual(value);
});
