// Writes types/: the declarations of what programs import from `quorumfs`, gathered from all packages into three files. They
// are committed, so that installing from git needs no TypeScript, and a change of the public interface shows in its diff.
// With --check it writes nothing, and fails where they are not current.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { format } from "oxfmt";
import { rolldown } from "rolldown";
import { dts } from "rolldown-plugin-dts";
import { root } from "./setup.mjs";

// Since version 6, TypeScript loads them only on request.
const nodeTypes = '/// <reference types="node" />\n';
const target = join(root, "types");
const temporary = mkdtempSync(join(tmpdir(), "quorumfs-types-"));
try {
  emitEach(temporary);
  const expected = await gathered(temporary);
  if (process.argv.includes("--check")) check(expected);
  else for (const [name, text] of expected) writeFileSync(join(target, name), text);
} finally {
  rmSync(temporary, { recursive: true, force: true });
}

/** The compiler's own declarations, one for each source file. Checking the types is left to `npm run types`. */
function emitEach(directory) {
  const emit = ["--noEmit", "false", "--incremental", "false", "--declaration", "--emitDeclarationOnly", "--noCheck"];
  const project = ["-p", join(root, "tsconfig.source.json")];
  const args = [join(root, "node_modules/typescript/bin/tsc"), ...project, ...emit, "--outDir", directory];
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
  if (status !== 0) throw new Error(`the declarations cannot be written:\n${stdout}`);
}

/** @returns text by file name */
async function gathered(directory) {
  const declarationsOf = (name, topic = "") => join(directory, "packages", name, "src", topic, "index.d.ts");
  const bundle = await rolldown({
    input: { index: declarationsOf("client"), "local-cluster": declarationsOf("local-cluster") },
    plugins: [
      {
        name: "our-packages",
        resolveId(id) {
          const [, name, topic] = /^@quorumfs\/([\w-]+)(?:\/([\w-]+))?$/.exec(id) ?? [];
          return name === undefined ? undefined : declarationsOf(name, topic);
        },
      },
      dts({ dtsOnly: true }),
    ],
    external: /^node:/,
  });
  const { output } = await bundle.generate({ chunkFileNames: "shared.d.ts", minifyInternalExports: false });
  return new Map(
    await Promise.all(
      output.map(async ({ fileName, code }) => {
        // Strip the bundler's source markers, which name a temporary folder.
        const text = code.replace(/^\/\/(#region|#endregion| \.\.\/).*\n/gm, "");
        return [fileName, (await format(fileName, nodeTypes + text, { printWidth: 120 })).code];
      }),
    ),
  );
}

function check(expected) {
  const actual = new Map(readdirSync(target).map((name) => [name, readFileSync(join(target, name), "utf8")]));
  const stale = [...new Set([...expected.keys(), ...actual.keys()])].filter(
    (name) => expected.get(name) !== actual.get(name),
  );
  if (stale.length === 0) return;
  console.error(`the public interface has changed: ${stale.map((name) => `types/${name}`).join(", ")}`);
  console.error("run `npm run generate`, look at what changed, and commit it");
  process.exitCode = 1;
}
