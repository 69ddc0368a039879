/**
 * What somebody does who has only heard of QuorumFS: installs it into an empty folder, without TypeScript, pnpm or a clone, and
 * does the main job. It asks the npm registry, and what is installed from git is the last commit.
 */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { Folder, type Ran } from "./folder.js";

const clone = fileURLToPath(new URL("../../../../", import.meta.url));
const commands = [
  "quorumfs",
  "quorumfs-catalog",
  "quorumfs-datanode",
  "quorumfs-local",
  "quorumfs-s3",
  "quorumfs-supernode",
  "quorumfs-workload",
];
const timeoutMs = 600_000;

const tarballs = mkdtempSync(join(tmpdir(), "quorumfs-tarballs-"));
const tarballOf = (start: RegExp): string => {
  const name = readdirSync(tarballs).find((file) => start.test(file));
  if (name === undefined) throw new Error(`nothing in ${tarballs} matches ${start.source}`);
  return join(tarballs, name);
};

beforeAll(async () => {
  await using folder = await Folder.make();
  succeeded(await folder.run(process.execPath, [join(clone, "scripts/pack.mjs"), tarballs]));
}, timeoutMs);
afterAll(() => rmSync(tarballs, { recursive: true, force: true }));

function succeeded(ran: Ran): string {
  if (ran.code !== 0) throw new Error(`ended with ${ran.code}:\n${ran.stdout}\n${ran.stderr}`);
  return ran.stdout;
}

/** Puts and gets a file by the command line. */
async function putAndGet(folder: Folder, address: string, node?: string): Promise<void> {
  const at = ["--endpoint", address];
  succeeded(await folder.run("quorumfs", ["put", ...at, "package.json", "files/package.json"], node));
  expect(succeeded(await folder.run("quorumfs", ["cat", ...at, "files/package.json"], node))).toContain("{");
}

describe("installed from a tarball", () => {
  let folder: Folder;
  let address = "";

  beforeAll(async () => {
    folder = await Folder.make();
    const others = ["typescript@5.9", "@types/node@20", "jest@30", "vitest@4"];
    succeeded(await folder.run("npm", ["install", tarballOf(/^quorumfs-\d/), ...others]));
    address = await folder.startCluster();
  }, timeoutMs);
  afterAll(async () => folder[Symbol.asyncDispose]());

  test("there are all commands", () => {
    expect(readdirSync(join(folder.path, "node_modules/.bin"))).toEqual(expect.arrayContaining(commands));
  });

  test("put and get by the command line", () => putAndGet(folder, address), timeoutMs);

  test("a workload that is checked", async () => {
    const args = ["--endpoint", address, "--ops", "500", "--files", "20", "--verify"];
    expect(succeeded(await folder.run("quorumfs-workload", args))).toContain("linearizable: yes");
  });

  test.each(["sdk.mjs", "sdk.cjs"])("a program in JavaScript: %s", async (program) => {
    expect(succeeded(await folder.run("node", [program, address]))).toBe("hello true not_found\n");
  });

  test.each([
    ["nodenext", "nodenext"],
    ["node16", "node16"],
    ["esnext", "bundler"],
    ["commonjs", "node10"],
  ])("a program in TypeScript whose declarations are checked too: %s, %s", async (module, moduleResolution) => {
    const options = { strict: true, target: "es2022", skipLibCheck: false, module, moduleResolution };
    const flags = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
    expect(await folder.run("tsc", ["--noEmit", ...flags, "typed.ts"])).toMatchObject({ code: 0, stdout: "" });
  });

  test("Jest as it is set up by default, which cannot load ES modules", async () => {
    succeeded(await folder.run("jest", ["--testMatch", "**/*.jest.js"]));
  });

  test("Vitest", async () => {
    succeeded(await folder.run("vitest", ["run", "--dir", ".", "cluster.vitest.mjs", "--config", "vitest.config.mjs"]));
  });
});

test(
  "installed from git",
  async () => {
    await using folder = await Folder.make();
    succeeded(await folder.run("npm", ["install", `git+file://${clone}`]));
    await putAndGet(folder, await folder.startCluster());
  },
  timeoutMs,
);

test(
  "installed for all, and without OpenTelemetry: npm install -g",
  async () => {
    await using folder = await Folder.make();
    succeeded(await folder.run("npm", ["install", "--global", "--prefix", folder.path, tarballOf(/^quorumfs-\d/)]));
    expect(readdirSync(join(folder.path, "bin"))).toEqual(expect.arrayContaining(commands));
    // prom-client needs the small one.
    const brought = join(folder.path, "lib/node_modules/quorumfs/node_modules/@opentelemetry");
    expect(readdirSync(brought)).toEqual(["api"]);
    expect(succeeded(await folder.run(join(folder.path, "bin/quorumfs"), ["--version"]))).toMatch(/^\d+\.\d+\.\d+\n$/);
  },
  timeoutMs,
);

test(
  "not installed at all: npx --package",
  async () => {
    await using folder = await Folder.make();
    const args = ["--yes", `--package=${tarballOf(/^quorumfs-\d/)}`, "quorumfs", "--version"];
    expect(succeeded(await folder.run("npx", args))).toMatch(/^\d+\.\d+\.\d+\n$/);
  },
  timeoutMs,
);

test(
  "the SDK alone: neither a store nor a command line comes with it",
  async () => {
    await using folder = await Folder.make();
    succeeded(await folder.run("npm", ["install", tarballOf(/^quorumfs-client-/)]));
    const installed = readdirSync(join(folder.path, "node_modules"));
    for (const name of ["lmdb", "winston", "prom-client", "@opentelemetry"]) expect(installed).not.toContain(name);
    const program = 'import { connect } from "@quorumfs/client"; console.log(typeof connect)';
    expect(succeeded(await folder.run("node", ["--input-type=module", "-e", program]))).toBe("function\n");
  },
  timeoutMs,
);

test.each([20, 22, 24])(
  "put and get on Node.js %d",
  async (major) => {
    await using folder = await Folder.make();
    const runtime = `node-${process.platform}-${process.arch}`;
    succeeded(await folder.run("npm", ["install", tarballOf(/^quorumfs-\d/), `${runtime}@${major}`]));
    const node = join(folder.path, "node_modules", runtime, "bin/node");
    expect(succeeded(await folder.run(node, ["--version"]))).toMatch(new RegExp(`^v${major}\\.`));
    await putAndGet(folder, await folder.startCluster(node), node);
  },
  timeoutMs,
);
