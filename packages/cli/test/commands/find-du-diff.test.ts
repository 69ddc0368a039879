import { expect, it } from "@jest/globals";
import { bench, cluster, run, useFreshBench } from "../fakes/each-bench.js";

useFreshBench();

const files = { "files/a": "1", "files/a//x.log": "22", "files/a/b/Y.LOG": "333", "files/ab/../n\n.log": "4444" };

it.each([
  ["files/a", ["a", "a//x.log", "a/b/Y.LOG"]],
  ["files --name *.log", ["a//x.log", "ab/../n\n.log"]],
  ["files --iname [xy].log", ["a//x.log", "a/b/Y.LOG"]],
  ["files --min-size 2 --max-size 3", ["a//x.log", "a/b/Y.LOG"]],
  ["files --exclude *.log", ["a", "a/b/Y.LOG"]],
  ["files --newer-than 2999-01-01", []],
  ["files/a/b --older-than 2999-01-01", ["a/b/Y.LOG"]],
])("find %s lists the matching files", async (line, paths) => {
  cluster.seed(files);
  expect(await run(`find ${line} --print0`)).toEqual({
    code: 0,
    err: "",
    out: paths.map((path) => `files/${path}\0`).join(""),
  });
});

it("du lists each directory after its contents", async () => {
  cluster.seed(files);
  const rows = JSON.parse((await run("du files -d 2 -o json")).out) as object[];
  expect(rows.map((row) => Object.values(row).join(" "))).toEqual([
    "files/a// 1 2",
    "files/a/b/ 1 3",
    "files/a/ 2 5",
    "files/ab/../ 1 4",
    "files/ab/ 1 4",
    "files 4 10",
  ]);
});

it("diff compares directories and single files", async () => {
  cluster.seed({ "files/b": "x", "files/c": "c", "files/s/": "", "files/s/same": "s" });
  await bench.write({ "d/a": "a", "d/b": "b", "d/s/same": "s" });
  expect(await run("diff ~/d files")).toMatchObject({ code: 1, out: expect.stringMatching(/^< a\n! b\n> c\n1 only/) });
  expect(await run("diff -q ~/d/b files/b")).toEqual({ code: 1, out: "", err: "" });
  expect(await run("diff files/s/same ~/d/s/same")).toMatchObject({ code: 0 });
});

it.each([
  ["du files/none", 3],
  ["du files -d -1", 2],
  ["find files --name a/b", 2],
  ["find files --name a --name b", 2],
  ["find files --older-than soon", 2],
  ["diff files ~/none", 3],
  ["diff files/none files", 3],
  ["diff files/a files/ab", 2],
  ["tail files/a -n x", 2],
  ["tail files/none", 3],
])("%s exits with %i", async (line, code) => {
  cluster.seed(files);
  expect(await run(line)).toMatchObject({ code });
});
