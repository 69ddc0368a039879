import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, test } from "@jest/globals";

// The dependencies that each package may have. DataNode, SuperNode and client do not depend on each other; they share
// only protos/. The console and the lifecycle pass are ordinary clients, and only the package `server` knows that they
// run in the SuperNode's process.
const allowed: Readonly<Record<string, readonly string[]>> = {
  proto: [],
  core: [],
  platform: ["core"],
  rpc: ["core", "platform", "proto"],
  security: ["core", "platform", "proto", "rpc"],
  storage: ["core", "platform"],
  service: ["core", "platform"],
  client: ["core", "platform", "proto", "rpc", "security"],
  diagnostics: ["client", "core"],
  connectors: ["client", "core", "platform", "s3-gateway"],
  mount: ["client", "core", "platform"],
  cli: ["client", "connectors", "core", "datanode", "diagnostics", "mount", "platform", "security", "service"],
  datanode: ["core", "platform", "proto", "rpc", "security", "service", "storage"],
  "workload-generator": ["client", "connectors", "core", "platform", "service"],
  catalog: ["client", "core", "platform", "service"],
  "s3-gateway": ["client", "core", "platform", "rpc", "security", "service"],
  console: ["client", "core", "diagnostics", "platform", "service"],
  supernode: ["core", "platform", "proto", "rpc", "security", "service", "storage"],
  server: [
    "client",
    "connectors",
    "console",
    "core",
    "datanode",
    "diagnostics",
    "platform",
    "rpc",
    "s3-gateway",
    "security",
    "service",
    "storage",
    "supernode",
  ],
  "local-cluster": [
    "client",
    "connectors",
    "console",
    "core",
    "datanode",
    "platform",
    "rpc",
    "s3-gateway",
    "service",
    "storage",
    "supernode",
  ],
  "test-support": ["client", "core", "local-cluster", "platform", "proto", "storage"],
  testkit: [
    "client",
    "core",
    "datanode",
    "local-cluster",
    "platform",
    "proto",
    "rpc",
    "security",
    "service",
    "supernode",
    "workload-generator",
  ],
};

// The same rule within a package: the folders that each folder may import, including types. Top-level files wire the
// folders together, and no folder may import them.
const parts: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  datanode: {
    machine: [],
    rebuild: ["observe", "store", "cluster", "maintain"],
    salvage: ["machine", "store", "cluster", "maintain"],
    observe: [],
    jobs: [],
    store: ["observe", "jobs"],
    cluster: ["observe", "store"],
    vote: ["observe", "store", "cluster"],
    content: ["observe", "jobs", "store", "cluster", "vote"],
    serve: ["observe", "jobs", "store", "cluster", "vote", "content"],
    maintain: ["observe", "jobs", "store", "cluster", "vote", "content"],
  },
};

// `damage/` keeps one subject together across these layers, so each of its files counts as a part of one of them.
const damageLayers = {
  classify: "store",
  "lost-ranges": "store",
  "unproven-records": "store",
  "replica-repair": "vote",
};

function partOf(path: string): string {
  const [folder, name] = path.replace(/\.[jt]s$/, "").split("/");
  return folder === "damage" ? (damageLayers[name] ?? "maintain") : name && folder;
}

const packages = new URL("../../../", import.meta.url);

interface Manifest {
  readonly version: string;
  readonly private?: boolean;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

function readJson(path: string): unknown {
  return JSON.parse(readFileSync(new URL(path, packages), "utf8"));
}

function workspacePackagesIn(dependencies: Readonly<Record<string, string>> = {}): readonly string[] {
  return Object.keys(dependencies)
    .filter((name) => name.startsWith("@quorumfs/"))
    .map((name) => name.slice("@quorumfs/".length))
    .sort();
}

function foldersIn(path: string): readonly string[] {
  return readdirSync(new URL(path, packages), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);
}

/** Lists the forbidden imports of a part as `file → file`. */
function strayImports(name: string, part: string, dependencies: readonly string[]): readonly string[] {
  const source = new URL(`${name}/src/`, packages);
  const files = readdirSync(source, { recursive: true, encoding: "utf8" });
  return files
    .filter((file) => file.endsWith(".ts") && partOf(file) === part)
    .flatMap((file) => {
      const url = new URL(file, source);
      return Array.from(readFileSync(url, "utf8").matchAll(/(?:from|import)\s*\(?\s*"(\.[^"]+)"/g), ([, path = ""]) => {
        const imported = new URL(path, url).pathname.slice(source.pathname.length);
        const isAllowed = [part, ...dependencies].includes(partOf(imported));
        return isAllowed ? "" : `${file} → ${imported}`;
      });
    })
    .filter((stray) => stray !== "");
}

describe("boundaries", () => {
  test("every package is listed in the dependency graph", () => {
    const names = readdirSync(packages).filter((name) => !name.startsWith("."));
    expect(names.sort()).toEqual(Object.keys(allowed).sort());
  });

  test.each(Object.entries(allowed))("%s has only allowed dependencies", (name, dependencies) => {
    const manifest = readJson(`${name}/package.json`) as Manifest;
    expect(dependencies).toEqual(expect.arrayContaining([...workspacePackagesIn(manifest.dependencies)]));
    expect(workspacePackagesIn(manifest.devDependencies)).toEqual([]);
  });

  test("core has no dependencies", () => {
    const manifest = readJson("core/package.json") as Manifest;
    expect(Object.keys({ ...manifest.dependencies, ...manifest.devDependencies })).toEqual([]);
  });
});

test("the published package declares its parts' dependencies, in the same versions", () => {
  const manifests = Object.keys(allowed).map((name) => readJson(`${name}/package.json`) as Manifest);
  const needed = manifests.flatMap((manifest) => (manifest.private ? [] : Object.entries(manifest.dependencies ?? {})));
  const thirdParty = needed.filter(([name]) => !name.startsWith("@quorumfs/"));
  const { dependencies, optionalDependencies } = readJson("../package.json") as Manifest;
  expect(dependencies).toEqual(Object.fromEntries(thirdParty));
  expect(optionalDependencies).toEqual(Object.assign({}, ...manifests.map((part) => part.optionalDependencies)));
});

test.each(Object.keys(allowed))("%s has the same version as the published package", (name) => {
  expect((readJson(`${name}/package.json`) as Manifest).version).toBe(
    (readJson("../package.json") as Manifest).version,
  );
});

describe.each(Object.entries(parts))("boundaries within %s", (name, partsOfPackage) => {
  test("every folder is listed in the table of allowed imports", () => {
    // Like the top-level files, `adapters` wires the folders together.
    const folders = foldersIn(`${name}/src`).filter((folder) => folder !== "adapters" && folder !== "damage");
    expect(folders.sort()).toEqual(Object.keys(partsOfPackage).sort());
  });

  test.each(Object.entries(partsOfPackage))("%s has only allowed imports", (part, dependencies) => {
    expect(strayImports(name, part, dependencies)).toEqual([]);
  });
});
