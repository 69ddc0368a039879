// Test files run in the worker's own context; see test-runtime.cjs. This sets their environment variables.
import { setFlagsFromString } from "node:v8";

// Much code runs only in one short test, and optimizing it would not pay off. Later versions lack this flag.
if (process.version.startsWith("v20.")) setFlagsFromString("--interrupt-budget=1000000");

export default class WorkerEnvironment {
  /** Jest puts its globals here. The tests import them instead. */
  global = {};
  #project;
  #variables = { ...process.env };

  constructor({ projectConfig }) {
    this.#project = projectConfig.displayName?.name;
  }

  setup() {
    // Node.js spends 0.1 s on these certificates at each start. Only the installation's tests leave this machine and need them.
    if (this.#project !== "install") delete process.env.NODE_EXTRA_CA_CERTS;
    if (this.#project === "processes") {
      process.env.NODE_OPTIONS = `--import=${new URL("test-preload.mjs", import.meta.url).href}`;
    }
  }

  teardown() {
    for (const name of Object.keys(process.env)) delete process.env[name];
    Object.assign(process.env, this.#variables);
  }

  getVmContext() {
    return null;
  }
}
