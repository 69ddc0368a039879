// The parts of the soak suite, which `npm run test:soak -- --part NAME` runs. Split one that exceeds 20 minutes on two idle cores.
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const packages = (...names) => names.map((name) => `packages/${name}/`);
const testkit = (...paths) => paths.map((path) => `packages/testkit/test/${path}`);

/** A file belongs to the part that has the longest beginning of its path. */
export const soakParts = {
  vote: testkit("simulation/", "coding/"),
  seeds: testkit("system/seeds-faults", "system/seeds-pinned"),
  "seeds-features": testkit("system/seeds-"),
  recovery: testkit("system/"),
  storage: packages("storage", "supernode"),
  datanode: [...packages("datanode", "rpc"), ...testkit("integration/")],
  server: packages("server"),
  starts: ["packages/server/test/processes/differential/starts"],
  health: ["packages/server/test/processes/health"],
  disks: ["packages/server/test/processes/own-disks"],
  sectors: ["packages/server/test/processes/bad-sectors"],
  clients: packages("client", "mount"),
  s3: packages("s3-gateway"),
  connectors: packages("connectors", "catalog"),
  access: packages("core", "security", "cli"),
  monitoring: [...packages("console"), "deploy/"],
  daily: testkit("processes/daily"),
  network: testkit("processes/network"),
  fleet: testkit("processes/fleet"),
  nemesis: testkit("nemesis/"),
  install: testkit("install/"),
  upgrade: ["compat/"],
  containers: testkit("containers/"),
  kubernetes: testkit("kubernetes/"),
  bench: ["bench/"],
};

/** The test files that run only in the soak suite, or do more there. */
export function soakFiles() {
  const own = filesWith(".", ["*.soak.test.ts", "bench/test/*.test.ts"]);
  const varied = filesWith("test-support/suite|playSeeds|searchOf|test-support/fuzz", ["*.test.ts"]);
  return [...new Set([...own, ...varied])];
}

export function filesOfParts(names) {
  const files = soakFiles();
  const all = Object.values(soakParts).flat();
  const longestFirst = all.toSorted((a, b) => b.length - a.length);
  const startOf = (file) => longestFirst.find((start) => file.startsWith(start));
  return names.flatMap((name) => files.filter((file) => soakParts[name].includes(startOf(file))));
}

function filesWith(pattern, paths) {
  const search = ["grep", "--untracked", "--files-with-matches", "-E", pattern, "--", ...paths];
  const cwd = fileURLToPath(new URL("..", import.meta.url));
  return execFileSync("git", search, { cwd, encoding: "utf8" }).trim().split("\n");
}
