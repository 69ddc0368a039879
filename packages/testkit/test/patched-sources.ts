import { existsSync, readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { basename, join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseSync } from "@swc/core";
import { build } from "esbuild";

const packages = fileURLToPath(new URL("../../", import.meta.url));

/** Source text that occurs exactly once, and its replacement in the mutant. */
export interface SourcePatch {
  /** Relative to packages/. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

type Patches = readonly SourcePatch[];

// Modules that only real processes need (gRPC, log files) are imported but never used, so they are stubbed.
const stubbedModules = /^(@grpc|aws4|winston|grpc-health-check|hash-wasm|hdr-histogram|prom-client|@opentelemetry)/;
const stubModuleSource = `
  const nothing = new Proxy(function () {}, { get: (_, name) => (name === Symbol.toPrimitive ? () => "" : nothing) });
  // The bundler copies only own properties but keeps the prototype, so the stub goes in the prototype.
  module.exports = Object.create(nothing);
`;

/**
 * Loads a module and its dependencies from the current sources with patches applied, so that production code needs no
 * test switches. A patch that does not match exactly once throws, because the source has changed and the mutation would
 * not apply.
 *
 * @param entry relative to packages/
 * @returns the module's exports
 */
export function loadPatched(entry: string, patches: Patches): Promise<unknown> {
  return loadBundle(entry, patches, (file, source) =>
    patches.filter((patch) => patch.file === file).reduce(applyPatch, source),
  );
}

/**
 * Like {@link loadPatched}, for many mutants. They share one build, which V8 has to compile and optimize only once:
 * each patched function gets one body per mutant, and chooses among them when it is called. A mutant that changes
 * anything else, such as a constant, gets a build of its own.
 *
 * @returns a function that switches to the mutant with these patches, and returns the module's exports
 */
export function mutantLoader(entry: string, mutants: readonly Patches[]): (patches: Patches) => Promise<unknown> {
  let sharedBuild;
  return async (patches) => {
    if (!isSwitchable(patches)) return loadPatched(entry, patches);
    if (!mutants.includes(patches)) throw new Error("this mutant is not one of the loader's");
    const exports = await (sharedBuild ??= loadSwitchable(entry, mutants));
    exports.setMutant(mutants.indexOf(patches));
    return exports;
  };
}

function loadSwitchable(entry: string, mutants: readonly Patches[]) {
  const switchable = mutants.map((mutant) => (isSwitchable(mutant) ? mutant : []));
  return loadBundle(entry, switchable.flat(), (file) => withSwitches(file, switchable));
}

function isSwitchable(patches: Patches): boolean {
  return patches.every(({ file, find }) => {
    const parts = partsOf(file);
    const matches =
      parts
        .map(({ text }) => text)
        .join("")
        .split(find).length - 1;
    return matches === 1 && parts.some(({ text, isBody }) => isBody && text.includes(find));
  });
}

function withSwitches(file: string, mutants: readonly Patches[]): string {
  const switched = partsOf(file).map(({ text, isBlock }) =>
    mutants.reduce((otherwise, patches, index) => {
      const matchingPatches = patches.filter((patch) => patch.file === file && text.includes(patch.find));
      if (matchingPatches.length === 0) return otherwise;
      const [isActive, patched] = [`activeMutant === ${index}`, matchingPatches.reduce(applyPatch, text)];
      return isBlock
        ? `{ if (${isActive}) ${patched} else ${otherwise} }`
        : `(${isActive} ? (${patched}) : ${otherwise})`;
    }, text),
  );
  return switched.join("");
}

const partsByFile = new Map<string, readonly { text: string; isBody?: boolean; isBlock?: boolean }[]>();

/** Splits a source into the bodies of its outermost functions and methods, and the text between them. */
function partsOf(file: string) {
  if (partsByFile.has(file)) return partsByFile.get(file);
  // The parser's offsets count bytes from an arbitrary origin. The leading empty statement reveals that origin.
  const bytes = Buffer.from(`;${readFileSync(join(packages, file), "utf8")}`);
  const program = parseSync(bytes.toString(), { syntax: "typescript", target: "esnext" });
  const bodiesIn = (node) => {
    if (typeof node !== "object" || node === null) return [];
    return node.params && node.body ? [node.body] : Object.values(node).flatMap(bodiesIn);
  };
  const parts = [];
  let consumedBytes = 1;
  for (const { span, stmts } of bodiesIn(program).sort((a, b) => a.span.start - b.span.start)) {
    const [start, end] = [span.start - program.span.start, span.end - program.span.start];
    parts.push({ text: bytes.toString("utf8", consumedBytes, start) });
    parts.push({ text: bytes.toString("utf8", start, end), isBody: true, isBlock: stmts !== undefined });
    consumedBytes = end;
  }
  parts.push({ text: bytes.toString("utf8", consumedBytes) });
  partsByFile.set(file, parts);
  return parts;
}

async function loadBundle(entry: string, patches: Patches, edit: (file: string, source: string) => string) {
  const edited = new Set<string>();
  const { outputFiles } = await build({
    entryPoints: [join(packages, entry)],
    bundle: true,
    format: "esm",
    platform: "node",
    target: "node26",
    write: false,
    banner: { js: "let activeMutant; export const setMutant = (index) => (activeMutant = index);" },
    logLevel: "silent",
    plugins: [
      {
        name: "patch",
        setup(builder) {
          builder.onResolve({ filter: /^@quorumfs\// }, ({ path }) => {
            const [, name = "", entry = ""] = path.split("/");
            const source = join(packages, name, "src", entry);
            return { path: existsSync(source) ? join(source, "index.ts") : `${source}.ts` };
          });
          // The native module for chunk checksums cannot be bundled. Mutants of the transport need the real gRPC.
          builder.onResolve(
            { filter: entry.includes("rpc-internals") ? /^@(node-rs|grpc)/ : /^@node-rs/ },
            ({ path, importer }) => {
              return { path: createRequire(importer).resolve(path), external: true };
            },
          );
          builder.onResolve({ filter: stubbedModules }, () => ({ path: "nothing", namespace: "nothing" }));
          builder.onLoad({ filter: /.*/, namespace: "nothing" }, () => ({ contents: stubModuleSource, loader: "js" }));
          // Only files that may be patched pass through here: esbuild reads the others much faster itself.
          const names = patches.map(({ file }) => basename(file)).join("|");
          builder.onLoad({ filter: new RegExp(`(${names})$`) }, ({ path }) => {
            const file = relative(packages, path).replaceAll("\\", "/");
            if (!patches.some((patch) => patch.file === file)) return undefined;
            edited.add(file);
            return { contents: edit(file, readFileSync(path, "utf8")), loader: "ts" };
          });
        },
      },
    ],
  });
  const unappliedPatch = patches.find((patch) => !edited.has(patch.file));
  if (unappliedPatch) throw new Error(`${unappliedPatch.file} is no longer part of ${entry}`);
  return load(outputFiles[0]?.text ?? "");
}

function applyPatch(source: string, { file, find, replace }: SourcePatch): string {
  const parts = source.split(find);
  if (parts.length !== 2)
    throw new Error(`${file} contains this text ${parts.length - 1} times instead of once: ${find}`);
  return parts.join(replace);
}

async function load(code: string): Promise<unknown> {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-mutant-"));
  try {
    const path = join(directory, "mutant.mjs");
    await writeFile(path, code);
    return await import(pathToFileURL(path).href);
  } finally {
    await rm(directory, { recursive: true });
  }
}
