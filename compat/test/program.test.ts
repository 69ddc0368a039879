/**
 * Programs written against the releases still behave the same. The repository's type check ensures that they still
 * compile.
 */
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { extname, join, posix } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { build } from "esbuild";
import { buildOnce } from "@quorumfs/test-support";
import { clone, compatDirectory, patienceMs, runNode } from "./clone.js";
import { readRecorded, recorded, recording, releases, writeRecorded } from "./recorded.js";

jest.setTimeout(patienceMs);

// Below this folder, so that a program finds our packages as it does in a clone.
const built = join(compatDirectory, "dist");

/** Names by entry point. */
type Exports = Readonly<Record<string, readonly string[]>>;

const manifest = JSON.parse(readFileSync(join(clone, "package.json"), "utf8"));
const ofPackage = Object.keys(manifest.exports)
  .filter((path) => path !== "./package.json")
  .map((path) => posix.join(manifest.name, path));

/** The entry points that users can install. Only theirs are recorded, so that new internals stay free to change. */
const installed = [...ofPackage, "@quorumfs/client"];

/** Releases up to 0.5.0 have recorded those of the workspace's packages too. */
const entryPoints = [...new Set([...installed, ...recorded<Exports>("exports.json").flatMap(Object.keys)])];

let exported: Exports;

beforeAll(() => {
  buildOnce();
  const listing = `const all = ${JSON.stringify(entryPoints)}.map(async (name) => [name, Object.keys(await import(name)).sort()]);
    console.log(JSON.stringify(Object.fromEntries(await Promise.all(all))));`;
  exported = runNode(["--input-type=module", "--eval", listing]) as Exports;
});

afterAll(() => rmSync(built, { recursive: true, force: true }));

/** The names that `of` has and `others` lacks. */
function without(of: Exports, others: Exports): Exports {
  const rest = Object.entries(of).map(([from, names]) => [from, names.filter((name) => !others[from]?.includes(name))]);
  return Object.fromEntries(rest.filter(([, names]) => names.length > 0));
}

const exportsOf = (names: readonly string[]): Exports =>
  Object.fromEntries(names.map((name) => [name, exported[name]]));

test("every export is there", () => {
  if (recording) {
    writeRecorded(recording, "exports.json", {});
    writeRecorded(recording, "exports.json", recorded<Exports>("exports.json").reduce(without, exportsOf(installed)));
  }
  for (const old of recorded<Exports>("exports.json")) expect(without(old, exported)).toEqual({});
});

test("the package has every command and deployment file", () => {
  const deployment = manifest.files
    .filter((folder) => folder.startsWith("deploy/"))
    .flatMap((folder) =>
      readdirSync(join(clone, folder), { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
    )
    // Nobody refers to the inner parts of the chart, or to the tests of the alerts.
    .filter((path) => extname(path) !== "" && !/\/(files|templates)\/|\.test\./.test(path));
  const now = { commands: Object.keys(manifest.bin), files: [...Object.values(manifest.bin), ...deployment.sort()] };
  if (recording) writeRecorded(recording, "installed.json", { ...now, exports: exportsOf(ofPackage) });
  for (const { commands, files } of recorded<typeof now>("installed.json"))
    expect(without({ commands, files }, now)).toEqual({});
});

test("the program of 0.1.0 uses every export of that release", () => {
  const program = join(compatDirectory, "0.1.0/program");
  const used = new Set<string>();
  for (const file of readdirSync(program).filter((name) => name.endsWith(".ts"))) {
    const text = readFileSync(join(program, file), "utf8");
    for (const [, names = "", from] of text.matchAll(/^import \{([^}]*)\} from "(@quorumfs\/[^"]+)";/gm)) {
      for (const name of names.split(",")) used.add(`${from} ${name.trim()}`);
    }
  }
  const released = Object.entries(readRecorded<Exports>("0.1.0", "exports.json"))
    // It notes all names of the generated messages.
    .filter(([from]) => from !== "@quorumfs/proto")
    .flatMap(([from, names]) => names.map((name) => `${from} ${name}`));
  expect(released.filter((name) => !used.has(name))).toEqual([]);
});

/** This one ends its process, and also uses the packages in `compat/`. */
async function runFirstProgram(): Promise<object> {
  const outfile = join(built, "0.1.0.mjs");
  await build({
    ...{ entryPoints: [join(compatDirectory, "0.1.0/program/main.ts")], outfile, bundle: true, packages: "external" },
    ...{ platform: "node", format: "esm", target: "node20", logLevel: "silent" },
  });
  return runNode([outfile]) as object;
}

/** The later ones run in the test's process, which has loaded the SDK and the servers already. */
async function runProgram(release: string): Promise<object> {
  const log = jest.spyOn(console, "log").mockImplementation(() => undefined);
  try {
    await import(`../${release}/program/main.js`);
    return JSON.parse(log.mock.lastCall[0]);
  } finally {
    log.mockRestore();
  }
}

test.each(releases)("the program of %s gets the results that it got", async (release) => {
  const now = await (release === "0.1.0" ? runFirstProgram() : runProgram(release));
  if (recording === release) writeRecorded(release, "program-output.json", now);
  expect(now).toMatchObject(readRecorded<object>(release, "program-output.json"));
});
