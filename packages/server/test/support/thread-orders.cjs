// Loaded into a server. A test gives an order to one of its threads by creating the file `$TEST_ORDERS.NAME`.
const { lookup } = process.getBuiltinModule("node:dns");
const { existsSync, rmSync } = process.getBuiltinModule("node:fs");
const { isMainThread } = process.getBuiltinModule("node:worker_threads");

// Leaves out the hash threads. A thread gets its script only after this file has run.
const isAddressed = () => /quorumfs-(server|storage)\.js$/.test(process.argv[1]);

function onOrder(name, action) {
  const path = `${process.env.TEST_ORDERS}.${name}`;
  setInterval(() => isAddressed() && existsSync(path) && action(path), 100).unref();
}

if (isMainThread) onOrder("lookup", (path) => lookup("localhost", () => rmSync(path, { force: true })));
else {
  onOrder("block", (path) => {
    rmSync(path);
    while (!existsSync(`${path}-end`)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    rmSync(`${path}-end`);
  });
  onOrder("crash", (path) => {
    rmSync(path);
    throw new Error("a crash on purpose");
  });
}
