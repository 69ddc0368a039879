import { readFileSync } from "node:fs";
import { expect, it } from "@jest/globals";
import { bench, run, useFreshBench } from "../fakes/each-bench.js";

useFreshBench();

const sample = { "config/quorumfs/contexts.json": readFileSync(new URL("../samples/contexts.json", import.meta.url)) };

it.each([
  ["", {}, "prod (s1:7000, s2:7000)"],
  ["", { QUORUMFS_CONTEXT: "backup" }, "backup (b1:7000)"],
  ["", { QUORUMFS_ENDPOINT: "e:1" }, "no context (e:1)"],
  [" --context backup", { QUORUMFS_ENDPOINT: "e:1" }, "backup (b1:7000)"],
  [" -qe f:1", { QUORUMFS_CONTEXT: "backup" }, "no context (f:1)"],
])("flags %j and environment %j choose %s", async (flags, environment, chosen) => {
  await bench.write(sample);
  expect((await run(`context current${flags}`, { environment })).out).toBe(`${chosen}\n`);
});

it.each(["remove new", "unset"])("has no current context after add, use and %s", async (last) => {
  await run("context add new n:1");
  await run("context use new");
  expect((await run("context")).out).toMatch(/\n\* +new +n:1/);
  expect(JSON.parse((await run("context -o json")).out)).toEqual([{ name: "new", endpoints: ["n:1"], current: true }]);
  await run(`context ${last}`);
  expect((await run("context current")).out).toMatch(/^no context/);
});

it.each([
  ["context add prod x:1", 4],
  ["context add a/b x:1", 2],
  ["context add a x:y", 2],
  ["context use none", 3],
  ["ls --context none", 3],
  ["ls --context prod -e x:1", 2],
])("%s exits with %i", async (line, code) => {
  await bench.write(sample);
  expect(await run(line)).toMatchObject({ code });
});

it("a damaged context file is an error, and does not switch to another cluster", async () => {
  await bench.write({ "config/quorumfs/contexts.json": "{" });
  expect(await run("ls files")).toMatchObject({ code: 2, err: expect.stringContaining("contexts.json is damaged") });
  expect(await run("ls files -e x:1")).toMatchObject({ code: 0 });
});
