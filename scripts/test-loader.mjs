// Module hooks of Node.js for the tests. They lead imports to our sources, never to a stale build, and compile TypeScript.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const require = createRequire(import.meta.url);
const root = new URL("..", import.meta.url);
const cache = fileURLToPath(new URL("node_modules/.cache/test-loader", root));

const swcOptions = { jsc: { parser: { syntax: "typescript" }, target: "esnext" }, sourceMaps: true, swcrc: false };
const compiler = JSON.stringify([require("@swc/core/package.json").version, swcOptions]);

const replaced = new Map([
  ["@jest/globals", "scripts/test-globals.mjs"],
  ["fast-check", "scripts/seeded-fast-check.mjs"],
]);
// The same tests with every store encrypted: nothing else may notice.
if (process.env.QUORUMFS_TEST_ENCRYPTED) {
  replaced.set("@quorumfs/storage", "packages/storage/test/encryption/always-encrypted.ts");
}

export function resolve(specifier, context, nextResolve) {
  const url = sourceOf(specifier, context.parentURL);
  if (url === undefined) return nextResolve(specifier, context);
  // A test file's URL has a query of its own. Its helpers inherit that, so that no two files share their state and hooks.
  if (/\/test(\/|-support\/|-globals)/.test(url.pathname.slice(root.pathname.length)))
    url.search = new URL(context.parentURL).search;
  return { url: url.href, shortCircuit: true };
}

/** @returns undefined for modules that Node.js finds by itself */
function sourceOf(specifier, parentUrl) {
  if (replaced.has(specifier)) return new URL(replaced.get(specifier), root);
  const [, name, topic = "."] = /^@quorumfs\/([a-z0-9-]+)(?:\/([a-z0-9-]+))?$/.exec(specifier) ?? [];
  if (name !== undefined) {
    const index = new URL(`packages/${name}/src/${topic}/index.ts`, root);
    return existsSync(index) ? index : new URL(`packages/${name}/src/${topic}.ts`, root);
  }
  // Our sources import "./name.js" and mean "./name.ts".
  if (!/^\.\.?\/.*\.js$/.test(specifier) || !isTypeScript(parentUrl)) return undefined;
  const source = new URL(specifier.replace(/js$/, "ts"), parentUrl);
  return existsSync(source) ? source : undefined;
}

export function load(url, context, nextLoad) {
  if (!isTypeScript(url)) return nextLoad(url, context);
  return { format: "module", source: readFileSync(compile(url), "utf8"), shortCircuit: true };
}

/** @returns the path of the module's source map, or undefined if it is not compiled here */
export function sourceMapOf(url) {
  return isTypeScript(url) && existsSync(new URL(url)) ? `${compile(url)}.map` : undefined;
}

function isTypeScript(url) {
  return /^file:[^?]*\.ts(\?|$)/.test(url);
}

/** @returns `code` and its source `map` */
export function transform(source, filename) {
  return require("@swc/core").transformSync(source, { ...swcOptions, filename });
}

/** @returns the path of the compiled module in the cache */
function compile(url) {
  const filename = fileURLToPath(url);
  const source = readFileSync(filename, "utf8");
  const path = join(cache, createHash("sha256").update(compiler).update(filename).update(source).digest("hex"));
  if (existsSync(path)) return path;
  const { code, map } = transform(source, filename);
  mkdirSync(cache, { recursive: true });
  writeWhole(`${path}.map`, map);
  writeWhole(path, code);
  return path;
}

/** Another worker may be reading the file. */
function writeWhole(path, text) {
  writeFileSync(`${path}.${process.pid}`, text);
  renameSync(`${path}.${process.pid}`, path);
}
