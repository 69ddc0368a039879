import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, test } from "@jest/globals";
import { lowestNode, pathOf } from "@quorumfs/test-support";
import { describeWith, testOnLinux } from "@quorumfs/test-support/needs";
import { frugalRuntime, serverRuntime } from "../../src/index.js";

const packages = new URL("../../../", import.meta.url);
const built = (name: string) => JSON.stringify(new URL(`platform/dist/adapters/${name}.js`, packages));
const prelude = `
  import * as internals from ${built("node-internals")};
  const [fs, net, v8] = ["fs", "net", "v8"].map((name) => process.getBuiltinModule(name));
  const print = (value) => (fs.writeSync(1, JSON.stringify(value)), process.exit());
  const mebibytes = (count) => Array.from({ length: count * 128 }, () => new Array(1024).fill(0));
  const youngMiBAfterLoad = () => {
    const survivors = [];
    for (let index = 0; index < 2e4; index += 1) survivors[index % 2e3] = new Array(512).fill(0);
    return v8.getHeapSpaceStatistics().find((space) => space.space_name === "new_space").space_size / 2 ** 20;
  };
`;

describe("this Node.js", () => testInternalsOf(process.execPath));
describeWith(lowestNode)("the lowest Node.js", () => testInternalsOf(pathOf(lowestNode)));

function testInternalsOf(node: string): void {
  function printedBy(body: string, options: readonly string[] = []) {
    const args = [...options, "--input-type=module", "--eval", prelude + body];
    const { stdout, stderr } = spawnSync(node, args, { encoding: "utf8", env: {}, timeout: 240_000 });
    // Unknown flags and deprecations are only reported there.
    expect(stderr).toBe("");
    return JSON.parse(stdout);
  }

  test("accepts the options for a small memory limit, which keep the young generation small", () => {
    expect(printedBy("print(youngMiBAfterLoad())", frugalRuntime.nodeOptions)).toBeLessThan(4);
  });

  test("an accepted socket tells its descriptor", () => {
    const body = `
      const server = net.createServer((socket) => print(fs.fstatSync(internals.descriptorOf(socket)).isSocket()));
      server.listen(0, "127.0.0.1", () => net.connect(server.address().port, "127.0.0.1"));
    `;
    expect(printedBy(body)).toBe(true);
  });

  testOnLinux("a connection can be taken from a server's queue", () => {
    const body = `
      const server = net.createServer(() => print([1, 2].map(() => internals.acceptWaiting(server)?.remoteAddress)));
      server.listen(0, "127.0.0.1", () => [1, 2].map(() => net.connect(server.address().port, "127.0.0.1")));
    `;
    expect(printedBy(body)).toEqual(["127.0.0.1", null]);
  });

  test("responses that share a read buffer stay apart, and wait for slow readers, also on reused sockets", () => {
    const body = `
      const [http, contentOf] = [process.getBuiltinModule("http"), (path) => Buffer.alloc(2 ** 23, path)];
      const server = http.createServer(({ url }, response) => response.end(contentOf(url)));
      await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
      const agent = new http.Agent({ keepAlive: true, ...internals.lendingReads() });
      async function get(path) {
        const options = { agent, path, host: "127.0.0.1", port: server.address().port };
        const [response, fragments] = [await new Promise((resolve) => http.get(options, resolve)), []];
        const reads = new Set();
        response.socket.on("data", ({ buffer }) => reads.add(buffer));
        for await (const fragment of response) await new Promise((resolve) => setTimeout(resolve, 2, fragments.push(fragment)));
        const largest = Math.max(...fragments.map(({ length }) => length));
        const isWhole = Buffer.concat(fragments).equals(contentOf(path));
        return { isReused: response.req.reusedSocket, isWhole, isBounded: largest < 2 ** 22, buffers: reads.size };
      }
      print([...(await Promise.all(["/a", "/bc"].map(get))), ...(await Promise.all(["/def", "/ghij"].map(get)))]);
    `;
    expect(printedBy(body)).toEqual(
      [false, false, true, true].map((isReused) => ({ isReused, isWhole: true, isBounded: true, buffers: 1 })),
    );
  });

  test("--semi-space-growth-factor stops and resumes the young generation's growth, up to a server's maximum", () => {
    const body = `print([1, 16].map((factor) => {
      internals.setV8Flag("--semi-space-growth-factor=" + factor);
      return youngMiBAfterLoad();
    }))`;
    const [stopped, resumed] = printedBy(body, serverRuntime.nodeOptions);
    expect(stopped).toBeLessThan(resumed / 2);
    expect(resumed).toBeLessThanOrEqual(32);
  });

  test("--heap-growing-percent decides when the next full collection comes", () => {
    const body = `
      const collect = internals.garbageCollector();
      globalThis.kept = mebibytes(16);
      print([1000, 10].map((percent) => {
        internals.setV8Flag("--heap-growing-percent=" + percent);
        collect();
        const profiler = new v8.GCProfiler();
        profiler.start();
        mebibytes(80);
        return profiler.stop().statistics.some(({ gcType }) => gcType === "MarkSweepCompact");
      }));
    `;
    // Incremental marking would make the outcome depend on time.
    expect(printedBy(body, ["--no-incremental-marking", "--max-semi-space-size=1"])).toEqual([false, true]);
  });

  test("--retain-maps-for-n-gc keeps optimized code although no object of its hidden class is left", () => {
    const bodyFor = (collections) => `
      const collect = internals.garbageCollector();
      internals.setV8Flag("--retain-maps-for-n-gc=${collections}");
      class Request {
        constructor(size) { this.size = size; }
      }
      const sizeOf = (request) => request.size;
      const serve = () => void sizeOf(new Request(1));
      %NeverOptimizeFunction(serve);
      %PrepareFunctionForOptimization(sizeOf);
      serve();
      %OptimizeFunctionOnNextCall(sizeOf);
      serve();
      for (let round = 0; round < 5; round += 1) collect();
      print(%ActiveTierIsTurbofan(sizeOf));
    `;
    expect([2, 1000].map((count) => printedBy(bodyFor(count), ["--allow-natives-syntax"]))).toEqual([false, true]);
  });

  test("a minor collection can be asked for, and frees buffers before it returns", () => {
    const { kinds, freedMiB } = printedBy(`
      const collect = internals.garbageCollector();
      internals.setV8Flag("--no-concurrent-array-buffer-sweeping");
      collect();
      (() => void new ArrayBuffer(8 * 2 ** 20))();
      const before = v8.getHeapStatistics().external_memory;
      const profiler = new v8.GCProfiler();
      profiler.start();
      collect({ type: "minor" });
      const freedMiB = (before - v8.getHeapStatistics().external_memory) / 2 ** 20;
      print({ freedMiB, kinds: profiler.stop().statistics.map(({ gcType }) => gcType) });
    `);
    expect(kinds).toEqual(["Scavenge"]);
    expect(freedMiB).toBeGreaterThan(7);
  });

  test("compacting the heap returns its free pages", () => {
    const heapMiB = printedBy(`
      mebibytes(48);
      setInterval(() => {}, 10);
      await internals.compactHeap();
      setImmediate(() => print(process.memoryUsage().heapTotal / 2 ** 20));
    `);
    expect(heapMiB).toBeLessThan(24);
  });

  test("an accepted socket reads into the buffers that it is given", () => {
    const fragments = printedBy(`
      const server = net.createServer((socket) => {
        const buffers = [];
        const buffer = () => (buffers[buffers.length] = Buffer.alloc(1));
        const callback = () => void (buffers.length === 2 && print(buffers.map(String)));
        if (!internals.setOnRead(socket, { buffer, callback })) print("no such fields");
        socket.on("data", () => print("copied"));
      });
      server.listen(0, "127.0.0.1", () => net.connect(server.address().port, "127.0.0.1").end("ok"));
    `);
    expect(fragments).toEqual(["o", "k"]);
  });

  testOnLinux("a child of ours inherits no connection that has moved to a thread", () => {
    const body = `
      const { startChild } = await import(${JSON.stringify(new URL("service/dist/process/adapters/child.js", packages))});
      const { port1 } = new MessageChannel();
      const filesOf = (pid) => fs.readdirSync("/proc/" + pid + "/fd").flatMap((fd) => {
        try { return fs.readlinkSync("/proc/" + pid + "/fd/" + fd); } catch { return []; }
      });
      const server = net.createServer({ pauseOnConnect: true }, (socket) => {
        const connection = fs.readlinkSync("/proc/self/fd/" + internals.descriptorOf(socket));
        port1.postMessage(socket, [socket]);
        const { pid } = startChild("--eval", ["process.stdin.resume()"]);
        const holders = ["self", pid].filter((one) => filesOf(one).includes(connection));
        setImmediate(() => print(holders));
      });
      server.listen(0, "127.0.0.1", () => net.connect(server.address().port, "127.0.0.1"));
    `;
    expect(printedBy(body)).toEqual(["self"]);
  });

  // Mounts and direct I/O are only for Linux.
  testOnLinux("a lease tells whether a file has a writer", () => {
    const body = `
      const directory = fs.mkdtempSync("/tmp/quorumfs-lease-");
      const [writer, reader] = ["w", "r"].map((flags) => fs.openSync(directory + "/a", flags));
      fs.rmSync(directory, { recursive: true });
      const withWriter = internals.isProvenWithoutWriters(reader);
      fs.closeSync(writer);
      print([withWriter, internals.isProvenWithoutWriters(reader)]);
    `;
    expect(printedBy(body)).toEqual([false, true]);
  });

  testOnLinux("a socket reads a device", () => {
    const body = `internals.deviceSocket(fs.openSync("/dev/random"), { buffer: Buffer.alloc(4), callback: print }).resume()`;
    expect(printedBy(body)).toBe(4);
  });

  testOnLinux.each([
    ["with", serverRuntime.nodeOptions],
    ["without", []],
  ])("an aligned buffer begins at a page, %s the options of a server", (_, options) => {
    // This file shows the arguments of the very call that reads it, and so the buffer's address.
    const body = `
      const buffer = (await import(${built("buffer-pool")})).alignedBuffer(5000);
      fs.readSync(fs.openSync("/proc/thread-self/syscall"), buffer);
      print(Buffer.from(buffer).toString().split(" ")[2]);
    `;
    expect(printedBy(body, options)).toMatch(/^0x\w+000$/);
  });
}

test("no other file reaches into Node.js", () => {
  const reaches =
    /setFlagsFromString|\.binding\(|\b_(handle|readableState|writableState)\b|getOwnPropertySymbols|"node:(vm|inspector)/;
  const files = readdirSync(packages, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith("test"))
    .flatMap(({ name }) => readdirSync(new URL(name, packages)).map((folder) => `${name}/${folder}`))
    .filter((folder) => /\/(src|bin)$/.test(folder))
    .flatMap((folder) =>
      readdirSync(new URL(folder, packages), { recursive: true, encoding: "utf8" }).map((file) => `${folder}/${file}`),
    )
    .filter((file) => /\.[jt]s$/.test(file) && reaches.test(readFileSync(new URL(file, packages), "utf8")));
  expect(files).toEqual(["platform/src/adapters/compile-cache.ts", "platform/src/adapters/node-internals.ts"]);
});
