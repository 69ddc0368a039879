/** What keeps the start of `quorumfs` cheap. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { installedVersion } from "@quorumfs/platform";
import { clone, imageNode, pathOf } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";

const testOnNode20 = testWith("node@20.19");
const testOnImageNode = testWith(`node@${imageNode}`);

// An installation of its own, whose cache no other test uses.
const scratch = await temporaryDirectory("quorumfs-test-");
const cache = join(scratch.path, "node_modules/.cache/quorumfs-bytecode");
for (const path of ["package.json", "packages/cli/bin", "packages/cli/dist/bundle"])
  cpSync(join(clone, path), join(scratch.path, path), { recursive: true });
symlinkSync(join(clone, "node_modules"), join(scratch.path, "packages/node_modules"));
afterAll(() => scratch.remove());

const observer = `
  const vm = process.getBuiltinModule("node:vm");
  const scripts = [];
  vm.Script = class extends vm.Script {
    constructor(source, options) {
      super(source, options);
      const cachedBytes = this.cachedDataRejected === false ? options.cachedData.length : 0;
      scripts.push({ sourceBytes: source.length, cachedBytes, hasDoctor: source.includes('names:["doctor"') });
    }
  };
  process.on("exit", () => console.log(JSON.stringify({ scripts, loaded: process.moduleLoadList.join() })));`;

function start(args: readonly string[], { preload = "", node = "node@20.19" } = {}) {
  const preloaded = join(scratch.path, "observer.cjs");
  writeFileSync(preloaded, observer + preload);
  const script = join(scratch.path, "packages/cli/bin/quorumfs.js");
  const output = execFileSync(pathOf(node), ["--require", preloaded, script, ...args], { encoding: "utf8", env: {} });
  const lines = output.trim().split("\n");
  return { ...JSON.parse(lines.pop()), text: lines.join("\n") };
}

testOnNode20("only the installation's owner writes to its cache", () => {
  const preload = `process.getuid = () => ${process.getuid() + 1}`;
  expect(start(["--version"], { preload }).text).toBe(installedVersion());
  expect(existsSync(cache)).toBe(false);
});

testOnNode20("--version, ls and sync do not load the other commands", () => {
  const loadsDoctor = (...args: string[]) => start(args).scripts.some(({ hasDoctor }) => hasDoctor);
  expect([loadsDoctor("--version"), loadsDoctor("ls", "-h"), loadsDoctor("sync", "-h")]).toEqual([false, false, false]);
  expect(loadsDoctor("--help")).toBe(true);
});

function expectNoCompiling(node: string): void {
  start(["ls", "--help"], { node });
  const { scripts } = start(["ls", "--help"], { node });
  expect(scripts.length).toBeGreaterThan(0);
  expect(scripts.filter(({ sourceBytes, cachedBytes }) => cachedBytes < sourceBytes)).toEqual([]);
}

testOnNode20("a later start compiles nothing, since the bytecode of all functions is cached", () =>
  expectNoCompiling("node@20.19"),
);

testOnNode20("a cache that V8 rejects does no harm", () => {
  for (const name of readdirSync(cache)) writeFileSync(join(cache, name), Buffer.alloc(4096));
  expect(start(["--version"]).text).toBe(installedVersion());
});

testOnImageNode("a later start compiles nothing on the image's Node.js either", () =>
  expectNoCompiling(`node@${imageNode}`),
);

testOnImageNode("a start loads none of the large parts of Node.js that few commands need", () => {
  const { loaded } = start(["cat", "--help"], { node: `node@${imageNode}` });
  expect(loaded).toContain("NativeModule net");
  expect(loaded).not.toMatch(/deps\/undici|NativeModule (child_process|zlib|stream\/web)/);
});
