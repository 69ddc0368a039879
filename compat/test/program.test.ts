/**
 * A program written against the last release still behaves the same. The repository's type check ensures that it still
 * compiles. The soak suite also runs it with that release's own SDK.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { build } from "esbuild";
import { buildOnce } from "@quorumfs/test-support";
import { soakTest } from "@quorumfs/test-support/suite";
import { builtRelease } from "./built-release.js";
import { clone, compatDirectory, patienceMs, runNode } from "./clone.js";
import { lastRelease, recorded } from "./recorded.js";

jest.setTimeout(patienceMs);

// Below this folder, so that the program finds our packages as it does in a clone.
const built = join(compatDirectory, "dist");
const directory = mkdtempSync(join(tmpdir(), "quorumfs-compat-"));
const installed = recorded<{ commands: string[]; files: string[]; exports: Record<string, string[]> }>(
  "installed.json",
);

beforeAll(() => void buildOnce());

afterAll(() => {
  for (const path of [built, directory]) rmSync(path, { recursive: true, force: true });
});

test.each(Object.entries({ ...installed.exports, "@quorumfs/client": installed.exports["quorumfs"] }))(
  "%s has its exports",
  (entry, names) => {
    const listing = `console.log(JSON.stringify(Object.keys(await import("${entry}"))))`;
    expect(runNode(["--input-type=module", "--eval", listing])).toEqual(expect.arrayContaining(names));
  },
);

test("the package has every command and deployment file", () => {
  const manifest = JSON.parse(readFileSync(join(clone, "package.json"), "utf8"));
  const deployment = manifest.files
    .filter((folder) => folder.startsWith("deploy/"))
    .flatMap((folder) =>
      readdirSync(join(clone, folder), { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
    )
    // Nobody refers to the inner parts of the chart, or to the tests of the alerts.
    .filter((path) => extname(path) !== "" && !/\/(files|templates)\/|\.test\./.test(path));
  const now = { commands: Object.keys(manifest.bin), files: [...Object.values(manifest.bin), ...deployment.sort()] };
  const { commands, files } = recorded<typeof installed>("installed.json", { ...installed, ...now });
  expect(now).toEqual({ commands: expect.arrayContaining(commands), files: expect.arrayContaining(files) });
});

/** Its clusters are always today's. @param sdk what it imports as the SDK */
async function runProgram(sdk: string): Promise<unknown> {
  const outfile = join(built, "program.mjs");
  await build({
    ...{ entryPoints: [join(compatDirectory, lastRelease.folder, "program/main.ts")], outfile, bundle: true },
    ...{ packages: "external", platform: "node", format: "esm", target: "node26", logLevel: "silent" },
    plugins: [
      {
        name: "sdk",
        setup: (bundler) => bundler.onResolve({ filter: /^@quorumfs\/client$/ }, () => ({ path: sdk, external: true })),
      },
    ],
  });
  return runNode([outfile]);
}

test("the program gets the results that it got", async () => {
  const now = await runProgram("@quorumfs/client");
  expect(now).toMatchObject(recorded("program-output.json", now));
});

soakTest(
  "it gets them with the release's own SDK too",
  async () => {
    const now = await runProgram(join(await builtRelease(directory), "packages/client/dist/index.js"));
    expect(now).toMatchObject(recorded("program-output.json"));
  },
  patienceMs,
);
