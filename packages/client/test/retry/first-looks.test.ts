import { expect, test } from "@jest/globals";
import { FirstLooks } from "../../src/retry/first-looks.js";

test("a few files are read first, each once, and again after the cluster has changed", () => {
  const looks = new FirstLooks();
  const names = Array.from({ length: 100 }, (_, index) => `box/${index}`);
  const taken = (revision) => [names[0], ...names].filter((name) => looks.take(name, { revision }));
  expect([taken(1), taken(1), taken(2)]).toEqual([names.slice(0, 32), [], names.slice(0, 32)]);
});
