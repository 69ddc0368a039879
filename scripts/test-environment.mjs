// Test files run in the worker's own context; see test-runtime.cjs. This prepares it for each file.
import { execFileSync } from "node:child_process";
import { appendFileSync } from "node:fs";
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import { cpuSeconds } from "./cpu-time.mjs";

// Much code runs only in one short test, and optimizing it would not pay off. Later versions lack this flag.
if (process.version.startsWith("v20.")) setFlagsFromString("--interrupt-budget=1000000");

// The programs that tests start may run on another Node.js than the tests; see test.mjs.
if (process.env.TEST_PROGRAMS_NODE) Object.assign(process, { execPath: process.env.TEST_PROGRAMS_NODE, execArgv: [] });
const areProgramsOnNode20 = execFileSync(process.execPath, ["--version"], { encoding: "utf8" }).startsWith("v20.");

const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url));
const preload = `--require=${JSON.stringify(pathOf("test-preload.cjs"))}`;
/**
 * These make the start of a process cheaper. Without `--use-openssl-ca`, Node.js 20 would parse all public authorities, even
 * for a connection that trusts only the cluster's.
 */
const fastStart = areProgramsOnNode20
  ? { NODE_OPTIONS: `--experimental-vm-modules --disable-warning=ExperimentalWarning --use-openssl-ca ${preload}` }
  : { NODE_COMPILE_CACHE: pathOf("../node_modules/.cache/test-bytecode") };

export default class WorkerEnvironment {
  /** Jest puts its globals here. The tests import them instead. */
  global = {};
  #project;
  #variables = { ...process.env };
  #path;
  #start = { cpuSeconds: cpuSeconds(), ms: performance.now() };

  constructor({ projectConfig }, { testPath }) {
    this.#path = relative(projectConfig.rootDir, testPath);
    this.#project = projectConfig.displayName?.name;
  }

  setup() {
    // Jest has raised this to 100, and each `expect` takes a stack trace.
    Error.stackTraceLimit = 20;
    // Node.js spends 0.1 s on these certificates at each start. Only tests that install packages need them.
    if (!["install", "soak"].includes(this.#project)) delete process.env.NODE_EXTRA_CA_CERTS;
    if (["processes", "faults"].includes(this.#project)) {
      Object.assign(process.env, fastStart);
      // OpenSSL would parse all of this file.
      delete process.env.SSL_CERT_FILE;
    }
  }

  teardown() {
    for (const name of Object.keys(process.env)) delete process.env[name];
    Object.assign(process.env, this.#variables);
    if (process.env.TEST_TIMES_FILE === undefined) return;
    const seconds = [cpuSeconds() - this.#start.cpuSeconds, (performance.now() - this.#start.ms) / 1000];
    const row = [...seconds.map((each) => each.toFixed(1)), this.#project, this.#path];
    appendFileSync(process.env.TEST_TIMES_FILE, `${row.join("\t")}\n`);
  }

  getVmContext() {
    return null;
  }
}
