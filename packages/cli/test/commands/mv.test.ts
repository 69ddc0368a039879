import { expect, it } from "@jest/globals";
import { cluster, run, useFreshBench } from "../fakes/each-bench.js";

useFreshBench();

const files = { "files/d/x": "1", "files/d/d/x": "2", "files/e/x": "3" };

it.each([
  ["files/e/x files/y", { "files/d/x": "1", "files/d/d/x": "2", "files/y": "3" }],
  ["-r files/d other", { "other/x": "1", "other/d/x": "2", "files/e/x": "3" }],
  ["files/*/x other/n", { "other/n/d/x": "1", "files/d/d/x": "2", "other/n/e/x": "3" }],
  ["-r files other --exclude d", { "files/d/x": "1", "files/d/d/x": "2", "other/e/x": "3" }],
  ["-r files/d other --dry-run", files],
])("mv %s leaves exactly the files %j", async (line, after) => {
  cluster.seed(files);
  expect(await run(`mv ${line} --yes`)).toMatchObject({ code: 0, err: "" });
  expect(cluster.contents).toEqual(after);
});

it.each([
  ["files/d/x files/d/", "both source and target"],
  ["-r files/d files/d/sub", "inside the source"],
  ["-r files/d files", "among the sources"],
  ["files/d/x files/e/x other", "already taken the name"],
  ["files/d/x files/e/x --if-absent", "files/e/x is at version"],
  ["-r files/ other", "has no path"],
  ["files/d/x ./x", "is a local path"],
])("mv %s fails and loses nothing", async (line, message) => {
  cluster.seed(files);
  const { code, err } = await run(`mv ${line}`);
  expect(code).not.toBe(0);
  expect(err).toContain(message);
  expect(Object.values(cluster.contents).sort()).toEqual(["1", "2", "3"]);
});

it("keeps a source that is overwritten during the copy", async () => {
  cluster.seed({ "files/a": "old" });
  cluster.onFragment = () => cluster.seed({ "files/a": "new" });
  expect(await run("mv files/a files/b")).toMatchObject({
    code: 4,
    err: expect.stringContaining("but was not deleted"),
  });
  expect(cluster.contents).toEqual({ "files/a": "new", "files/b": "old" });
});
