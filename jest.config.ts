/** @jest-config-loader esbuild-register */
import type { Config } from "jest";

const shared = {
  testEnvironment: "<rootDir>/scripts/test-environment.mjs",
  extensionsToTreatAsEsm: [".ts"],
  transform: {
    "^.+\\.ts$": [
      "@swc/jest",
      { jsc: { parser: { syntax: "typescript" }, target: "es2022" }, module: { type: "es6" }, sourceMaps: "inline" },
    ],
  },
  moduleNameMapper: {
    // Sources, never a stale build. ".js" comes first: it is right in node_modules and never exists under src/.
    "^(\\.{1,2}/.*)\\.js$": ["$1.js", "$1.ts"],
    "^fast-check$": "<rootDir>/scripts/seeded-fast-check.mjs",
    // The same tests with every store encrypted: nothing else may notice.
    ...(process.env["QUORUMFS_TEST_ENCRYPTED"] && {
      "^@quorumfs/storage$": "<rootDir>/packages/storage/test/encryption/always-encrypted.ts",
    }),
    "^@quorumfs/([a-z-]+)$": "<rootDir>/packages/$1/src/index.ts",
    "^@quorumfs/([a-z-]+)/([a-z-]+)$": "<rootDir>/packages/$1/src/$2/index.ts",
  },
} satisfies Config;

const simulation = [
  "<rootDir>/packages/testkit/test/simulation/**/*.test.ts",
  "<rootDir>/packages/testkit/test/system/**/*.test.ts",
  "!**/packages/testkit/test/system/command.test.ts",
];
// Real processes, other people's programs, what 0.1.0 promised: `npm run test:long` runs these and all below.
const processes = [
  "<rootDir>/compat/test/**/*.test.ts",
  "<rootDir>/packages/local-cluster/test/feed/{catalog,command-line,history}.test.ts",
  "<rootDir>/packages/local-cluster/test/large/{damage,full-disk,hostile-chunks,transfers}.test.ts",
  "<rootDir>/packages/local-cluster/test/observe/{deploy,metrics-page,prometheus,terminal-tools,traces}.test.ts",
  "<rootDir>/packages/local-cluster/test/processes/{addresses,command-line*,local,machines,sdk-guide,signals}.test.ts",
  "<rootDir>/packages/local-cluster/test/{s3,security}/**/*.test.ts",
  "<rootDir>/packages/console/test/server/{binaries,stream,workload}.test.ts",
  "<rootDir>/packages/testkit/test/system/command.test.ts",
  "<rootDir>/packages/testkit/test/control/**/*.test.ts",
];
// Minutes of load and of faults, with the machine for themselves.
const long = [
  "<rootDir>/bench/test/**/*.test.ts",
  "<rootDir>/packages/console/test/browser/**/*.test.ts",
  "<rootDir>/packages/local-cluster/test/overload/**/*.test.ts",
  "<rootDir>/packages/local-cluster/test/processes/{large-files,outages}.test.ts",
  "<rootDir>/packages/testkit/test/integration/**/*.test.ts",
  "<rootDir>/packages/testkit/test/nemesis/run.test.ts",
];
// These load the machine to its limits, or see how soon something is noticed.
const alone = [
  "<rootDir>/packages/local-cluster/test/cluster/{failures,leaks,network-faults,races}.test.ts",
  "<rootDir>/packages/local-cluster/test/sync/**/*.test.ts",
];
const integration = [
  "<rootDir>/packages/local-cluster/test/**/*.test.ts",
  "<rootDir>/packages/console/test/server/**/*.test.ts",
  // Jest knows its root at the beginning of a pattern only.
  ...[...alone, ...long, ...processes].map((pattern) => pattern.replace("<rootDir>", "!**")),
];

const config: Config = {
  // Of all projects: jest heeds it only here. Whole clusters start, and wait until a dead node is noticed.
  testTimeout: 60_000,
  projects: [
    {
      ...shared,
      displayName: "unit",
      testMatch: ["<rootDir>/packages/*/test/**/*.test.ts"],
      testPathIgnorePatterns: [
        "/node_modules/",
        "/packages/local-cluster/test/",
        "/packages/console/test/(server|browser)/",
        "/packages/testkit/test/(simulation|system|control|integration|install)/",
        "/packages/testkit/test/nemesis/run.test.ts",
      ],
    },
    { ...shared, displayName: "simulation", testMatch: simulation },
    { ...shared, displayName: "integration", testMatch: integration },
    { ...shared, displayName: "alone", testMatch: alone },
    { ...shared, displayName: "processes", testMatch: processes },
    { ...shared, displayName: "long", testMatch: long },
    // Asks the npm registry, and takes minutes.
    { ...shared, displayName: "install", testMatch: ["<rootDir>/packages/testkit/test/install/**/*.test.ts"] },
  ],
};

export default config;
