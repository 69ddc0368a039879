import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { expect } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { testOnLinux } from "@quorumfs/test-support/needs";

const built = (path: string) => JSON.stringify(new URL(`../../../${path}/index.js`, import.meta.url));
const filesMax = 256;

/** Serves three ports. When its input ends, it opens all files that it still can, and then looks at itself. */
const program = `
  import { once } from "node:events";
  import { openSync } from "node:fs";
  import { createServer } from "node:net";
  import { shareConnections } from ${built("platform/dist")};
  import { Metrics, metricsText, processMetrics } from ${built("service/dist/metrics")};
  import { processProbe } from ${built("service/dist/process")};
  const [metrics, probe, ports] = [new Metrics(), processProbe(), []];
  processMetrics(metrics, { process: "test", version: "1" });
  await metricsText([metrics]);
  probe.sample();
  while (ports.length < 3) {
    const server = createServer((socket) => socket.pipe(socket));
    shareConnections(server, 10_000);
    await once(server.listen(0, "127.0.0.1"), "listening");
    ports.push(server.address().port);
  }
  console.log(JSON.stringify(ports));
  await once(process.stdin.resume(), "end");
  let filesLeft = 0;
  try {
    for (; ; filesLeft += 1) openSync("/dev/null");
  } catch {}
  console.log(JSON.stringify({ filesLeft, ...probe.sample(), page: await metricsText([metrics]) }));
`;

testOnLinux("connections leave descriptors for the store, and probes and metrics do without any", async () => {
  const node = [process.execPath, "--input-type=module", "--eval", program];
  const child = spawn("prlimit", [`--nofile=${filesMax}`, ...node], { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const exited = once(child, "exit");
  const sockets: Socket[] = [];
  const isServed = (port: number) =>
    new Promise((resolve) => {
      const socket = connect(port, "127.0.0.1").on("error", noop);
      sockets.push(socket);
      socket.on("data", () => resolve(true)).on("close", () => resolve(false));
      socket.write("a");
    });
  try {
    const served = [0, 0, 0];
    for (const [index, port] of JSON.parse((await lines.next()).value).entries()) {
      while (await isServed(port)) served[index] += 1;
    }
    expect(served).toEqual([(filesMax * 3) / 8, expect.any(Number), 8]);
    child.stdin.end();
    const { filesLeft, residentBytes, page } = JSON.parse((await lines.next()).value);
    expect(filesLeft).toBeGreaterThan(filesMax / 5);
    expect(residentBytes).toBeGreaterThan(0);
    expect(page).toMatch(/^nodejs_heap_size_used_bytes \d/m);
  } finally {
    child.kill();
    await exited;
    for (const socket of sockets) socket.destroy();
  }
});
