// Loaded into a server. It prints what shows only in its speed otherwise.
const { subscribe } = process.getBuiltinModule("node:diagnostics_channel");

process.on("worker", (worker) => worker.on("message", ({ digest }) => console.log(`hashed on a thread: ${digest}`)));

// Without the options of the launcher, the buffers into which a DataNode reads are resizable. No copy of them is.
subscribe("http.server.request.start", ({ request, response }) => {
  const { write } = response;
  response.write = (bytes, ...rest) => {
    if (bytes.buffer?.resizable) console.log(`sent from the DataNode's memory: ${request.url}`);
    return write.call(response, bytes, ...rest);
  };
});
