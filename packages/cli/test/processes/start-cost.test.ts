/** What keeps the start of `quorumfs` cheap. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { installedVersion } from "@quorumfs/platform";
import { clone } from "@quorumfs/test-support";

// An installation of its own, whose cache no other test uses.
const scratch = await temporaryDirectory("quorumfs-test-");
const cache = join(scratch.path, "node_modules/.cache/quorumfs-bytecode");
for (const path of ["package.json", "packages/platform/bin", "packages/cli/bin", "packages/cli/dist/bundle"])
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

function start(args: readonly string[], { preload = "" } = {}) {
  const preloaded = join(scratch.path, "observer.cjs");
  writeFileSync(preloaded, observer + preload);
  const script = join(scratch.path, "packages/cli/bin/quorumfs.js");
  const output = execFileSync(process.execPath, ["--require", preloaded, script, ...args], {
    encoding: "utf8",
    env: {},
  });
  const lines = output.trim().split("\n");
  return { ...JSON.parse(lines.pop()), text: lines.join("\n") };
}

test("only the installation's owner writes to its cache", () => {
  const preload = `process.getuid = () => ${process.getuid() + 1}`;
  expect(start(["--version"], { preload }).text).toBe(installedVersion());
  expect(existsSync(cache)).toBe(false);
});

test("--version, ls and sync do not load the other commands", () => {
  const loadsDoctor = (...args: string[]) => start(args).scripts.some(({ hasDoctor }) => hasDoctor);
  expect([loadsDoctor("--version"), loadsDoctor("ls", "-h"), loadsDoctor("sync", "-h")]).toEqual([false, false, false]);
  expect(loadsDoctor("--help")).toBe(true);
});

function expectNoCompiling(): void {
  const { scripts } = start(["ls", "--help"]);
  expect(scripts.length).toBeGreaterThan(0);
  expect(scripts.filter(({ sourceBytes, cachedBytes }) => cachedBytes < sourceBytes)).toEqual([]);
}

test("a later start compiles nothing, since the bytecode of all functions is cached", () => {
  start(["ls", "--help"]);
  expectNoCompiling();
});

test("a cache that V8 rejects does no harm, and is written anew", () => {
  for (const entry of readdirSync(cache, { withFileTypes: true }))
    if (entry.isFile()) writeFileSync(join(cache, entry.name), Buffer.alloc(4096));
  expect(start(["ls", "--help"]).text).toContain("quorumfs ls");
  start(["ls", "--help"]);
  expectNoCompiling();
});

test("another version of Node.js has bytecode of its own", () => {
  start(["--version"]);
  const preload = `Object.defineProperty(process, "version", { value: "v26.99.0" })`;
  expect(start(["--version"], { preload }).scripts.filter(({ cachedBytes }) => cachedBytes > 0)).toEqual([]);
});

test("a start loads none of the large parts of Node.js that few commands need", () => {
  const { loaded } = start(["cat", "--help"]);
  expect(loaded).toContain("NativeModule net");
  expect(loaded).not.toMatch(/deps\/undici|NativeModule (child_process|zlib|stream\/web)/);
});

test("each shared file can be the first that is loaded, as when the image caches their bytecode", () => {
  const script = `
    const files = fs.globSync("packages/cli/dist/bundle/chunk-*.js");
    for (const file of files) {
      for (const loaded of Object.keys(require.cache)) if (loaded.includes("bundle")) delete require.cache[loaded];
      require("./" + file);
    }
    files.length`;
  expect(Number(execFileSync(process.execPath, ["-p", script], { cwd: scratch.path, env: {} }))).toBeGreaterThan(20);
});

test("a file of the bundle that an upgrade has removed is not taken for a missing file of the user", () => {
  const script = `
    const { requireCached } = require(${JSON.stringify(join(scratch.path, "packages/cli/dist/bundle/compile-cache.js"))});
    try { requireCached("./chunk-REMOVED.js") } catch ({ code, message }) { console.log(JSON.stringify({ code, message })) }`;
  const stdout = execFileSync(process.execPath, ["-e", script], { env: {}, encoding: "utf8" });
  expect(JSON.parse(stdout)).toEqual({ message: expect.stringMatching(/was upgraded; run the command again$/) });
});
