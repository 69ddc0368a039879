// `npm test`, `npm run check`, `npm run test:long`, `npm run test:soak` and CI. A failing step does not hide the later ones. The last
// line counts them all: each test of Jest, and each other step as one.
//
// Tests of whole clusters wait most of the time. Steps that only compute therefore run beside them, in the background and at the
// lowest priority: they use the idle processors, and take none from a test that has deadlines.
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, constants, cpus, setPriority, tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { parseArgs } from "node:util";
import { installTestPrograms } from "./test-programs.mjs";
import { countsOf, resultOf, summaryOf } from "./test-results.mjs";
import { root, setUp } from "./setup.mjs";
import { filesOfParts, soakFiles, soakParts } from "./soak-parts.mjs";

/** The reasons for which CI may skip a test. No installation and no privilege can change them. */
const expectedSkips = [];
/** Each test file's CPU seconds, seconds, step and path. */
const timesFile = "node_modules/.cache/test-times.tsv";

// By default, Jest leaves one processor out, which is half of two.
const allCores = availableParallelism();
// Node.js never frees a module, so that a worker keeps the data of all its test files.
const memoryLimit = "--workerIdleMemoryLimit=800MB";
// Programs in Go spend much of their time collecting garbage: the compiler, lint's typed rules, esbuild, podman and MinIO.
process.env.GOGC ??= "300";
const check = (title, script) => ({ title, script, background: true });
// Each full collection walks all the code that a worker has loaded, so they should be rare.
const heapFlags = [
  "--initial-old-space-size=512",
  "--min-semi-space-size=64",
  "--max-semi-space-size=64",
  "--no-flush-bytecode",
  // Each DataNode in a worker allocates megabytes outside the heap. Without this, every 64 MiB of them cause a full collection.
  "--external-memory-accounted-in-global-limit",
];
const computing = {
  workers: allCores,
  background: true,
  flags: [memoryLimit],
  nodeFlags: [...heapFlags, "--single-threaded-gc"],
};
const unit = { workers: allCores, flags: [memoryLimit], nodeFlags: heapFlags };
const clusters = { workers: 2, nodeFlags: heapFlags };
const admission = ["--reporters=./scripts/test-admission.mjs", "--reporters=default"];
const processes = { ...clusters, workers: 4, flags: admission };
// Unit tests fill the time in which clusters wait. These need no installed program, so they run during the installation.
const inProcess = {
  ...clusters,
  workers: Math.max(3, allCores),
  flags: [memoryLimit, ...admission],
  needsNoPrograms: true,
};

/**
 * A step runs a script of package.json, or the project of jest.config.ts that has its name. A step that `joins` another shares
 * its run, so that its workers go on with the other's files. The soak suite runs only the files of soak-parts.mjs.
 */
const suites = {
  check: {
    generated: check("generated code", "check:generated"),
    lint: check("lint", "lint"),
    types: check("types", "types"),
    knip: check("unused code", "knip"),
    docs: check("generated documents", "check:docs"),
  },
  short: {
    simulation: { title: "simulations of the vote", ...computing, joins: "virtual" },
    virtual: { title: "unit tests that only compute", ...computing },
    integration: { title: "integration tests of the main features", ...inProcess },
    unit: { title: "other unit tests", ...inProcess, joins: "integration" },
  },
  long: {
    mutants: { title: "mutation tests, and simulations of whole clusters", ...computing },
    costly: { title: "costly unit tests", ...inProcess, joins: "integration" },
    clusters: { title: "other integration tests", ...inProcess, joins: "integration" },
    alone: { title: "tests that need the machine for themselves", workers: 1 },
    faults: { title: "faults and overload", workers: 1, joins: "alone" },
    install: { title: "the installed package and its manual", workers: 1, joins: "processes" },
    processes: { title: "tests of processes and other programs", ...processes },
  },
  soak: {
    simulation: { title: "all other histories", ...computing },
    mutants: { title: "all other seeds of whole clusters", ...computing },
    virtual: { title: "unit tests that only compute, with all seeds", ...computing },
    unit: { title: "other unit tests with all seeds", ...unit },
    costly: { title: "costly unit tests with all seeds", ...unit, joins: "unit" },
    integration: { title: "all variants of the main features", ...clusters },
    clusters: { title: "all variants of other integration tests", ...clusters, joins: "integration" },
    load: { title: "minutes of load and of faults", workers: 1 },
    soak: { title: "containers, upgrades and exhaustive searches", ...processes, joins: "processes" },
    alone: { title: "all variants of tests that need the machine for themselves", workers: 1 },
    faults: { title: "all variants of faults", workers: 1 },
    install: {
      title: "separate services, and the package with other tools",
      workers: 1,
      joins: "processes",
    },
    processes: { title: "all variants of tests of processes and other programs", ...processes },
  },
};
// In one run, the background steps of all suites can use all the time that their other steps spend waiting.
suites.ci = { ...suites.check, ...suites.short, ...suites.long };
for (const name of ["simulation", "virtual"]) suites.ci[name] = { ...suites.ci[name], joins: "mutants" };

const { values, positionals: paths } = parseArguments();
if (!Object.hasOwn(suites, values.suite)) usage(`there is no suite "${values.suite}"`);
const steps = suites[values.suite];
// A step that hangs must not hang the whole run. One in the background may have to wait for all others, which take an hour in
// soak, or on slow processors.
const stepTimeoutMs = (values.suite === "soak" ? 4 : 1.4) * 60 * 60_000;
// The checks are about the whole clone, so paths leave them out.
const chosen =
  values.only?.split(",") ?? Object.keys(steps).filter((name) => paths.length === 0 || !steps[name].script);
for (const name of chosen) if (!Object.hasOwn(steps, name)) usage(`there is no step "${name}"`);
if (values.help) usage();
const patterns = chosenPatterns();

const busyMsAtStart = busyMs();
await setUp();
// Some tests run in several suites, with other seeds or sizes.
process.env.QUORUMFS_TEST_SUITE = values.suite;
if (!["check", "short"].includes(values.suite)) {
  // A run that fails prints this seed, and `SEED=... npm run test:long` draws the same random numbers again.
  process.env.SEED ??= String(Math.floor(Math.random() * 2 ** 32));
}
const temporary = mkdtempSync(join(tmpdir(), "quorumfs-test-"));
const total = { passed: 0, failures: [], skips: [] };
process.env.TEST_TIMES_FILE = join(root, timesFile);
mkdirSync(dirname(process.env.TEST_TIMES_FILE), { recursive: true });
writeFileSync(process.env.TEST_TIMES_FILE, "");
try {
  // Some checks use only one processor, so they run beside the tests, not before them.
  const checks = performAll(chosen.filter((name) => steps[name].script));
  const background = performAll(chosen.filter((name) => steps[name].background && !steps[name].script));
  const foreground = chosen.filter((name) => !steps[name].background);
  const early = foreground.filter((name) => steps[name].needsNoPrograms);
  const late = foreground.filter((name) => !early.includes(name));
  await Promise.all([performAll(early), late.length > 0 && installTestPrograms({ isSoak: values.suite === "soak" })]);
  await Promise.all([checks, background, performAll(late)]);
} finally {
  rmSync(temporary, { recursive: true, force: true });
}
if (patterns.length > 0 && total.passed + total.failures.length + total.skips.length === 0)
  usage(`no test of these steps matches ${values.part ?? paths.join(" or ")}`);
const [minutes, cpuMinutes] = [performance.now(), busyMs() - busyMsAtStart].map((ms) => (ms / 60_000).toFixed(1));
console.log(`\n${minutes} minutes, in which this machine has used ${cpuMinutes} CPU minutes`);
for (const line of summaryOf(total)) console.log(line);
if (total.failures.length > 0 && process.env.SEED) console.log(`\nSEED=${process.env.SEED}`);
console.log(`\n${countsOf(total)}`);
process.exitCode = total.failures.length === 0 ? 0 : 1;

/** The CPU time of the whole machine. A process is not told that of the descendants that nobody has waited for. */
function busyMs() {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
}

function parseArguments() {
  const options = {
    suite: { type: "string", default: "short" },
    only: { type: "string" },
    part: { type: "string" },
    help: { type: "boolean" },
  };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return usage(`${error.message.split(". ")[0]}; for Jest's own flags, use: npm run jest -- FLAGS`);
  }
}

/** Patterns for the test files to run; none means all. */
function chosenPatterns() {
  if (values.part === undefined) return values.suite === "soak" && paths.length === 0 ? soakFiles() : paths;
  if (values.suite !== "soak") usage("only the soak suite has parts; use: npm run test:soak -- --part PART");
  if (paths.length > 0) usage("give either parts or paths");
  const parts = values.part.split(",");
  for (const name of parts) if (!Object.hasOwn(soakParts, name)) usage(`there is no part "${name}"`);
  return filesOfParts(parts);
}

function usage(mistake) {
  if (mistake) console.error(mistake);
  console.log("npm test -- [--suite SUITE] [--only STEP,STEP...] [--part PART,PART... | PATH...]");
  for (const [name, suite] of Object.entries(suites)) console.log(`steps of ${name}: ${Object.keys(suite).join(", ")}`);
  console.log(`parts of soak: ${Object.keys(soakParts).join(", ")}`);
  process.exit(mistake ? 2 : 0);
}

async function performAll(names) {
  for (const name of names.filter((one) => !names.includes(steps[one].joins))) {
    const projects = [name, ...names.filter((other) => steps[other].joins === name)];
    const title = projects.map((one) => steps[one].title).join("; ");
    await perform(name, { ...steps[name], title, projects });
  }
}

async function perform(name, step) {
  if (!step.background) console.log(`\n=== ${step.title}`);
  const startedAt = performance.now();
  const result = { passed: 0, failures: [], skips: [], ...(await (step.script ? runScript : runJest)(name, step)) };
  total.passed += result.passed;
  total.failures.push(...result.failures);
  total.skips.push(...result.skips);
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  console.log(`=== ${step.title}: ${countsOf(result)}, ${seconds} s`);
}

async function runScript(name, step) {
  const { failure, output } = await run("npm", ["run", "--silent", step.script], step);
  return failure ? { failures: [{ name: `step ${name}: ${failure}`, message: output }] } : { passed: 1 };
}

async function runJest(project, step) {
  const report = join(temporary, `${project}.json`);
  const tests = ["--selectProjects", ...step.projects, ...patterns.map((pattern) => `--testPathPatterns=${pattern}`)];
  if (patterns.length > 0) tests.push("--passWithNoTests");
  tests.push("--testSequencer=./scripts/test-sequencer.cjs");
  const workers = [`--maxWorkers=${step.workers}`, ...(step.flags ?? [])];
  const args = ["node_modules/jest/bin/jest.js", ...tests, ...workers, "--json", `--outputFile=${report}`];
  const { failure } = await run(process.execPath, [...(step.nodeFlags ?? []), ...args], step);
  const stepFailure = (message) => ({ name: `step ${project}: ${failure ?? "no report"}`, message });
  try {
    const parsed = JSON.parse(readFileSync(report, "utf8"));
    for (const file of parsed.testResults) file.name = relative(root, file.name);
    const result = resultOf(parsed, values.suite === "ci" ? expectedSkips : undefined);
    if (failure && result.failures.length === 0) result.failures.push(stepFailure("no test has failed"));
    return result;
  } catch (error) {
    return { failures: [stepFailure(`Jest wrote no report: ${error.message}`)] };
  }
}

/** Resolves to the output that was held back, and to a `failure` unless the command ended with code 0 and in time. */
function run(command, args, step) {
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd: root,
      // A step that runs beside others prints its output when it has ended.
      stdio: step.background ? ["ignore", "pipe", "pipe"] : "inherit",
      timeout: stepTimeoutMs,
      killSignal: "SIGKILL",
      shell: process.platform === "win32" && command === "npm",
    });
    if (step.background && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW);
    const output = [];
    for (const stream of [child.stdout, child.stderr]) stream?.on("data", (bytes) => output.push(bytes));
    child.on("error", (error) => {
      resolve({ failure: error.message, output: "" });
    });
    child.on("close", (code, signal) => {
      const text = Buffer.concat(output).toString();
      process.stdout.write(text);
      const failure = signal ? `ended by ${signal}` : `exit code ${code}`;
      resolve({ failure: code === 0 ? undefined : failure, output: text });
    });
  });
}
