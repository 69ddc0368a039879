import { randomBytes } from "node:crypto";
import { chmodSync, linkSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type CallContext, type Channel, duplexRoute, type Log, noop, silentLog, type TlsSource } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { grpcNetwork } from "../../src/index.js";

const { writeChunk } = ChunkServiceService;
const content = randomBytes(2 ** 20);
const closers: (() => unknown)[] = [];
let authority: TestAuthority;
let directory: string;
let calls: CallContext[];
let warnings: string[];

beforeEach(async () => {
  const parent = mkdtempSync(join(tmpdir(), "quorumfs-sockets-"));
  closers.push(() => rmSync(parent, { recursive: true }));
  [authority, directory, calls, warnings] = [await TestAuthority.create(), join(parent, "s"), [], []];
});

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** Starts DataNode `a`, which fails a write unless it gets `content`. */
async function serve({ hasSocket = true } = {}) {
  const route = duplexRoute(writeChunk, (stream, call) => {
    const pieces: Uint8Array[] = [];
    if (stream.isBulk) calls.push(call);
    stream.onMessage(({ part }) => part?.$case === "data" && pieces.push(part.value));
    stream.onEnd(() => (Buffer.concat(pieces).equals(content) ? stream.end() : stream.fail(new Error("wrong bytes"))));
  });
  const log: Log = { ...silentLog, warn: (event) => void warnings.push(event) };
  const tls = authority.source(await authority.issue({ role: "datanode", id: "a" }));
  const network = grpcNetwork({ log, tls, socketDirectory: hasSocket ? directory : undefined });
  const listener = await network.listen({ host: "127.0.0.1", port: 0, routes: [route] });
  closers.push(() => listener.close(0));
  return listener;
}

async function connect(address: string, tls?: TlsSource): Promise<Channel> {
  const source = tls ?? authority.source(await authority.issue({ role: "gateway", id: "g" }));
  const network = grpcNetwork({ log: silentLog, tls: source, socketDirectory: directory });
  const server = { role: "datanode", id: "a" } as const;
  const channel = network.connect({ address, purpose: "bulk", identity: new Map(), server });
  closers.push(() => channel.close());
  return channel;
}

/** Writes until a call has used a bulk connection. No call may fail. */
async function firstBulkCall(channel: Channel): Promise<CallContext | undefined> {
  while (calls.length === 0) {
    const stream = channel.duplex(writeChunk, {});
    const ended = new Promise<Error | undefined>((resolve) => stream.onEnd(resolve));
    stream.onMessage(noop);
    stream.write({ part: { $case: "data", value: content } });
    stream.end();
    expect(await ended).toBeUndefined();
  }
  return calls.pop();
}

test("a caller has the same identity on the local socket as over TLS, and only its user can reach it", async () => {
  const tls = authority.source(await authority.issue({ role: "gateway", id: "g" }));
  const overTls = await firstBulkCall(await connect((await serve({ hasSocket: false })).address, tls));
  const channel = await connect((await serve()).address, tls);
  const local = await firstBulkCall(channel);
  expect(overTls?.peer).toMatch(/^127\.0\.0\.1:/);
  expect(local?.peer).toBe("local");
  expect(local?.proved).toEqual({ ...overTls?.proved, name: expect.objectContaining({ role: "gateway", id: "g" }) });
  expect(channel.isLocal).toBe(true);
  expect(statSync(directory).mode & 0o777).toBe(0o700);
});

test("a certificate of another authority proves nothing", async () => {
  const foreign = await (await TestAuthority.create()).issue({ role: "gateway", id: "g" });
  const call = await firstBulkCall(await connect((await serve()).address, authority.source(foreign)));
  expect(call).toMatchObject({ peer: "local", proved: { name: undefined, fault: expect.stringContaining("issued") } });
});

test("a DataNode does not listen in a directory that others can enter", async () => {
  mkdirSync(directory);
  chmodSync(directory, 0o750);
  const call = await firstBulkCall(await connect((await serve()).address));
  expect(call?.peer).not.toBe("local");
  expect(readdirSync(directory)).toEqual([]);
  expect(warnings).toEqual(["socket.unused"]);
});

test("a caller does not trust a socket in such a directory", async () => {
  const { address } = await serve();
  chmodSync(directory, 0o777);
  expect((await firstBulkCall(await connect(address)))?.peer).not.toBe("local");
});

test("a path that is too long for a socket leads to TLS", async () => {
  directory = join(directory, "d".repeat(100));
  expect((await firstBulkCall(await connect((await serve()).address)))?.peer).not.toBe("local");
  expect(warnings).toEqual(["socket.unused"]);
});

test("a socket that was left behind fails no call, and the next DataNode replaces it", async () => {
  const first = await serve();
  linkSync(join(directory, "a"), join(directory, "kept"));
  await first.close(0);
  renameSync(join(directory, "kept"), join(directory, "a"));
  expect((await firstBulkCall(await connect((await serve({ hasSocket: false })).address)))?.peer).not.toBe("local");
  expect((await firstBulkCall(await connect((await serve()).address)))?.peer).toBe("local");
});
