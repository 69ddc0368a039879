// Loaded into the processes that tests start on Node.js 20. Most of them end before optimizing their code has paid off.
const { setFlagsFromString } = require("node:v8");
const { isMainThread } = require("node:worker_threads");

// Node.js has cached bytecode for its own modules, which V8 accepts only while all flags have their defaults. So the large ones
// come first, and a server's heap sizes are taken back meanwhile. Its heap exists already, and keeps them.
const heapSizes = isMainThread ? process.execArgv.filter((flag) => /^--.*-space-size=/.test(flag)) : [];
for (const flag of heapSizes) setFlagsFromString(flag.replace(/\d+$/, "0"));
for (const name of ["child_process", "crypto", "dns", "http2", "https", "readline", "stream/web", "zlib"]) {
  process.getBuiltinModule(name);
}
require("./test-compile-cache.cjs");
for (const flag of heapSizes) setFlagsFromString(flag);

setFlagsFromString("--interrupt-budget=1000000");
