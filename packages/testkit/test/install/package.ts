/** Tests the package, installed in each way that the README describes. These tests use the npm registry. */
import { existsSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type Folder, typeScript } from "./folder.js";
import type { Installation } from "./installation.js";
import { block, repository } from "./manual/blocks.js";
import { timeoutMs } from "./shell.js";

/** What the package of the last release offered. */
const released = JSON.parse(readFileSync(join(repository, "compat/0.9.0/installed.json"), "utf8"));
const { commands } = released;
const installFromGit = block("README.md", "git+URL");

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
      expect(existsSync(join(installation.package, "docs/guides/OPERATIONS.md"))).toBe(true);
      expect(brokenLinks(installation.package)).toEqual([]);
    });

    test.each(commands)("%s starts without `env -S`, which BusyBox lacks", (command) => {
      const [shebang] = readFileSync(join(installation.prefix, "bin", command), "utf8").split("\n");
      expect(["#!/bin/sh", "#!/usr/bin/env node"]).toContain(shebang);
    });
  });

  describe("installed as a dependency", () => {
    /** npm builds it with the dependencies of the root package alone, as nothing else does. */
    const installedFromGit = installation.further((folder) =>
      folder.run("bash", ["-c", installFromGit.fill({ URL: `file://${installation.gitDirectory}` }).text]),
    );
    /** A link to the global installation spares a third one. */
    const linkedProject = installation.further(async (folder) => {
      await folder.run("npm", ["install", ...typeScript]);
      symlinkSync(installation.package, join(folder.path, "node_modules/quorumfs"));
    });
    let fromGit: Folder;
    let project: Folder;
    let address = "";

    beforeAll(async () => {
      [fromGit, project] = await Promise.all([installedFromGit(), linkedProject()]);
      address = await fromGit.startCluster();
    }, timeoutMs);
    afterAll(() => fromGit?.stopJobs(), timeoutMs);

    test("from a git URL, it provides all commands, and they put and get a file", async () => {
      expect(readdirSync(join(fromGit.path, "node_modules/.bin"))).toEqual(expect.arrayContaining(commands));
      expect(await fromGit.putAndGet(address)).toContain("{");
    });

    test("has the files that services and deployments refer to", () => {
      expect(released.files.filter((path) => !existsSync(join(installation.package, path)))).toEqual([]);
    });

    test.each([
      ["ES modules", []],
      ["CommonJS", ["--no-experimental-require-module"]],
    ])("has its released exports as %s", async (_, flags) => {
      const entries = Object.keys(released.exports);
      const program = "JSON.stringify(process.argv.slice(1).map((entry) => Object.keys(require(entry))))";
      expect(JSON.parse(await project.run("node", [...flags, "-p", program, ...entries]))).toEqual(
        entries.map((entry) => expect.arrayContaining(released.exports[entry])),
      );
    });

    test("runs a JavaScript program, which gets the same classes from require and import", async () => {
      expect(await project.run("node", ["sdk.cjs", address])).toBe("hello true not_found\n");
    });

    test("type-checks a TypeScript program, including library declarations", async () => {
      expect(await project.typeCheck("nodenext", "nodenext")).toBe("");
    });

    test("works in Jest's default setup, which cannot load ES modules", async () => {
      await project.run(join(repository, "node_modules/.bin/jest"), ["--testMatch", "**/*.jest.js"]);
    });
  });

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
