// Loaded into a server, so that its gateway's threads come and go on any machine. It sees five cores, and ends threads
// after three idle seconds. Its threads are busy while the file $TEST_BUSY exists, or without that variable in waves.
const { subscribe } = process.getBuiltinModule("node:diagnostics_channel");
const { existsSync, readFileSync } = process.getBuiltinModule("node:fs");
const { registerHooks, syncBuiltinESMExports } = process.getBuiltinModule("node:module");
const { isMainThread, threadId } = process.getBuiltinModule("node:worker_threads");

if (isMainThread) {
  process.getBuiltinModule("node:os").availableParallelism = () => 5;
  syncBuiltinESMExports();
  registerHooks?.({
    load: (url, context, next) => {
      const loaded = next(url, context);
      if (!url.includes("/server/dist/bundle/")) return loaded;
      const source = String(loaded.source).replace(/spareSamples\s*<\s*\w+/, "spareSamples<3");
      if (process.env.TEST_BUSY) return { ...loaded, source };
      // The waves start threads even for a single connection.
      return { ...loaded, source: source.replace(/usefulMax\s*=/, "$&range.max||") };
    },
  });
}

const isBusy = () => (process.env.TEST_BUSY ? existsSync(process.env.TEST_BUSY) : Date.now() % 40_000 < 25_000);
const { eventLoopUtilization } = performance;
performance.eventLoopUtilization = (...args) => {
  const real = eventLoopUtilization(...args);
  return new Error().stack.includes("sampleLoad") ? { ...real, utilization: isBusy() ? 1 : 0 } : real;
};

// Each answer names its thread, and a request can give that thread an order.
subscribe("http.server.request.start", ({ request, response }) => {
  response.setHeader("x-thread", threadId);
  const { "x-crash": crashes, "x-block-while": file, "x-read": pipe } = request.headers;
  if (crashes) throw new Error("a crash on purpose");
  if (pipe) response.once("close", () => readFileSync(pipe));
  if (!file) return;
  response.once("close", () => {
    while (existsSync(file)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  });
});
