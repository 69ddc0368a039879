import dns from "node:dns";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, jest, test } from "@jest/globals";
import {
  duplexRoute,
  type Listener,
  noop,
  QuorumError,
  serverStreamRoute,
  silentLog,
  splitAddress,
  unaryRoute,
} from "@quorumfs/core";
import { ChunkServiceService, MaintenanceServiceService } from "@quorumfs/proto";
import { turnUntil, VirtualClock } from "@quorumfs/test-support/fakes";
import { GrpcChannel } from "../../src/adapters/channel.js";
import { GrpcJsTransport } from "../../src/adapters/grpc-js-transport.js";
import { resetsPerConnectionMax } from "../../src/adapters/limits.js";
import { grpcNetwork } from "../../src/index.js";
import { deferred } from "../support/deferred.js";
import { count, echo } from "../support/echo.js";

const { checkHealth } = MaintenanceServiceService;
const sockets: Socket[] = [];
const firewall = createServer((socket) => {
  sockets.push(socket.on("error", noop));
  if (isCut) return;
  const server = connect(splitAddress(listener.address)).on("error", noop);
  sockets.push(server);
  socket.pipe(server).pipe(socket);
});

let isCut: boolean;
let isPollStreamed: boolean;
let onEcho: () => unknown;
let streamEnded: ReturnType<typeof deferred<void>>;
let clock: VirtualClock;
let listener: Listener;
let channel: GrpcChannel;

const channelTo = (address: string, limits = {}) =>
  new GrpcChannel({ address, purpose: "bulk", identity: new Map() }, { clock, neighbors: new Set(), ...limits });
const ask = (options = {}) => channel.unary(echo, { text: "hello" }, options);
const poll = () => channel.unary(checkHealth, {}, {});

beforeEach(async () => {
  [isCut, isPollStreamed, onEcho, streamEnded, clock] = [false, false, noop, deferred(), new VirtualClock()];
  const routes = [
    unaryRoute(echo, async (request) => (await onEcho(), request)),
    unaryRoute(checkHealth, async (_request, call) => ((isPollStreamed = !!call.streamEnded), { fault: "" })),
    duplexRoute(ChunkServiceService.writeChunk, (stream) => stream.end()),
    serverStreamRoute(count, async function* ({ upTo }) {
      for (let n = 0; n < upTo; n += 1) yield { n, filler: "x".repeat(1000) };
      streamEnded.resolve();
      throw new QuorumError({ code: "corrupt", message: "the last page is damaged" });
    }),
  ];
  listener = await grpcNetwork({ log: silentLog }).listen({ host: "127.0.0.1", port: 0, routes });
  await once(firewall.listen(0, "127.0.0.1"), "listening");
  channel = channelTo(`127.0.0.1:${(firewall.address() as AddressInfo).port}`);
});

afterEach(async () => {
  channel.close();
  for (const socket of sockets.splice(0)) socket.destroy();
  await Promise.all([listener.close(0), once(firewall.close(), "close")]);
});

async function pollUntilStreamed(): Promise<void> {
  do await poll();
  while (!isPollStreamed);
}

test.each([
  ["an ordinary call", ask, ask],
  ["a health probe", poll, poll],
  ["a health probe on its stream", pollUntilStreamed, poll],
])("%s finds a forgotten connection dead within 5 s, also on a channel for chunks", async (_what, warmUp, call) => {
  await warmUp();
  for (const socket of sockets) socket.unpipe();
  const failure = call().catch((error: unknown) => error);
  await clock.advance(5000);
  expect(await failure).toMatchObject({ code: "unavailable", details: { mayHaveRun: true } });
  await call();
});

test("a forgotten connection takes the channel's pooled bulk connections with it", async () => {
  const write = () => new Promise((resolve) => channel.duplex(ChunkServiceService.writeChunk, {}).onEnd(resolve));
  // The first answer offers bulk connections.
  await Promise.all([ask(), write()]);
  await Promise.all([write(), write()]);
  for (const socket of sockets) socket.unpipe();
  const [stuck, asked] = [write(), ask().catch(noop)];
  await clock.advance(5000);
  await asked;
  expect(await stuck).toMatchObject({ code: "unavailable" });
  expect(await write()).toBeUndefined();
});

test("a health probe fails where only small packets arrive", async () => {
  await pollUntilStreamed();
  const [outer, inner] = sockets;
  outer.unpipe();
  const verdict = deferred<string>();
  outer
    .on("data", (bytes) => (bytes.length > 1400 ? (outer.pause(), verdict.resolve("lost")) : inner.write(bytes)))
    .resume();
  await clock.advance(1000);
  const failure = poll().then(
    () => verdict.resolve("answered"),
    (error: unknown) => error,
  );
  expect(await verdict.promise).toBe("lost");
  await clock.advance(5000);
  expect(await failure).toMatchObject({ code: "unavailable" });
});

test("a slow call outlasts the pings of its connection", async () => {
  const [arrived, mayAnswer] = [deferred(), deferred()];
  onEcho = () => (arrived.resolve(), mayAnswer.promise);
  const answer = ask();
  await arrived.promise;
  const ping = jest.spyOn(GrpcJsTransport.prototype, "ping");
  const pinged = deferred();
  ping.mockImplementation(function (this: GrpcJsTransport, onAnswer) {
    ping.mockRestore();
    this.ping(() => (onAnswer(), pinged.resolve()));
  });
  await clock.advance(2000);
  await pinged.promise;
  await clock.advance(7000);
  mayAnswer.resolve();
  expect(await answer).toEqual({ text: "hello" });
});

test("an attempt whose packets are lost is closed after 3 s, and the call takes a new one", async () => {
  // Loopback loses nothing, so the first socket is kept from dialing.
  const dial = jest.spyOn(Socket.prototype, "connect").mockReturnThis();
  const answer = ask();
  await turnUntil(() => dial.mock.calls.length > 0);
  const [stuck] = dial.mock.contexts as Socket[];
  dial.mockRestore();
  await clock.advance(3000);
  expect(await answer).toEqual({ text: "hello" });
  expect(stuck.destroyed).toBe(true);
});

test("a refused attempt leaves nothing behind that dials again", async () => {
  await listener.close(0);
  const dial = jest.spyOn(Socket.prototype, "connect");
  await expect(channelTo(listener.address).unary(echo, { text: "" }, {})).rejects.toThrow("connection refused");
  // grpc-js's first back-off is one second of real time.
  await sleep(1500);
  const dials = dial.mock.calls.length;
  dial.mockRestore();
  expect(dials).toBe(1);
});

test("a call gives a server that has accepted its connection 10 s to answer, and then takes a new one", async () => {
  isCut = true;
  const answer = ask();
  await once(firewall, "connection");
  isCut = false;
  await once(sockets[0], "data");
  await clock.advance(9000);
  expect(sockets).toHaveLength(1);
  await clock.advance(1000);
  expect(await answer).toEqual({ text: "hello" });
});

test("a call to a server that accepts connections but hangs is known not to have run", async () => {
  isCut = true;
  const failure = ask({ timeoutMs: 1000 }).catch((error: unknown) => error);
  await once(firewall, "connection");
  await clock.advance(1000);
  expect(await failure).toMatchObject({ code: "unavailable", details: { mayHaveRun: false } });
});

test("a slow reader gets every message before the error, even if the server has stopped meanwhile", async () => {
  let messages = 0;
  const read = async (): Promise<void> => {
    for await (const _ of channel.serverStream(count, { upTo: 300 }, {})) {
      if ((messages += 1) === 1) await streamEnded.promise.then(() => listener.close(60_000));
    }
  };
  await expect(read()).rejects.toMatchObject({ code: "corrupt" });
  expect(messages).toBe(300);
});

test("a closed channel lets a running call finish, and then closes its connection", async () => {
  for await (const _ of channel.serverStream(count, { upTo: 100_000 }, {})) break;
  const closed = new Promise((resolve) => sockets[0].once("close", resolve));
  onEcho = () => channel.close();
  expect(await ask()).toEqual({ text: "hello" });
  await closed;
  await expect(ask()).rejects.toMatchObject({ details: { mayHaveRun: false } });
});

test("a name whose addresses all refuse the connection says so", async () => {
  await listener.close(0);
  const found = [
    { address: "::1", family: 6 },
    { address: "127.0.0.1", family: 4 },
  ];
  const lookup = jest
    .spyOn(dns, "lookup")
    .mockImplementation((_name, _options, done) => setImmediate(() => done(null, found)));
  const call = channelTo(`localhost:${splitAddress(listener.address).port}`).unary(echo, { text: "" }, {});
  await expect(call.finally(() => lookup.mockRestore())).rejects.toThrow("connection refused");
});

test("an impossible address is unavailable", async () => {
  await expect(channelTo("127.0.0.1:99999").unary(echo, { text: "" }, {})).rejects.toMatchObject({
    code: "unavailable",
  });
});

test("closing does not leave a socket behind whose data can no longer be sent", async () => {
  const dial = jest.spyOn(Socket.prototype, "connect");
  await poll();
  const [socket] = dial.mock.contexts as Socket[];
  sockets[0].unpipe();
  // More than the kernel's buffers hold.
  const large = { ...checkHealth, requestSerialize: () => Buffer.alloc(1024 * 1024) };
  const calls = Array.from({ length: 16 }, () =>
    channel.unary({ ...large, path: ChunkServiceService.statChunks.path }, {}, {}).catch(noop),
  );
  await turnUntil(() => sockets[0].readableLength > 0);
  channel.close();
  await Promise.all([...calls, once(socket, "close")]);
  expect(socket.destroyed).toBe(true);
});

/** Resolves when the server has the call, which it answers only on `answer`. */
async function heldCall(options = {}) {
  const [arrived, mayAnswer] = [deferred<void>(), deferred<void>()];
  onEcho = () => ((onEcho = noop), arrived.resolve(), mayAnswer.promise);
  const response = ask(options);
  await Promise.race([arrived.promise, response]);
  return { response, answer: mayAnswer.resolve };
}

const connectionsMade = () => sockets.length / 2;

test("a connection is replaced before its stream ids run out, and its calls finish", async () => {
  channel.close();
  channel = channelTo(channel.address, { callsMax: 2 });
  const held = await heldCall();
  for (let call = 0; call < 3; call += 1) await Promise.all([ask(), poll()]);
  expect(connectionsMade()).toBe(4);
  held.answer();
  expect(await held.response).toEqual({ text: "hello" });
});

test("a connection is replaced before Node.js would close it for its cancelled calls", async () => {
  const held = await heldCall();
  for (let call = 0; call <= resetsPerConnectionMax; call += 1) {
    const cancel = new AbortController();
    const { response } = await heldCall({ signal: cancel.signal });
    cancel.abort();
    await expect(response).rejects.toMatchObject({ code: "cancelled" });
  }
  await ask();
  expect(connectionsMade()).toBe(2);
  held.answer();
  expect(await held.response).toEqual({ text: "hello" });
});

test("so is a connection for its cancelled streams", async () => {
  for (let call = 0; call < resetsPerConnectionMax + 10; call += 1) {
    const stream = channel.duplex(ChunkServiceService.writeChunk, { timeoutMs: 60_000 });
    stream.cancel();
    await new Promise((resolve) => stream.onEnd(resolve));
  }
  await turnUntil(() => connectionsMade() === 2);
});
