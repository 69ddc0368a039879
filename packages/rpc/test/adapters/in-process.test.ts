import { randomBytes } from "node:crypto";
import { getEventListeners, once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MessageChannel } from "node:worker_threads";
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import { duplexRoute, noop, QuorumError, silentLog } from "@quorumfs/core";
import { alignedBuffers, plainBuffers } from "@quorumfs/platform";
import { ChunkServiceService } from "@quorumfs/proto";
import { waitUntil } from "@quorumfs/test-support";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { localServers } from "../../src/adapters/in-process/endpoints.js";
import { callOtherThread, grpcNetwork, serveOtherThread } from "../../src/index.js";

const { readChunk, writeChunk } = ChunkServiceService;
const gateway = { role: "gateway", id: "g" } as const;
const server = { role: "datanode", id: "a" } as const;
const closers: (() => unknown)[] = [];
let authority: TestAuthority;

beforeAll(async () => void (authority = await TestAuthority.create()));

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

const networkOf = (own, inProcess = true) => grpcNetwork({ log: silentLog, tls: authority.source(own), inProcess });
const dataOf = (value) => ({ part: { $case: "data", value } });
const endOf = (stream) => new Promise((resolve) => stream.onEnd(resolve));

/** The callers' port, while calls go through a link. */
let link;

/** Both sides run on this thread, but see only what passes the ports. Returns the servers' port. */
function linkThreads(silenceMs = 600_000) {
  const { port1, port2 } = new MessageChannel();
  callOtherThread((link = port1), silenceMs);
  serveOtherThread(port2);
  const closed = Promise.all([once(port1, "close"), once(port2, "close")]);
  closers.push(async () => {
    link = undefined;
    port1.close();
    await closed;
  });
  return port2;
}

/** Keeps what arrives at the port from its side of the link, until the result is called. */
function block(port) {
  const [listener] = getEventListeners(port, "message");
  const held = [];
  const hold = (frames) => held.push(frames);
  port.on("message", hold).off("message", listener);
  return () => {
    port.on("message", listener).off("message", hold);
    held.forEach(listener);
  };
}

/** Opens a call, and returns both of its ends. */
async function open(method, { own = undefined, inProcess = true, signal = undefined } = {}) {
  const { promise: called, resolve: onCall } = Promise.withResolvers();
  const routes = [duplexRoute(method, (served, call) => onCall({ served, call }))];
  const listener = await networkOf(await authority.issue(server)).listen({ host: "127.0.0.1", port: 0, routes });
  if (link) {
    const direct = localServers.get(server.id);
    await waitUntil("the offer has arrived", () => localServers.get(server.id) !== direct);
  }
  const network = networkOf(own ?? (await authority.issue(gateway)), inProcess);
  const channel = network.connect({ address: listener.address, purpose: "bulk", identity: new Map(), server });
  closers.push(
    () => listener.close(0),
    () => channel.close(),
  );
  const caller = channel.duplex(method, { signal });
  caller.onMessage(noop);
  const ended = endOf(caller);
  return { ...(await called), caller, ended, listener, channel };
}

describe.each(["one thread", "two threads"])("on %s", (threads) => {
  beforeEach(() => void (threads === "two threads" && linkThreads()));

  test("a caller in the same process has the same identity as over TLS", async () => {
    const own = await authority.issue(gateway);
    const overTls = (await open(writeChunk, { own, inProcess: false })).call;
    const { call } = await open(writeChunk, { own });
    expect([overTls.peer, call.peer]).toEqual([expect.stringMatching(/^127/), "local"]);
    expect(call.proved).toEqual({ ...overTls.proved, name: expect.objectContaining(gateway) });
  });

  test.each([
    ["of another authority", async () => (await TestAuthority.create()).issue(gateway)],
    ["that has expired", () => authority.issue(gateway, { days: 1, wallMs: Date.now() - 10 * 86_400_000 })],
  ])("a certificate %s proves nothing", async (_, issue) => {
    const { call } = await open(writeChunk, { own: await issue() });
    expect(call).toMatchObject({ peer: "local", proved: { name: undefined, fault: expect.any(String) } });
  });

  test("a caller that reuses its buffer does not change what the server has got", async () => {
    const { caller, served } = await open(writeChunk);
    const content = randomBytes(100_000);
    const buffer = Buffer.from(content);
    caller.write(dataOf(buffer));
    const { part } = await new Promise((resolve) => served.onMessage(resolve));
    buffer.fill(0);
    expect(content.equals(part.value)).toBe(true);
  });

  test("a server that pauses holds the caller back, and then gets everything in order", async () => {
    const { caller, served } = await open(writeChunk);
    const [sent, got] = [[], []];
    served.onMessage(({ part }) => got.push(part.value[0]));
    served.pause();
    do sent.push(sent.length);
    while (caller.write(dataOf(Uint8Array.of(sent.at(-1)))));
    const drained = new Promise((resolve) => caller.onDrain(resolve));
    caller.end();
    await nextTurn();
    expect(got).toEqual([]);
    served.resume();
    await Promise.all([drained, endOf(served)]);
    expect(got).toEqual(sent);
  });

  test("the server's error reaches the caller with its code and details", async () => {
    const { served, ended } = await open(writeChunk);
    served.fail(new QuorumError({ code: "resource_exhausted", message: "busy", details: { retryAfterMs: 7 } }));
    expect(await ended).toMatchObject({ code: "resource_exhausted", details: { retryAfterMs: 7 } });
  });

  test("a cancelled call ends on both sides", async () => {
    const controller = new AbortController();
    const { served, call, ended } = await open(writeChunk, { signal: controller.signal });
    const servedEnd = endOf(served);
    controller.abort();
    expect(await ended).toMatchObject({ code: "cancelled", details: { mayHaveRun: true } });
    expect(await servedEnd).toMatchObject({ code: "unavailable" });
    expect(call.signal.aborted).toBe(true);
  });

  test("a server that closes breaks its calls, which may have run, and gets no more", async () => {
    const { listener, channel, ended } = await open(writeChunk);
    await listener.close(0);
    expect(await ended).toMatchObject({ code: "unavailable", details: { mayHaveRun: true } });
    expect(await endOf(channel.duplex(writeChunk, {}))).toMatchObject({ code: "unavailable" });
  });
});

test("only a message that is handed over arrives without a copy, and says so", async () => {
  const { caller, served, ended } = await open(readChunk);
  const message = { data: randomBytes(100_000), offset: 0, blockCrc32c: [], chunkCrc32c: [] };
  const seen = [];
  caller.onMessage(({ data }) => seen.push([data.buffer === message.data.buffer, caller.isHandedOver]));
  served.handOver(message, noop);
  served.write(message);
  served.end();
  expect(await ended).toBeUndefined();
  expect(seen).toEqual([
    [true, true],
    [false, false],
  ]);
});

describe("between threads", () => {
  const fragmentOf = (data) => ({ data, offset: 7, blockCrc32c: [1], chunkCrc32c: [] });

  test("a pooled buffer moves to the caller, and home again when it is given back", async () => {
    const port = linkThreads();
    const { caller, served } = await open(readChunk);
    const content = randomBytes(100_000);
    const data = plainBuffers.take(content.length).fill(content);
    served.handOver(fragmentOf(data), noop);
    const got = await new Promise((resolve) => caller.onMessage(resolve));
    expect([data.length, caller.isHandedOver, got.offset, content.equals(got.data)]).toEqual([0, true, 7, true]);
    plainBuffers.giveBack(got.data);
    // A mark, by which the memory is known again.
    got.data.set(content);
    await once(port, "message");
    expect(got.data).toHaveLength(0);
    expect(content.equals(plainBuffers.take(content.length))).toBe(true);
  });

  test("any other buffer is copied", async () => {
    linkThreads();
    const { caller, served } = await open(readChunk);
    for (const data of [alignedBuffers.take(100_000).fill(3), Buffer.from("small")]) {
      const content = Buffer.from(data);
      served.handOver(fragmentOf(data), noop);
      const got = await new Promise((resolve) => caller.onMessage(resolve));
      expect(data.length > 0 && content.equals(got.data)).toBe(true);
    }
  });

  test("a caller that pauses holds the server back after a few fragments", async () => {
    linkThreads();
    const { caller, served, ended } = await open(readChunk);
    let sent = 0;
    const got = [];
    caller.onMessage(({ data }) => got.push(data[0]));
    caller.pause();
    for (let index = 0; index < 8; index += 1)
      served.write(fragmentOf(Buffer.alloc(2 ** 20, index)), () => (sent += 1));
    served.end();
    await once(link, "message");
    await nextTurn();
    expect(sent).toBe(2);
    caller.resume();
    expect(await ended).toBeUndefined();
    expect(got).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  });

  test("a silent thread breaks its calls, and gets none until it answers again", async () => {
    const port = linkThreads(1000);
    const { channel, ended, served } = await open(writeChunk);
    const unblock = block(port);
    expect(await ended).toMatchObject({ code: "unavailable", details: { mayHaveRun: true } });
    expect(await endOf(channel.duplex(writeChunk, {}))).toMatchObject({ details: { mayHaveRun: false } });
    unblock();
    expect(await endOf(served)).toMatchObject({ code: "unavailable" });
    expect((await open(writeChunk)).call.peer).toBe("local");
  });

  test("chunks use the network while the thread lags", async () => {
    const port = linkThreads();
    const { channel } = await open(writeChunk);
    block(port);
    await waitUntil("a call uses gRPC", () => !channel.duplex(writeChunk, {}).isBulk);
  });

  test("a thread that ends breaks its calls, which may have run", async () => {
    const port = linkThreads();
    const { channel, ended } = await open(writeChunk);
    port.close();
    expect(await ended).toMatchObject({ code: "unavailable", details: { mayHaveRun: true } });
    expect(channel.isLocal).toBe(false);
  });
});
