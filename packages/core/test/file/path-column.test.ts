import { expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { joinPaths, splitPaths } from "../../src/index.js";

test("joined paths split back into the same paths, even if they contain line feeds", async () => {
  const path = fc.string({ unit: fc.constantFrom("\n", "a", "/", "\r", "é"), minLength: 1 });
  await fc.assert(
    fc.property(fc.array(path, { minLength: 1 }), (paths) => {
      expect(splitPaths(joinPaths(paths))).toEqual(paths);
    }),
  );
});

test("paths are joined by line feeds", () => {
  expect(joinPaths(["a", "b/c"])).toBe("a\nb/c");
});
