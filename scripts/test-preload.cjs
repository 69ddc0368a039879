// Loaded into the processes that tests start on Node.js 20. Most of them end before optimizing their code has paid off.

// Node.js has cached bytecode for its own modules, which V8 rejects once a flag has changed. So the large ones come first.
for (const name of ["child_process", "crypto", "dns", "http2", "https", "readline", "stream/web", "zlib"]) {
  process.getBuiltinModule(name);
}
require("./test-compile-cache.cjs");
require("node:v8").setFlagsFromString("--interrupt-budget=1000000");
