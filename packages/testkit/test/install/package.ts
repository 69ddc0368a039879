/** Tests the package, installed in each way that the README describes. These tests use the npm registry. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeAll, describe, expect, test } from "@jest/globals";
import { isSoak, soakTest } from "@quorumfs/test-support/suite";
import type { Folder } from "./folder.js";
import type { Installation } from "./installation.js";
import { repository } from "./manual/blocks.js";
import { timeoutMs } from "./shell.js";

/** What the package of the last release offered. */
const released = JSON.parse(readFileSync(join(repository, "compat/0.2.0/installed.json"), "utf8"));
const { commands } = released;
/** systems.ts tests the oldest and the newest. */
const otherMajors = isSoak ? [22, 24].filter((major) => !process.version.startsWith(`v${major}.`)) : [];
/** Values of TypeScript's `module` and `moduleResolution`. */
const moduleSettings = [
  ["nodenext", "nodenext"],
  ["node16", "node16"],
  ["esnext", "bundler"],
  ["commonjs", "node10"],
].slice(0, isSoak ? undefined : 1);

async function putAndGet(folder: Folder, address: string, node?: string): Promise<void> {
  const at = ["--endpoint", address];
  await folder.run("quorumfs", ["put", ...at, "package.json", "files/package.json"], node);
  expect(await folder.run("quorumfs", ["cat", ...at, "files/package.json"], node)).toContain("{");
}

/** The relative links in a package's pages whose target is not in the package. */
function brokenLinks(directory: string): readonly string[] {
  const pages = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter(
    (path) => path.endsWith(".md") && !path.includes("node_modules"),
  );
  return pages.flatMap((page) =>
    [...readFileSync(join(directory, page), "utf8").matchAll(/\]\((?!https?:)([^)#\s]+)/g)]
      .filter(([, target = ""]) => !existsSync(join(directory, dirname(page), target)))
      .map(([, target]) => `${page}: ${target}`),
  );
}

export function describePackage(installation: Installation): void {
  describe("installed globally", () => {
    test("provides all commands, and installs no OpenTelemetry package except the one that prom-client needs", () => {
      expect(readdirSync(join(installation.prefix, "bin"))).toEqual(expect.arrayContaining(commands));
      expect(readdirSync(join(installation.package, "node_modules/@opentelemetry"))).toEqual(["api"]);
    });

    test("the package contains every page that its pages link to", () => {
      expect(existsSync(join(installation.package, "docs/OPERATIONS.md"))).toBe(true);
      expect(brokenLinks(installation.package)).toEqual([]);
    });

    test.each(commands)("%s starts without `env -S`, which BusyBox lacks", (command) => {
      const [shebang] = readFileSync(join(installation.prefix, "bin", command), "utf8").split("\n");
      expect(["#!/bin/sh", "#!/usr/bin/env node"]).toContain(shebang);
    });
  });

  describe("installed as a dependency", () => {
    let folder: Folder;
    let address = "";

    const tools = ["typescript@5.9", "@types/node@20", "jest@30", ...(isSoak ? ["vitest@4"] : [])];
    const runtimes = otherMajors.map((major) => `node-${major}@npm:node-${process.platform}-${process.arch}@${major}`);
    const installed = installation.further((empty) =>
      empty.run("npm", ["install", installation.tarball(), ...tools, ...runtimes]),
    );

    beforeAll(async () => {
      folder = await installed();
      address = await folder.startCluster();
    }, timeoutMs);

    test("provides all commands", () => {
      expect(readdirSync(join(folder.path, "node_modules/.bin"))).toEqual(expect.arrayContaining(commands));
    });

    test("has the files that services and deployments refer to", () => {
      expect(released.files.filter((path) => !existsSync(join(folder.path, "node_modules/quorumfs", path)))).toEqual(
        [],
      );
    });

    test.each(Object.keys(released.exports))("%s has its released exports in both module formats", async (name) => {
      for (const flags of [[], ["--no-experimental-require-module"]]) {
        const names = await folder.run("node", [...flags, "-p", `Object.keys(require("${name}")).join()`]);
        expect(names.trim().split(",")).toEqual(expect.arrayContaining(released.exports[name]));
      }
    });

    test("puts and gets a file with the CLI", () => putAndGet(folder, address));

    test("runs a verified workload", async () => {
      const args = ["--endpoint", address, "--ops", "100", "--files", "20", "--verify"];
      expect(await folder.run("quorumfs-workload", args)).toContain("linearizable: yes");
    });

    test.each(["sdk.mjs", "sdk.cjs"])("runs a JavaScript program: %s", async (program) => {
      expect(await folder.run("node", [program, address])).toBe("hello true not_found\n");
    });

    test.each(moduleSettings)(
      "type-checks a TypeScript program, including library declarations: %s, %s",
      async (module, moduleResolution) => {
        // Only TypeScript's own library is left unchecked.
        const checks = { strict: true, skipLibCheck: false, skipDefaultLibCheck: true };
        const options = { ...checks, target: "es2022", module, moduleResolution };
        const flags = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
        expect(await folder.run("tsc", ["--noEmit", "--types", "node", ...flags, "typed.ts"])).toBe("");
      },
    );

    soakTest("type-checks the same program with the defaults of TypeScript 7.1", async () => {
      const compiler = ["--yes", "--package", "typescript@7.1", "tsc"];
      expect(await folder.run("npx", [...compiler, "--noEmit", "--skipDefaultLibCheck", "typed.ts"])).toBe("");
    });

    test("works in Jest's default setup, which cannot load ES modules", async () => {
      await folder.run("jest", ["--testMatch", "**/*.jest.js"]);
    });

    soakTest("works in Vitest", async () => {
      await folder.run("vitest", ["run", "--dir", ".", "cluster.vitest.mjs", "--config", "vitest.config.mjs"]);
    });

    for (const major of otherMajors) {
      test(`puts and gets a file on Node.js ${major}`, async () => {
        const node = join(folder.path, `node_modules/node-${major}/bin/node`);
        expect(await folder.run("node", ["--version"], node)).toMatch(new RegExp(`^v${major}\\.`));
        await putAndGet(folder, await folder.startCluster(node), node);
      });
    }
  });

  test(
    "the last commit can be installed from a git URL, once npm is allowed to use git",
    async () => {
      const folder = await installation.fromGit();
      await putAndGet(folder, await folder.startCluster());
    },
    timeoutMs,
  );

  const sdkAlone = installation.further((folder) =>
    folder.run("npm", ["install", installation.tarball("quorumfs-client")]),
  );

  test(
    "the SDK installs without the storage or CLI dependencies",
    async () => {
      const folder = await sdkAlone();
      const installed = readdirSync(join(folder.path, "node_modules"));
      for (const name of ["lmdb", "winston", "prom-client", "@opentelemetry"]) expect(installed).not.toContain(name);
      const program = 'import { connect } from "@quorumfs/client"; console.log(typeof connect)';
      expect(await folder.run("node", ["--input-type=module", "-e", program])).toBe("function\n");
      expect(brokenLinks(join(folder.path, "node_modules/@quorumfs/client"))).toEqual([]);
    },
    timeoutMs,
  );
}
