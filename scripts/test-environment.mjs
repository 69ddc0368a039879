// Jest's Node.js environment, without the parts that make our code several times slower.
import asyncHooks from "node:async_hooks";
import { setFlagsFromString } from "node:v8";
import vm from "node:vm";
import { TestEnvironment } from "jest-environment-node";

// Each test file gets a fresh copy of all code, and most end before optimizing it has paid off. Later versions lack this flag.
if (process.version.startsWith("v20.")) setFlagsFromString("--interrupt-budget=1000000");

const { AsyncLocalStorage } = asyncHooks;

/**
 * Jest keeps track of the running test in an AsyncLocalStorage, one more for each file, and never disables them. Before Node.js 24,
 * each of them adds work to every promise. A variable is enough, because no file here uses `test.concurrent`.
 */
class RunningTest {
  #store;

  async run(store, action) {
    const outer = this.#store;
    this.#store = store;
    try {
      return await action();
    } finally {
      this.#store = outer;
    }
  }

  getStore() {
    return this.#store;
  }
}

export default class PlainEnvironment extends TestEnvironment {
  constructor(config, context) {
    // Jest's global object is a proxy, which V8 has to ask for each `Math` and `Uint8Array`. This one is a plain object.
    const { createContext } = vm;
    vm.createContext = () => createContext(vm.constants.DONT_CONTEXTIFY);
    try {
      super(config, context);
    } finally {
      vm.createContext = createContext;
    }
    asyncHooks.AsyncLocalStorage = RunningTest;
    // Node.js spends 0.1 s on these certificates at each start. Only the installation's tests leave this machine and need them.
    if (config.projectConfig.displayName?.name !== "install") delete this.global.process.env.NODE_EXTRA_CA_CERTS;
    if (config.projectConfig.displayName?.name === "processes") {
      this.global.process.env.NODE_OPTIONS = `--import=${new URL("test-preload.mjs", import.meta.url).href}`;
    }
  }

  handleTestEvent({ name }) {
    // Jest has made its storage by now, and the test file is not loaded yet.
    if (name === "setup") asyncHooks.AsyncLocalStorage = AsyncLocalStorage;
  }
}
