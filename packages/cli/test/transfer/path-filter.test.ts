import { symlink } from "node:fs/promises";
import { expect, it } from "@jest/globals";
import { bench, cluster, run, useFreshBench } from "../fakes/each-bench.js";

useFreshBench();

it.each([
  ["--exclude *.js", ["b.txt"]],
  ["--exclude /a.js", ["b.txt", "lib/a.js"]],
  ["--include lib", ["lib/a.js"]],
  ["--include *.js --exclude lib/", ["a.js"]],
  ["--exclude * --include *.js", ["a.js", "lib/a.js"]],
])("%s selects the same files in put, get and rm", async (flags, paths) => {
  await bench.write({ "d/a.js": "", "d/b.txt": "", "d/lib/a.js": "" });
  await run(`put -r ~/d files/p ${flags}`);
  expect(Object.keys(cluster.contents).sort()).toEqual(paths.map((path) => `files/p/${path}`));
  await run("put -r ~/d files/p");
  await run(`get -r files/p ~/got ${flags}`);
  expect(Object.keys(await bench.read("got"))).toEqual(paths);
  await run(`rm -r files/p ${flags}`);
  expect(["a.js", "b.txt", "lib/a.js"].filter((path) => !cluster.files.has(`files/p/${path}`))).toEqual(paths);
});

it("sync neither reads nor deletes files that match the ignore file", async () => {
  await bench.write({
    "d/.quorumfsignore": "# note\r\n.*\r\n*.log\n!keep.log\nvendor/\n",
    "d/a.log": "",
    "d/keep.log": "",
    "d/vendor/x": "",
  });
  await symlink("nowhere", bench.path("d/vendor/link"));
  cluster.seed({ "files/old.log": "", "files/vendor/y": "", "files/old": "" });
  expect(await run("sync ~/d files --delete -v")).toMatchObject({
    code: 0,
    err: expect.stringContaining("excluded vendor/\n"),
  });
  expect(Object.keys(cluster.contents).sort()).toEqual(["files/keep.log", "files/old.log", "files/vendor/y"]);
  expect(await run("sync files ~/d --delete")).toMatchObject({ code: 0, out: "delete 0, skip 1: 0 B\n" });
});

it.each(["--ignore-file ~/missing", "--exclude "])("rm -r %j deletes nothing", async (flags) => {
  cluster.seed({ "files/d/a": "" });
  expect((await run(`rm -r files/d ${flags}`)).code).not.toBe(0);
  expect(cluster.files.size).toBe(1);
});
