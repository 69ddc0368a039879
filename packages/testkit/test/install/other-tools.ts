/** The tarball as a dependency, with other versions of npm and TypeScript than in package.ts. */
import { beforeAll, describe, expect, test } from "@jest/globals";
import { type Folder, typeScript } from "./folder.js";
import type { Installation } from "./installation.js";
import { timeoutMs } from "./shell.js";

export function describeOtherTools(installation: Installation): void {
  describe("with other tools", () => {
    const installed = installation.further((empty) =>
      empty.run("npm", ["install", installation.tarball(), ...typeScript, "vitest@4"]),
    );
    let folder: Folder;
    beforeAll(async () => void (folder = await installed()), timeoutMs);

    test.each([
      ["node16", "node16"],
      ["esnext", "bundler"],
      ["commonjs", "node10"],
    ])("type-checks a TypeScript program: %s, %s", async (module, moduleResolution) => {
      expect(await folder.typeCheck(module, moduleResolution)).toBe("");
    });

    test("type-checks it with the defaults of TypeScript 7.1", async () => {
      const compiler = ["--yes", "--package", "typescript@7.1", "tsc"];
      expect(await folder.run("npx", [...compiler, "--noEmit", "--skipDefaultLibCheck", "typed.ts"])).toBe("");
    });

    test("works in Vitest", async () => {
      await folder.run("vitest", ["run", "--dir", ".", "cluster.vitest.mjs", "--config", "vitest.config.mjs"]);
    });

    test(
      "npm 12 packs the same files, within a minute of CPU time",
      async () => {
        const script = `
          npm install --silent --prefix npm-12 npm@12
          ulimit -t 60
          npm-12/node_modules/.bin/npm pack --silent --ignore-scripts ${installation.clone}`;
        const tarball = await folder.run("bash", ["-ec", script]);
        const filesIn = async (path: string) => (await folder.run("tar", ["-tzf", path])).split("\n").sort();
        const files = await filesIn(tarball.trim());
        expect(files).toEqual(await filesIn(installation.tarball()));
        expect(files.filter((path) => /\.map$|\/(testkit|test-support|src|node_modules)\//.test(path))).toEqual([]);
      },
      timeoutMs,
    );
  });
}
