import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { localPorts, waitUntil } from "@quorumfs/test-support";
import { ConnectingProcesses } from "../../src/nemesis/adapters/connecting-process.js";
import { LinkProxy } from "../../src/nemesis/adapters/link-proxy.js";
import { Links } from "../../src/nemesis/bed/links.js";

const host = "127.0.0.1";
let links: Links;
let proxy: LinkProxy;
let server: Server;
let socket: Socket;
let serverSide: Socket;
/** The data that each side has received. */
let atServer: string;
let atClient: string;

/** Yields to the event loop twice, so that bytes already sent in the other direction have time to arrive. */
const yieldTwice = () => new Promise<void>((resolve) => setImmediate(() => setImmediate(resolve)));

beforeEach(async () => {
  [atServer, atClient] = ["", ""];
  links = new Links();
  const port = await localPorts(2);
  server = createServer((accepted) => {
    serverSide = accepted.on("error", () => undefined).setEncoding("utf8");
    serverSide.on("data", (text: string) => (atServer += text));
  });
  await new Promise<void>((resolve) => server.listen({ host, port }, resolve));
  proxy = await LinkProxy.start({
    ...{ host, port: port + 1, targetPort: port, to: 2, links },
    identifyPeer: async () => "client",
  });
  socket = connect({ host, port: port + 1 }).setEncoding("utf8");
  socket.on("error", () => undefined).on("data", (text: string) => (atClient += text));
  socket.write("a");
  await waitUntil("the connection is established", () => atServer === "a");
});

afterEach(async () => {
  socket.destroy();
  await proxy.close();
  await new Promise<void>((resolve) => server.close(() => resolve()));
});

describe("LinkProxy", () => {
  test("holds one direction only, and loses nothing when it resumes", async () => {
    const undo = links.apply({ from: ["client"], to: [2], passage: "held" });
    socket.write("b");
    serverSide.write("x");
    await waitUntil("the client has received the answer", () => atClient === "x");
    await yieldTwice();
    expect(atServer).toBe("a");
    undo();
    undo();
    await waitUntil("the server has received the held data", () => atServer === "ab");
  });

  test("a broken link closes its connections", async () => {
    const closed = new Promise<void>((resolve) => socket.once("close", () => resolve()));
    links.apply({ from: [2], to: ["client"], passage: "broken" });
    await closed;
  });

  test("ignores rules for other links", async () => {
    links.apply({ from: [1, "supernode"], to: [2], passage: "broken" }, { from: [2], to: [3], passage: "held" });
    socket.write("b");
    serverSide.write("x");
    await waitUntil("data has arrived in both directions", () => atServer === "ab" && atClient === "x");
  });

  test("delays data without reordering it", async () => {
    links.apply({ from: ["client"], to: [2], delayMs: 30 });
    const startedMs = performance.now();
    socket.write("b");
    socket.write("c");
    await waitUntil("the server has received all the data", () => atServer === "abc");
    expect(performance.now() - startedMs).toBeGreaterThan(25);
  });

  test("forwards a close to the other side", async () => {
    const closed = new Promise<void>((resolve) => serverSide.once("close", () => resolve()));
    socket.destroy();
    await closed;
  });
});

describe("ConnectingProcesses", () => {
  let proc: string;

  beforeEach(() => {
    proc = mkdtempSync(join(tmpdir(), "quorumfs-proc-"));
    mkdirSync(join(proc, "net"));
    // A connection as /proc shows it: 127.0.0.1:4369 <- 127.0.0.1:39321, with an inode for each end.
    const columns = "00000000:00000000 00:00000000 00000000     0        0";
    const lines = [
      "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode",
      `   0: 0100007F:9999 0100007F:1111 01 ${columns} 501 1`,
      `   1: 0100007F:1111 0100007F:9999 01 ${columns} 502 1`,
      `   2: 0100007F:8888 0100007F:1111 06 ${columns} 0 1`,
    ];
    writeFileSync(join(proc, "net/tcp"), `${lines.join("\n")}\n`);
    for (const [pid, inode] of [
      [41, 502],
      [42, 501],
    ]) {
      mkdirSync(join(proc, `${pid}/fd`), { recursive: true });
      symlinkSync("/dev/null", join(proc, `${pid}/fd/0`));
      symlinkSync(`socket:[${inode}]`, join(proc, `${pid}/fd/7`));
    }
  });

  afterEach(() => rmSync(proc, { recursive: true }));

  test("finds the candidate process that has connected, and no other", async () => {
    const connection = { remotePort: 0x9999, localPort: 0x1111 };
    const processes = new ConnectingProcesses(() => [40, 41, 42], proc);
    const closing = { remotePort: 0x8888, localPort: 0x1111 };
    const unknown = { remotePort: 1, localPort: 0x1111 };
    const lookups = [connection, closing, unknown].map((each) => processes.find(each));
    expect(await Promise.all(lookups)).toEqual([42, undefined, undefined]);
    expect(await new ConnectingProcesses(() => [41], proc).find(connection)).toBeUndefined();
  });
});
