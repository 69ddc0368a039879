// Loaded into a server. It prints what shows only in its speed otherwise.
const { subscribe } = process.getBuiltinModule("node:diagnostics_channel");
const fs = process.getBuiltinModule("node:fs");

process.on("worker", (worker) =>
  worker.on("message", (digest) => {
    if (typeof digest === "string" && digest) console.log(`hashed on a thread: ${digest}`);
  }),
);

// A copy may be in a buffer from the same pool, but then has other bytes or another place than the last read into it.
const lastReads = new WeakMap();
const markOf = (bytes) => `${bytes.byteOffset} ${bytes.subarray(0, 32).join()}`;
const { read } = fs;
fs.read = (descriptor, target, ...rest) => {
  const onRead = rest.pop();
  read(descriptor, target, ...rest, (...results) => {
    lastReads.set(target.buffer, markOf(target));
    onRead(...results);
  });
};
process.getBuiltinModule("node:module").syncBuiltinESMExports();

subscribe("http.server.request.start", ({ request, response }) => {
  const { write } = response;
  response.write = (bytes, ...rest) => {
    if (bytes.buffer && lastReads.get(bytes.buffer) === markOf(bytes))
      console.log(`sent from the DataNode's memory: ${request.url}`);
    return write.call(response, bytes, ...rest);
  };
});
