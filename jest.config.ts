/** @jest-config-loader esbuild-register */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import vm from "node:vm";
import type { Config } from "jest";

// Buffer pools overwrite what is given back, also in the programs that tests start.
process.env["OVERWRITE_RETURNED_QUORUMFS_BUFFERS"] = "1";

/** Test files share their modules, which Node.js loads behind Jest's back; see scripts/test-runtime.cjs. */
const fast = {
  // Jest names its caches after this. All projects share them, so that the files are indexed once.
  id: createHash("sha256").update(__dirname).digest("hex").slice(0, 32),
  testEnvironment: "<rootDir>/scripts/test-environment.mjs",
  runtime: "<rootDir>/scripts/test-runtime.cjs",
  // scripts/test-loader.mjs compiles the sources.
  transform: {},
  // Jest need not index what is built.
  modulePathIgnorePatterns: ["<rootDir>/(packages/[^/]+|bench|deploy)/dist/"],
} satisfies Config;

/** Jest's own module system and environment. Only with these can it measure coverage and notice changed files. */
const stock = {
  id: `${fast.id}-stock`,
  extensionsToTreatAsEsm: [".ts"],
  transform: { "\\.ts$": "<rootDir>/scripts/test-transformer.mjs" },
  moduleNameMapper: {
    "^@quorumfs/([a-z0-9-]+)$": "<rootDir>/packages/$1/src/index.ts",
    "^@quorumfs/([a-z0-9-]+)/([a-z0-9-]+)$": [
      "<rootDir>/packages/$1/src/$2/index.ts",
      "<rootDir>/packages/$1/src/$2.ts",
    ],
    "^fast-check$": "<rootDir>/scripts/seeded-fast-check.mjs",
    // Our sources import "./name.js" and mean "./name.ts".
    "^(\\.\\.?/.*)\\.js$": "$1",
  },
  coveragePathIgnorePatterns: ["/node_modules/", "/test/", "/test-support/", "/scripts/", "/proto/src/gen/"],
} satisfies Config;

const stockFlag = process.argv.find((flag) => /^--(coverage|collect-?coverage|watch|watch-?all)(=true)?$/i.test(flag));
if (stockFlag && !vm.SourceTextModule) {
  throw new Error(`${stockFlag} needs a flag of Node.js; use: npm run jest -- ${stockFlag}`);
}

// Signs that a test depends on the real clock, network or disk, or has a time limit of its own.
// All of test-support counts as one, except for the entries that are named here.
const realTime =
  /test-support(?!\/(fakes|fuzz|needs|suite|policies|register-values|test-keys|content-contract|chunk-caller|rpc-internals))|temporaryDirectory|systemClock|machineClock|performance\.now|Date\.now|hrtime|setTimeout\(|AbortSignal\.timeout|grpcNetwork|Lmdb|"node:(fs|net|http|tls|timers|child_process)|[})], [\d_]{4,}\);|^ +[\d_]{5,},\n *\);/m;

/** Whether a test file or one of its helpers does so. */
function usesRealTime(path: string, seen = new Set<string>()): boolean {
  if (seen.has(path) || !path.slice(__dirname.length).includes("/test/") || !existsSync(path)) return false;
  seen.add(path);
  const text = readFileSync(path, "utf8");
  const imports = [...text.matchAll(/from "(\.[^"]+)\.js"/g)].map(([, name]) => join(path, "..", `${name}.ts`));
  return realTime.test(text) || imports.some((helper) => usesRealTime(helper, seen));
}

/** The tests of these packages get clock, network and disk as ports, and most of them pass in fakes. */
const virtual = ["core", "client", "datanode", "supernode", "workload-generator"].flatMap((name) => {
  const folder = `/packages/${name}/test/`;
  return readdirSync(join(__dirname, folder), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts") && !usesRealTime(join(__dirname, folder, file)))
    .map((file) => folder + file.replace(/\.test\.ts$/, "(?=\\.test)"));
});

/** @param byPackage a pattern for paths below each package's folder `test`, without `.test.ts` */
const filesOf = (byPackage: Readonly<Record<string, string>>) =>
  Object.entries(byPackage).map(([name, paths]) => `/packages/${name}/test/(${paths})(?=\\.test)`);

/** The integration tests that `npm test` runs: one file for each main feature. */
const mainFeatures = filesOf({
  cli: "integration/(apply|backup-moment|share)",
  client: "integration/(operations|missing-quorum|copy|watch|without-supernode)",
  connectors: "integration/(bucket-rules|site)",
  console: "server/api",
  mount: "integration/file-system",
  "s3-gateway": "integration/(bucket-settings|coding|encryption|snapshots|versions|website)",
  security: "integration/(access-keys|audit)",
  supernode: "integration/(growth|supernodes)",
});

/** Unit tests of four CPU seconds or more, for which `npm test` has no time. CI runs them. */
const costly = filesOf({
  client: "transfer/(staging|append|uploads)|operation/(overload|pinned-writes)",
  datanode:
    "content/files/retention(-histories)?|damage/spare/spare-records|maintain/(resync/catch-up|rebalance/moves|gc/tombstones)",
  storage: "disk/(lmdb-disk|prefetch)|content/content-files|encryption/encrypted-disk",
  supernode: "service/(layout|state)|copy/open-store",
  testkit: "nemesis/s3-load",
});

/** CI checks only that these recover in the end. */
const timedInSoak = process.env["QUORUMFS_TEST_SUITE"] === "soak" ? ["/packages/testkit/test/processes/network"] : [];

/**
 * A test file belongs to the first project that has a pattern for its path. scripts/test.mjs says which command runs
 * which.
 */
const patterns = {
  // Minutes of load and of faults, a Kubernetes node, and the benchmarks. Each needs the whole machine.
  load: ["/(nemesis/run|real-cluster|large-files|chart|fleet)\\.soak", "/bench/test/", ...timedInSoak],
  // The other files that only the soak suite runs.
  soak: ["\\.soak"],
  // Asks the npm registry.
  install: ["/packages/testkit/test/install/"],
  // Real processes, other people's programs, and what the releases promised.
  processes: [
    "/test/processes/",
    "/compat/test/",
    "/packages/console/test/(browser/|server/(binaries|identity|stream|workload))",
  ],
  // These watch how a cluster reacts in real time, so nothing may compete with them for the processors.
  faults: ["/test/faults/", "/packages/testkit/test/nemesis/run"],
  alone: ["/test/alone/"],
  integration: [...mainFeatures, "/test/smoke/"],
  // All other whole clusters in the test's own process.
  clusters: ["/test/integration/", "/packages/console/test/server/"],
  // Virtual time: these only compute.
  mutants: ["/packages/testkit/test/(coding/|control/|system/|(simulation|versions)/mutants)"],
  simulation: ["/packages/testkit/test/simulation/"],
  costly,
  virtual,
  unit: ["/packages/[^/]+/test/", "/deploy/test/"],
};

const config: Config = {
  // For all projects: Jest reads it only here. It only ends a test that hangs, so it leaves room for a busy machine,
  // and for `waitUntil` to say first what it has waited for.
  testTimeout: 300_000,
  coverageProvider: "v8",
  projects: Object.entries(patterns).map(([name, own], index, all) => ({
    ...(stockFlag ? stock : fast),
    displayName: name,
    // Otherwise each start of Jest walks all of node_modules.
    roots: ["bench", "compat", "deploy", "packages"].map((folder) => `<rootDir>/${folder}`),
    testRegex: own.map((pattern) => `${pattern}.*\\.test\\.ts$`),
    testPathIgnorePatterns: ["/node_modules/", ...all.slice(0, index).flatMap(([, earlier]) => earlier)],
    // In the other projects, the few tests that start a command call `buildOnce`.
    ...(["load", "soak", "processes", "faults"].includes(name) && { globalSetup: "<rootDir>/scripts/test-build.mjs" }),
    setupFilesAfterEnv: ["mutants", "simulation", "costly", "virtual"].includes(name)
      ? ["<rootDir>/scripts/simulation-timeout.mjs"]
      : [],
  })),
};

export default config;
