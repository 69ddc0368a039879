import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, linkSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { connect as connectSocket, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { type CallContext, type Channel, duplexRoute, type Log, noop, silentLog, type TlsSource } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import { waitUntil } from "@quorumfs/test-support";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { testOnLinux } from "@quorumfs/test-support/needs";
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
async function serve({ hasSocket = true, port = 0 } = {}) {
  const route = duplexRoute(writeChunk, (stream, call) => {
    const fragments: Uint8Array[] = [];
    if (stream.isBulk) calls.push(call);
    stream.onMessage(({ part }) => part?.$case === "data" && fragments.push(part.value));
    stream.onEnd(() =>
      Buffer.concat(fragments).equals(content) ? stream.end() : stream.fail(new Error("wrong bytes")),
    );
  });
  const log: Log = { ...silentLog, warn: (event) => void warnings.push(event) };
  const tls = authority.source(await authority.issue({ role: "datanode", id: "a" }));
  const network = grpcNetwork({ log, tls, socketDirectory: hasSocket ? directory : undefined });
  const listener = await network.listen({ host: "127.0.0.1", port, routes: [route] });
  closers.push(() => listener.close(0));
  return listener;
}

async function connect(address: string, tls?: TlsSource, { isInvited = false } = {}): Promise<Channel> {
  const source = tls ?? authority.source(await authority.issue({ role: "gateway", id: "g" }));
  const network = grpcNetwork({ log: silentLog, tls: source, socketDirectory: isInvited ? undefined : directory });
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

describe("a caller that is invited over TLS", () => {
  const invited = (address: string, tls: TlsSource = authority.source()) => connect(address, tls, { isInvited: true });

  test("is the same caller on the socket as over TLS, with and without a certificate", async () => {
    const [withSocket, withoutSocket] = [await serve(), await serve({ hasSocket: false })];
    for (const tls of [authority.source(), authority.source(await authority.issue({ role: "client", id: "c" }))]) {
      const overTls = await firstBulkCall(await invited(withoutSocket.address, tls));
      const channel = await invited(withSocket.address, tls);
      const local = await firstBulkCall(channel);
      expect(channel.isLocal).toBe(true);
      expect(local?.proved).toEqual(overTls?.proved);
      expect(local?.peer).toMatch(/^127\.0\.0\.1:\d+$/);
      expect(local?.identity).toEqual(overTls?.identity);
    }
  });

  test("tells another listener at that path nothing but its secret, and uses TLS", async () => {
    const { address } = await serve();
    const heard: Buffer[] = [];
    rmSync(join(directory, "a"));
    const other = createServer((socket) => {
      socket.on("error", noop).on("data", (bytes: Buffer) => {
        heard.push(bytes);
        socket.write(bytes.subarray(2));
      });
    }).listen(join(directory, "a"));
    closers.push(() => other.close());
    const channel = await invited(address);
    await firstBulkCall(channel);
    expect(channel.isLocal).toBe(false);
    expect(Buffer.concat(heard)).toHaveLength(2 + 32);
  });

  test("uses TLS if it cannot reach the socket, as another user or in another container", async () => {
    const { address } = await serve();
    rmSync(join(directory, "a"));
    const channel = await invited(address);
    await firstBulkCall(channel);
    expect(channel.isLocal).toBe(false);
  });

  test("is invited again after a restart of the DataNode", async () => {
    const first = await serve();
    const channel = await invited(first.address);
    await firstBulkCall(channel);
    await first.close(0);
    await waitUntil("the channel has noticed", async () => {
      channel.duplex(writeChunk, { signal: AbortSignal.abort() }).onEnd(noop);
      return !channel.isLocal;
    });
    await serve({ port: Number(first.address.split(":")[1]) });
    await firstBulkCall(channel);
    expect(channel.isLocal).toBe(true);
  });

  /** Opens a TLS connection, and returns what its caller would send on the socket. */
  async function greetingOf(address: string, localAddress: string) {
    const port = Number(address.split(":")[1]);
    const options = { host: "127.0.0.1", port, localAddress, rejectUnauthorized: false, ALPNProtocols: ["h2"] };
    const tls = connectTls(options).on("error", noop);
    closers.push(() => tls.destroy());
    await once(tls, "data");
    const secret = tls.exportKeyingMaterial(64, "EXPORTER-quorumfs-local-socket", Buffer.alloc(0)).subarray(0, 32);
    return { tls, greeting: Buffer.concat([Buffer.alloc(2), secret]) };
  }

  function isAnswered(greeting: Buffer): Promise<boolean> {
    const socket = connectSocket(join(directory, "a")).on("error", noop);
    closers.push(() => socket.destroy());
    socket.write(greeting);
    return new Promise((resolve) => socket.once("data", () => resolve(true)).once("close", () => resolve(false)));
  }

  test("is admitted only with the secret of a TLS connection that is still open", async () => {
    const { tls, greeting } = await greetingOf((await serve()).address, "127.0.0.1");
    expect(await isAnswered(Buffer.concat([Buffer.alloc(2), randomBytes(32)]))).toBe(false);
    expect(await isAnswered(greeting)).toBe(true);
    tls.destroy();
    await waitUntil("the invitation has ended", async () => !(await isAnswered(greeting)));
  });

  testOnLinux("must come from the DataNode's own address", async () => {
    const { greeting } = await greetingOf((await serve()).address, "127.0.0.2");
    expect(await isAnswered(greeting)).toBe(false);
  });
});
