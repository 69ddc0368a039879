import { chmod, stat, utimes } from "node:fs/promises";
import { Readable } from "node:stream";
import { expect, it } from "@jest/globals";
import { bench, cluster, run, useFreshBench } from "../fakes/each-bench.js";

useFreshBench();

async function modeAndTime(name: string): Promise<[number, number]> {
  const { mode, mtimeNs } = await stat(bench.path(name), { bigint: true });
  // To the microsecond: Node.js takes the time as a double, which cannot hold the nanoseconds.
  return [Number(mode) & 0o7777, Number(mtimeNs / 1000n) / 1000];
}

it.each(["get -r", "get -r --resume", "sync"])("%s restores mode and time, but never setuid", async (command) => {
  await cluster.put("files/a", Readable.from([Buffer.from("a")]), {
    attributes: { mode: "104550", mtime: "1500000000.25" },
  });
  await cluster.put("files/b", Readable.from([Buffer.from("b")]), { attributes: { mode: "0", mtime: "yesterday" } });
  expect(await run(`${command} files ~/d`)).toMatchObject({ code: 0 });
  expect(await modeAndTime("d/a")).toEqual([0o550, 1_500_000_000_250]);
  expect((await modeAndTime("d/b"))[0] & 0o700).toBe(0o600);
});

it("sync copies a changed mode and time in either direction, and only once", async () => {
  await bench.write({ "d/a": "a" });
  const lines = ["sync ~/d files", "sync files ~/e"];
  for (const line of lines) await run(line);
  await chmod(bench.path("d/a"), 0o700);
  await utimes(bench.path("d/a"), 1000, 1000);
  for (const line of lines) expect((await run(line)).out).toContain("skip 1 (1 with a new mode or time): 0 B");
  expect(await modeAndTime("e/a")).toEqual([0o700, 1_000_000]);
  for (const line of lines) expect((await run(line)).out).toBe("delete 0, skip 1: 0 B\n");
});

it.each([
  ["put ~/d/a files", []],
  ["put -p ~/d/a files", ["mode", "mtime"]],
  ["sync ~/d files --no-preserve", []],
])("%s stores the attributes %j", async (line, names) => {
  await bench.write({ "d/a": "a" });
  await run(line);
  expect(Object.keys((await cluster.stat("files/a")).file.attributes)).toEqual(names);
});

it.each([
  ["put ~/d/a.html files", "a.html", "text/html"],
  ["sync ~/d files", "a.html", "text/html"],
  ["put ~/d/a.html files/b.css", "b.css", "text/css"],
  ["put ~/d/a.html files/about", "about", "text/html"],
  ["put ~/d/a.html files --attribute content-type=text/plain", "a.html", "text/plain"],
])("%s gives %s the content type %s", async (line, path, type) => {
  await bench.write({ "d/a.html": "a" });
  await run(line);
  expect((await cluster.stat(`files/${path}`)).file.attributes["content-type"]).toBe(type);
});

it("guesses no second content type beside one that is spelled with capitals", async () => {
  await bench.write({ "a.html": "a" });
  await run("put ~/a.html files --attribute Content-Type=text/plain");
  expect((await cluster.stat("files/a.html")).file.attributes).toEqual({ "Content-Type": "text/plain" });
});

it("prints attributes in the same column as the other facts", async () => {
  await bench.write({ "a.txt": "a" });
  expect((await run("put ~/a.txt files")).out).toContain(
    "  durability    fsync\n  attribute     content-type=text/plain\n",
  );
});
