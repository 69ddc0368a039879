/**
 * Programs written against the releases still behave the same. The repository's type check ensures that they still
 * compile.
 */
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { build } from "esbuild";
import { buildOnce } from "@quorumfs/test-support";
import { compatDirectory, patienceMs, runNode } from "./clone.js";
import { readRecorded, recorded, recording, writeRecorded } from "./recorded.js";

jest.setTimeout(patienceMs);

// Below this folder, so that a program finds our packages as it does in a clone.
const built = join(compatDirectory, "dist");

/** Names by entry point. */
type Exports = Readonly<Record<string, readonly string[]>>;

const entryPoints = [
  ...["client", "local-cluster", "workload-generator", "core", "rpc", "runtime", "runtime/lean", "telemetry"],
  ...["telemetry/lean", "datanode", "supernode", "console", "proto", "diagnostics", "platform", "s3-gateway"],
  ...["security", "storage"],
  ...["access", "settings", "log", "process", "metrics", "http", "tracing"].map((part) => `service/${part}`),
].map((name) => `@quorumfs/${name}`);

beforeAll(buildOnce);
afterAll(() => rmSync(built, { recursive: true, force: true }));

/** The names that `of` has and `others` lacks. */
function without(of: Exports, others: Exports): Exports {
  const rest = Object.entries(of).map(([from, names]) => [from, names.filter((name) => !others[from]?.includes(name))]);
  return Object.fromEntries(rest.filter(([, names]) => names.length > 0));
}

test("every export is there", () => {
  const listing = `const all = ${JSON.stringify(entryPoints)}.map(async (name) => [name, Object.keys(await import(name)).sort()]);
    console.log(JSON.stringify(Object.fromEntries(await Promise.all(all))));`;
  const now = runNode(["--input-type=module", "--eval", listing]) as Exports;
  if (recording) {
    writeRecorded(recording, "exports.json", {});
    writeRecorded(recording, "exports.json", recorded<Exports>("exports.json").reduce(without, now));
  }
  for (const old of recorded<Exports>("exports.json")) expect(without(old, now)).toEqual({});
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
  const exported = Object.entries(readRecorded<Exports>("0.1.0", "exports.json"))
    // It notes all names of the generated messages.
    .filter(([from]) => from !== "@quorumfs/proto")
    .flatMap(([from, names]) => names.map((name) => `${from} ${name}`));
  expect(exported.filter((name) => !used.has(name))).toEqual([]);
});

test.each(["0.1.0", "1d06c879", "0.2.0", "0.3.0", "0.4.0", "0.5.0"])(
  "the program of %s gets the results that it got",
  async (release) => {
    const outfile = join(built, `${release}.mjs`);
    await build({
      ...{
        entryPoints: [join(compatDirectory, release, "program/main.ts")],
        outfile,
        bundle: true,
        packages: "external",
      },
      ...{ platform: "node", format: "esm", target: "node20", sourcemap: "inline", logLevel: "silent" },
    });
    const now = runNode([outfile]) as object;
    if (recording === release) writeRecorded(release, "program-output.json", now);
    expect(now).toMatchObject(readRecorded<object>(release, "program-output.json"));
  },
);
