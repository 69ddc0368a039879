// Replaces Jest's module system with that of Node.js.
//
// Jest gives each test file a new V8 context, in which it loads, compiles and optimizes all code again. Most of our files took
// longer for that than for their tests. Here the files of a worker share the sources and libraries; only modules in a `test` folder
// or in `test-support` are loaded anew. Jest still finds, runs and reports the tests.
// (jest-light-runner does the same, but has no timeouts.)
const { registerHooks } = require("node:module");
const { pathToFileURL } = require("node:url");
const { ModernFakeTimers } = require("@jest/fake-timers");
const { ModuleMocker } = require("jest-mock");
const { load, resolve, sourceMapOf } = require("./test-loader.mjs");

registerHooks({ load, resolve });

// Where jest-circus keeps these.
const eventHandlers = Symbol.for("EVENT_HANDLERS");
const testTimeout = Symbol.for("TEST_TIMEOUT_SYMBOL");

/** Jest asks this for the path of a module's source map for every frame of a stack. Finding it takes a hash of the source. */
class SourceMaps extends Map {
  #paths = new Map();

  get(url) {
    if (!this.#paths.has(url)) this.#paths.set(url, sourceMapOf(url));
    return this.#paths.get(url);
  }
}

const sourceMaps = new SourceMaps();
let files = 0;

/** The methods of jest-runtime that jest-runner and jest-circus call. There is one instance for each test file. */
module.exports = class SharedRuntime {
  /** What the current test file imports from `@jest/globals`. */
  static globals;

  #file = (files += 1);
  #mocks = new ModuleMocker(globalThis);
  #timers;

  constructor(config) {
    this.#timers = new ModernFakeTimers({ config, global: globalThis });
  }

  /** Loads jest-circus anew, because it holds the tests of one file. */
  requireInternalModule(path) {
    delete require.cache[path];
    delete globalThis[eventHandlers];
    delete globalThis[testTimeout];
    return require(path);
  }

  setGlobalsForRuntime(globals) {
    const jest = { setTimeout: (ms) => void (globalThis[testTimeout] = ms) };
    for (const name of ["fn", "spyOn", "restoreAllMocks"]) jest[name] = this.#mocks[name].bind(this.#mocks);
    for (const name of ["useFakeTimers", "useRealTimers", "advanceTimersByTime", "advanceTimersByTimeAsync"]) {
      jest[name] = this.#timers[name].bind(this.#timers);
    }
    SharedRuntime.globals = { ...globals, jest };
  }

  unstable_shouldLoadAsEsm() {
    return true;
  }

  unstable_importModule(path) {
    return import(`${pathToFileURL(path).href}?file=${this.#file}`);
  }

  requireModule(path) {
    return require(path);
  }

  getSourceMaps() {
    return sourceMaps;
  }

  /** The next file must not inherit spies or fake timers. */
  teardown() {
    this.#mocks.restoreAllMocks();
    this.#timers.dispose();
  }

  enterTestCode() {}
  leaveTestCode() {}
  getAllCoverageInfoCopy() {}
};
