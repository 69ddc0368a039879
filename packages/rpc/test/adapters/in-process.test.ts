import { randomBytes } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterEach, beforeAll, expect, test } from "@jest/globals";
import { duplexRoute, noop, QuorumError, silentLog } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { grpcNetwork } from "../../src/index.js";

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

/** Opens a call, and returns both of its ends. */
async function open(method, { own = undefined, inProcess = true, signal = undefined } = {}) {
  let onCall;
  const called = new Promise((resolve) => (onCall = resolve));
  const routes = [duplexRoute(method, (served, call) => onCall({ served, call }))];
  const listener = await networkOf(await authority.issue(server)).listen({ host: "127.0.0.1", port: 0, routes });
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
  controller.abort();
  expect(await ended).toMatchObject({ code: "cancelled", details: { mayHaveRun: true } });
  expect(await endOf(served)).toMatchObject({ code: "unavailable" });
  expect(call.signal.aborted).toBe(true);
});

test("a server that closes breaks its calls, which may have run, and gets no more", async () => {
  const { listener, channel, ended } = await open(writeChunk);
  await listener.close(0);
  expect(await ended).toMatchObject({ code: "unavailable", details: { mayHaveRun: true } });
  expect(await endOf(channel.duplex(writeChunk, {}))).toMatchObject({ code: "unavailable" });
});
