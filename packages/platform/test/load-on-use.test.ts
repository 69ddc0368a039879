import { expect, jest, test } from "@jest/globals";

test("a file is loaded when an export is first read, or else once the command has run for long", async () => {
  jest.useFakeTimers();
  const { loadingOnUse } = await import("../src/adapters/load-on-use.js");
  const loaded: string[] = [];
  const load = loadingOnUse((name) => {
    if (name === "./chunk-REMOVED.js") throw new Error("no such file");
    if (name === "./chunk-B.js") load("./chunk-C.js");
    loaded.push(name);
    return { name };
  });
  const [first] = ["./chunk-A.js", "./chunk-REMOVED.js", "./chunk-B.js", "node:zlib", "node:fs"].map(load);
  expect(loaded).toEqual(["node:fs"]);
  expect([first["name"], first["name"]]).toEqual(["./chunk-A.js", "./chunk-A.js"]);
  expect(loaded).toEqual(["node:fs", "./chunk-A.js"]);
  jest.advanceTimersByTime(10_000);
  expect(loaded).toEqual(["node:fs", "./chunk-A.js", "./chunk-B.js", "./chunk-C.js"]);
  jest.useRealTimers();
});
