// Test files run in the worker's own context; see test-runtime.cjs. This prepares it for each file.
import { appendFileSync } from "node:fs";
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { cpuSeconds } from "./cpu-time.mjs";

const bytecode = fileURLToPath(new URL("../node_modules/.cache/test-bytecode", import.meta.url));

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
      process.env.NODE_COMPILE_CACHE = bytecode;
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
