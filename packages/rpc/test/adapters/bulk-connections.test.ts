import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from "node:net";
import { afterEach, describe, expect, test } from "@jest/globals";
import {
  type CallContext,
  type Channel,
  duplexRoute,
  noop,
  QuorumError,
  type ServedDuplex,
  silentLog,
  type TlsSource,
} from "@quorumfs/core";
import { isAligned } from "@quorumfs/platform";
import { BulkCall, ChunkServiceService, type WriteChunkRequest, type WriteChunkResponse } from "@quorumfs/proto";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { turnUntil } from "@quorumfs/test-support/fakes";
import { readInto } from "../../src/adapters/bulk/read-into.js";
import { bulkConnectionsMax } from "../../src/adapters/limits.js";
import { grpcNetwork } from "../../src/index.js";
import { deferred } from "../support/deferred.js";

type Stream = ServedDuplex<WriteChunkResponse, WriteChunkRequest>;

const { writeChunk } = ChunkServiceService;
const content = randomBytes(2 ** 20);
const closers: (() => unknown)[] = [];

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

function upload(channel: Channel, fragments: readonly Uint8Array[] = []) {
  const stream = channel.duplex(writeChunk, {});
  const ended = new Promise<Error | undefined>((resolve) => stream.onEnd(resolve));
  stream.onMessage(noop);
  for (const value of fragments) stream.write({ part: { $case: "data", value } });
  stream.end();
  return { stream, ended };
}

/** A server, and a channel that has learned from one gRPC call that the server takes bulk connections. */
async function start(
  handle: (stream: Stream, call: CallContext) => void,
  tls?: { server: TlsSource; client: TlsSource },
) {
  const route = duplexRoute(writeChunk, (stream, call) => (stream.isBulk ? handle(stream, call) : stream.end()));
  const network = grpcNetwork({ log: silentLog, tls: tls?.server });
  const listener = await network.listen({ host: "127.0.0.1", port: 0, routes: [route] });
  const channel = grpcNetwork({ log: silentLog, tls: tls?.client }).connect({
    address: listener.address,
    purpose: "bulk",
    identity: new Map([["name", "tester"]]),
    server: tls && { role: "datanode" },
  });
  closers.push(
    () => listener.close(0),
    () => channel.close(),
  );
  const first = upload(channel);
  expect(first.stream.isBulk).toBeUndefined();
  await first.ended;
  return { channel, listener, port: Number(listener.address.split(":")[1]) };
}

async function certificates() {
  const authority = await TestAuthority.create();
  const sourceOf = async (role: "datanode" | "client") => authority.source(await authority.issue({ role, id: "a" }));
  return { server: await sourceOf("datanode"), client: await sourceOf("client") };
}

describe.each(["plaintext", "TLS"])("over %s", (kind) => {
  test("content arrives intact and aligned across pauses, and calls reuse the connection", async () => {
    const calls: CallContext[] = [];
    const received: Uint8Array[] = [];
    const { channel } = await start(
      (stream, call) => {
        calls.push(call);
        stream.onMessage(({ part }) => {
          if (part?.$case === "data") received.push(part.value);
          stream.pause();
          setImmediate(() => stream.resume());
        });
        stream.onEnd(() => stream.end());
      },
      kind === "TLS" ? await certificates() : undefined,
    );
    const fragments = [1, content.length, 5000, 3, 300_001, content.length].map((size) => content.subarray(0, size));
    expect(await upload(channel, fragments).ended).toBeUndefined();
    expect(await upload(channel, fragments).ended).toBeUndefined();
    expect(Buffer.concat(received).equals(Buffer.concat([...fragments, ...fragments]))).toBe(true);
    expect(received.filter(({ length }) => length > 300_000).every(isAligned)).toBe(true);
    expect(calls[1]?.peer).toBe(calls[0]?.peer);
    expect(calls[1]?.identity.get("name")).toBe("tester");
    expect(calls[1]?.proved?.name?.role).toBe(kind === "TLS" ? "client" : undefined);
  });
});

test("a refusal reaches a client that is still sending, and the next call works", async () => {
  let calls = 0;
  const { channel } = await start((stream) => {
    if ((calls += 1) === 1) throw new QuorumError({ code: "permission_denied", message: "not this one" });
    stream.onEnd(() => stream.end());
  });
  const many = Array.from({ length: 20 }, () => content);
  expect(await upload(channel, many).ended).toMatchObject({ code: "permission_denied", message: "not this one" });
  const next = upload(channel, [content]);
  expect(next.stream.isBulk).toBe(true);
  expect(await next.ended).toBeUndefined();
});

test("cancelling a call aborts its signal at the server", async () => {
  const [begun, aborted] = [deferred(), deferred()];
  const { channel } = await start((_stream, { signal }) => {
    signal.addEventListener("abort", () => aborted.resolve());
    begun.resolve();
  });
  const { stream, ended } = upload(channel);
  await begun.promise;
  stream.cancel();
  expect(await ended).toMatchObject({ code: "cancelled" });
  await aborted.promise;
});

test("a paused server applies backpressure to the sender", async () => {
  const { channel } = await start((stream) => stream.pause());
  const stream = channel.duplex(writeChunk, {});
  let sent = 0;
  const send = () => {
    while (sent < 100 && (sent += 1) && stream.write({ part: { $case: "data", value: content } }));
  };
  stream.onDrain(send);
  send();
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect(sent).toBeLessThan(50);
});

test("calls beyond the limit of connections use gRPC", async () => {
  const { channel } = await start(noop);
  const calls = Array.from({ length: bulkConnectionsMax + 1 }, () => upload(channel));
  expect(calls.filter(({ stream }) => stream.isBulk)).toHaveLength(bulkConnectionsMax);
  expect(await calls.at(-1)?.ended).toBeUndefined();
});

test("after a bulk connection that was never answered, calls use gRPC again", async () => {
  const { channel, listener } = await start(noop);
  await listener.close(0);
  expect(await upload(channel).ended).toMatchObject({ code: "unavailable", details: { mayHaveRun: false } });
  expect(upload(channel).stream.isBulk).toBeUndefined();
});

test("a shutdown lets a running call finish", async () => {
  const streams: Stream[] = [];
  const begun = deferred();
  const { channel, listener } = await start((stream) => (streams.push(stream), begun.resolve()));
  const { ended } = upload(channel);
  await begun.promise;
  const closed = listener.close(600_000);
  streams[0]?.end();
  expect(await ended).toBeUndefined();
  channel.close();
  await closed;
});

test("a shutdown still delivers an answer that was written in the same turn", async () => {
  const { channel, listener } = await start((stream) =>
    stream.onEnd(() => {
      stream.end();
      void listener.close(600_000);
    }),
  );
  expect(await upload(channel).ended).toBeUndefined();
  channel.close();
});

function frame(kind: number, body: Uint8Array, length = body.length): Buffer {
  const head = Buffer.alloc(7, 0).fill(kind, 0, 1);
  head.writeUInt32BE(length, 1);
  return Buffer.concat([head, body]);
}

const callOf = (path: string) => frame(0x51, BulkCall.encode({ path, metadata: new Map() }).finish());
const call = callOf(writeChunk.path);

test("a client that makes calls without waiting for their answers is disconnected", async () => {
  let calls = 0;
  const { port } = await start((stream) => ((calls += 1), stream.end()));
  const socket = connectTcp(port, "127.0.0.1").on("error", noop).resume();
  const whole = Buffer.concat([call, frame(0x53, Buffer.alloc(0))]);
  socket.end(Buffer.concat(Array.from({ length: 10 }, () => whole)));
  await new Promise((resolve) => socket.once("close", resolve));
  expect(calls).toBe(2);
});

test("the server sees how much of a message has arrived, and treats a half-close as a cancellation", async () => {
  const aborted = deferred();
  let served: Stream | undefined;
  const { port } = await start((stream, { signal }) => {
    served = stream;
    signal.addEventListener("abort", () => aborted.resolve());
  });
  const socket = connectTcp({ port, host: "127.0.0.1", allowHalfOpen: true }).on("error", noop).resume();
  closers.push(() => socket.destroy());
  socket.write(Buffer.concat([call, frame(0x52, content.subarray(0, 70_000), content.length)]));
  await turnUntil(() => served?.partialBytes === 70_000);
  socket.end();
  await Promise.all([aborted.promise, once(socket, "end")]);
});

describe("a malformed connection is closed, and the server carries on", () => {
  test.each([
    ["a call that cannot be decoded", [frame(0x51, Buffer.from([0xff]))]],
    ["a method that is not served there", [callOf(ChunkServiceService.keepChunks.path)]],
    ["a second call during the first", [call, call]],
    ["a message of 2 GiB", [call, frame(0x52, Buffer.alloc(0), 2 ** 31)]],
    ["a message after the end", [call, frame(0x53, Buffer.alloc(0)), frame(0x52, Buffer.alloc(1))]],
    ["an unknown kind of frame", [call, frame(0x07, Buffer.alloc(1))]],
  ])("%s", async (_name, frames) => {
    let isMalformed = true;
    const { channel, port } = await start((stream) => isMalformed || stream.end());
    const socket = connectTcp(port, "127.0.0.1").on("error", noop).resume();
    socket.write(Buffer.concat(frames));
    await new Promise((resolve) => socket.once("close", resolve));
    isMalformed = false;
    expect(await upload(channel).ended).toBeUndefined();
  });
});

test("this release of Node.js can read from an accepted socket without copying", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connectTcp((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = (await once(server, "connection")) as [Socket];
  closers.push(() => (client.destroy(), socket.destroy(), server.close()));
  const target = Buffer.alloc(2);
  const filled = deferred();
  expect(readInto(socket, { target: () => target, filled: () => filled.resolve() })).toBe(true);
  socket.resume();
  client.write("ok");
  await filled.promise;
  expect(target.toString()).toBe("ok");
});

test("bytes that were buffered in several fragments all come before those that are read directly", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connectTcp((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = (await once(server, "connection")) as [Socket];
  closers.push(() => (client.destroy(), socket.destroy(), server.close()));
  socket.pause();
  for (const fragment of ["three", "two ", "one "]) socket.unshift(fragment);
  const target = Buffer.alloc(64);
  let text = "";
  readInto(socket, { target: () => target, filled: (bytes) => (text += target.toString("utf8", 0, bytes)) });
  expect(text).toBe("one two three");
});
