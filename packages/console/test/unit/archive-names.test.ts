import { expect, test } from "@jest/globals";
import { ArchiveNames } from "../../src/files/archive-names.js";

/** @param paths in the order of a listing */
function named(paths: readonly string[], size = 0) {
  const changes: string[] = [];
  const names = new ArchiveNames(({ path, name }) => changes.push(`${path} -> ${name}`));
  return { names: paths.map((path) => names.nameOf(path, size)), changes };
}

test("ordinary names stay, also equal ones in different folders", () => {
  const paths = ["50%", "a/", "a/C: notes", "a/a/x", "a/x", "b/a/x", "b/empty/", "x"];
  expect(named(paths)).toEqual({ names: paths, changes: [] });
});

test("a folder beside a file of its name gets another, which counts as one change", () => {
  expect(named(["f/x", "f/x (2)", "f/x.txt", "f/x/", "f/x/a", "f/x/b/c", "f/y"])).toEqual({
    names: ["f/x", "f/x (2)", "f/x.txt", "f/x (3)/", "f/x (3)/a", "f/x (3)/b/c", "f/y"],
    changes: ["f/x/ -> f/x (3)/"],
  });
});

test("a file that has a folder's name and content becomes a file in that folder", () => {
  expect(named(["a/", "a//b"], 1).names).toEqual(["a/%2F", "a/%2F (2)/b"]);
});
