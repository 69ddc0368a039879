import { afterEach, describe, expect, jest, test } from "@jest/globals";
import {
  bucketId,
  type CallOptions,
  type Channel,
  type Duplex,
  type Listener,
  nodeId,
  partitionOfChunk,
  type Principal,
  QuorumError,
  silentLog,
} from "@quorumfs/core";
import {
  type ChunkHeader,
  ChunkServiceService,
  type ReadChunkRequest,
  type ReadChunkResponse,
  type WriteChunkRequest,
  type WriteChunkResponse,
} from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { settle, turnUntil } from "@quorumfs/test-support/fakes";
import { calledBy } from "../../support/trusted.js";
import { chunkRoutes } from "../../../src/serve/chunks/chunk-routes.js";
import { ClusterView } from "../../../src/cluster/cluster-view.js";
import { FileAudit } from "../../../src/serve/audit/file-audit.js";
import { ChunkTraffic } from "../../../src/observe/chunk-traffic.js";
import type { ReplicaContext } from "../../../src/vote/replica/replica-context.js";
import { context, layout } from "../../vote/replica/fixture.js";
import { MemoryContentFiles } from "../../support/memory-content-files.js";
import { bytesOf, contentOf, keyOf, owner, range, TestStore, uploadId } from "../../store/chunks/fixture.js";

const network = grpcNetwork({ log: silentLog });
const closing: (() => void | Promise<void>)[] = [];
const kib = 1024;
const fragmentBytes = 256 * kib;

afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

interface Server {
  readonly node: TestStore;
  readonly listener: Listener;
}

async function serve(
  options: {
    readonly context?: Partial<ReplicaContext>;
    readonly files?: MemoryContentFiles;
    readonly principal?: Principal;
  } = {},
): Promise<Server> {
  const { principal = { kind: "trusted" } } = options;
  const node = await TestStore.open(options.files ? { files: options.files } : {});
  const { store, clock } = node;
  const traffic = new ChunkTraffic();
  const audit = new FileAudit({ audit: undefined, view: () => ClusterView.empty, clock });
  const { routes } = chunkRoutes({
    chunks: store,
    context: { ...context, ...options.context },
    clock,
    traffic,
    audit,
    log: silentLog,
  });
  const listener = await network.listen({ host: "127.0.0.1", port: 0, routes: calledBy(principal, routes) });
  closing.push(() => store.close());
  closing.push(() => listener.close(0));
  return { node, listener };
}

const member = { "quorumfs-cluster": "test-cluster", "quorumfs-node": "2" };

function connect({ listener }: Server, identity: Record<string, string> = {}): Channel {
  const channel = network.connect({
    address: listener.address,
    purpose: "bulk",
    identity: new Map(Object.entries(identity)),
  });
  closing.push(() => channel.close());
  return channel;
}

type HeaderMore = Partial<Pick<ChunkHeader, "upload" | "index" | "size" | "crc32c" | "owner">>;

function headerOf(bytes: Uint8Array, more: HeaderMore = {}): WriteChunkRequest {
  const { size, checksum } = contentOf(bytes);
  const value = { owner: { ...owner }, upload: uploadId(1), index: 0, size, crc32c: checksum, ...more };
  return { part: { $case: "header", value } };
}

function dataOf(bytes: Uint8Array): WriteChunkRequest {
  return { part: { $case: "data", value: bytes } };
}

/** A writer that the test controls, so that it can violate the protocol. */
class Writer {
  readonly stream: Duplex<WriteChunkRequest, WriteChunkResponse>;
  readonly steps: string[] = [];
  readonly ended: Promise<Error | undefined>;
  #onStep: () => void = () => undefined;
  hasEnded = false;

  constructor(channel: Channel, options: CallOptions = {}) {
    this.stream = channel.duplex(ChunkServiceService.writeChunk, options);
    this.stream.onMessage(({ step }) => {
      if (step) this.steps.push(step.$case);
      this.#onStep();
    });
    this.ended = new Promise((resolve) =>
      this.stream.onEnd((error) => {
        this.hasEnded = true;
        resolve(error);
        this.#onStep();
      }),
    );
  }

  /** Resolves with the next step, or when the stream has ended. */
  async step(count = 1): Promise<string | undefined> {
    while (this.steps.length < count && !this.hasEnded) await new Promise<void>((resolve) => (this.#onStep = resolve));
    return this.steps[count - 1];
  }

  sendAll(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += fragmentBytes)
      this.stream.write(dataOf(bytes.subarray(at, at + fragmentBytes)));
  }
}

async function write(channel: Channel, bytes: Uint8Array, more: HeaderMore = {}): Promise<readonly string[]> {
  const writer = new Writer(channel);
  writer.stream.write(headerOf(bytes, more));
  if ((await writer.step()) === "proceed") writer.sendAll(bytes);
  const error = await writer.ended;
  if (error) throw error;
  return writer.steps;
}

function requestOf(more: Partial<ReadChunkRequest> = {}): ReadChunkRequest {
  return { owner: { ...owner }, upload: uploadId(1), index: 0, offset: 0, length: 0, ...more };
}

/** Reads a chunk over a duplex stream, as a client does. */
async function read(channel: Channel, more: Partial<ReadChunkRequest> = {}): Promise<ReadChunkResponse[]> {
  const stream = channel.duplex(ChunkServiceService.readChunk, {});
  const messages: ReadChunkResponse[] = [];
  stream.onMessage((message) => messages.push({ ...message, data: Buffer.from(message.data) }));
  stream.write(requestOf(more));
  stream.end();
  const error = await new Promise<Error | undefined>((resolve) => stream.onEnd(resolve));
  if (error) throw error;
  return messages;
}

/** Polls a condition that depends on a real connection; `what` documents the wait. */

/** Expects no stored files, no reserved bytes and no waiting writers. */
async function expectNothingLeft({ node }: Server): Promise<void> {
  await turnUntil(() => node.store.incomingBytes === 0 && node.store.waitingWrites === 0);
  expect(node.files.places).toEqual([]);
  expect(node.store.usage().chunks).toBe(0);
  expect(node.failures).toEqual([]);
}

describe("WriteChunk and ReadChunk", () => {
  test.each([1, 64 * kib, 1000 * kib + 1, 4 * 1024 * kib])("writes and reads back %i bytes", async (size) => {
    const server = await serve();
    const channel = connect(server);
    const bytes = bytesOf(size, size);
    expect(await write(channel, bytes)).toEqual(["proceed", "stored"]);
    expect(await write(channel, bytes)).toEqual(["stored"]);
    const messages = await read(channel);
    expect(Buffer.concat(messages.map(({ data }) => data)).equals(bytes)).toBe(true);
    expect(Math.max(...messages.map(({ data }) => data.length))).toBeLessThanOrEqual(fragmentBytes);
    const streamed = [];
    const stream = channel.serverStream(ChunkServiceService.readChunk, requestOf({ offset: size - 1, length: 1 }), {});
    for await (const message of stream) streamed.push(message);
    const blockStart = size - 1 - ((size - 1) % (64 * kib));
    expect(streamed).toHaveLength(1);
    expect(streamed[0]).toMatchObject({ offset: blockStart });
    expect(bytes.subarray(blockStart).equals(streamed[0]?.data ?? new Uint8Array(0))).toBe(true);
  });

  test("validates the chunk's header", async () => {
    const server = await serve({ context: { bucket: (id) => context.bucket(id) } });
    const channel = connect(server);
    const bytes = bytesOf(1, 1000);
    const cases: [HeaderMore, string][] = [
      [{ crc32c: 5 }, "corrupt"],
      [{ upload: new Uint8Array(15) }, "invalid_argument"],
      [{ owner: undefined }, "invalid_argument"],
      [{ owner: { bucket: 0, path: "a" } }, "invalid_argument"],
      [{ owner: { bucket: 1, path: "a\0b" } }, "invalid_argument"],
      [{ owner: { bucket: 1, path: "" } }, "invalid_argument"],
      [{ owner: { bucket: 77, path: "a" } }, "unavailable"],
      [{ owner: { bucket: 3, path: "a" } }, "not_found"],
      [{ size: 0 }, "invalid_argument"],
      [{ size: 4 * 1024 * kib + 1 }, "invalid_argument"],
      [{ size: 999 }, "invalid_argument"],
    ];
    for (const [more, code] of cases) {
      await expect(write(channel, bytes, more)).rejects.toMatchObject({ code });
    }
    await expectNothingLeft(server);
  });

  test("a chunk of a partition that this node does not hold is refused", async () => {
    const partition = partitionOfChunk(uploadId(1), 0);
    const partitions = layout.partitions.map((assignment, index) =>
      index === partition ? { ...assignment, nodes: [nodeId(2), nodeId(3)] } : assignment,
    );
    const server = await serve({ context: { layout: () => ({ ...layout, partitions }) } });
    const channel = connect(server);
    await expect(write(channel, bytesOf(1, 10))).rejects.toMatchObject({ code: "unavailable" });
    expect(await write(channel, bytesOf(1, 10), { index: 1 })).toEqual(["proceed", "stored"]);
  });

  test("refuses writes until there is a layout", async () => {
    const server = await serve({ context: { layout: () => undefined } });
    await expect(write(connect(server), bytesOf(1, 10))).rejects.toMatchObject({ code: "unavailable" });
  });

  test.each<[string, (writer: Writer) => Promise<void> | void]>([
    ["bytes before the header", (writer) => void writer.stream.write(dataOf(bytesOf(1, 10)))],
    ["an empty message", (writer) => void writer.stream.write({ part: undefined })],
    ["nothing at all", (writer) => writer.stream.end()],
    [
      "bytes before the server says proceed",
      (writer) => {
        writer.stream.write(headerOf(bytesOf(1, 1000)));
        writer.stream.write(dataOf(bytesOf(1, 1000)));
      },
    ],
    [
      "two headers",
      async (writer) => {
        writer.stream.write(headerOf(bytesOf(1, 1000)));
        await writer.step();
        writer.stream.write(headerOf(bytesOf(1, 1000)));
      },
    ],
    [
      "one byte too many",
      async (writer) => {
        writer.stream.write(headerOf(bytesOf(1, 1000)));
        await writer.step();
        writer.stream.write(dataOf(bytesOf(1, 1001)));
      },
    ],
    [
      "a message that is too long",
      async (writer) => {
        writer.stream.write(headerOf(bytesOf(1, 300 * kib)));
        await writer.step();
        writer.stream.write(dataOf(bytesOf(1, 300 * kib)));
      },
    ],
  ])("%s: fails as invalid_argument and stores nothing", async (_, misbehave) => {
    const server = await serve();
    const writer = new Writer(connect(server));
    await misbehave(writer);
    expect(await writer.ended).toMatchObject({ code: "invalid_argument" });
    expect(writer.steps).not.toContain("stored");
    await expectNothingLeft(server);
  });

  test("a stream that ends before the server sends proceed fails as corrupt and stores nothing", async () => {
    const server = await serve();
    const writer = new Writer(connect(server));
    writer.stream.write(headerOf(bytesOf(1, 1000)));
    writer.stream.end();
    expect(await writer.ended).toMatchObject({ code: "corrupt" });
    await expectNothingLeft(server);
  });

  test.each([
    ["one byte too few", bytesOf(1, 999)],
    ["a flipped bit", bytesOf(2, 1000)],
  ])("%s: fails as corrupt, so that it is resent, and stores nothing", async (_, sent) => {
    const server = await serve();
    const writer = new Writer(connect(server));
    writer.stream.write(headerOf(bytesOf(1, 1000)));
    await writer.step();
    writer.stream.write(dataOf(sent));
    writer.stream.end();
    expect(await writer.ended).toMatchObject({ code: "corrupt" });
    expect(writer.steps).not.toContain("stored");
    await expectNothingLeft(server);
  });

  test("reading a damaged chunk fails as corrupt and reports the damage", async () => {
    const server = await serve();
    const channel = connect(server);
    await write(channel, bytesOf(1, 1000 * kib));
    const file = server.node.files.bytesAt(server.node.files.places[0] ?? "");
    file[900 * kib] = (file[900 * kib] ?? 0) ^ 1;
    await expect(read(channel)).rejects.toMatchObject({ code: "corrupt" });
    expect(server.node.damaged[0]).toEqual(keyOf(1, 0));
    await expect(read(channel, { offset: 1, length: 5 })).resolves.toHaveLength(1);
  });

  test("rejects reads of a missing chunk, past the end, or without an owner", async () => {
    const server = await serve();
    const channel = connect(server);
    await write(channel, bytesOf(1, 1000));
    await expect(read(channel, { index: 1 })).rejects.toMatchObject({ code: "not_found" });
    await expect(read(channel, { owner: { ...owner, path: "b" } })).rejects.toMatchObject({ code: "not_found" });
    await expect(read(channel, { offset: 1000 })).rejects.toMatchObject({ code: "invalid_argument" });
    await expect(read(channel, { upload: new Uint8Array(3) })).rejects.toMatchObject({ code: "invalid_argument" });
    const mute = channel.duplex(ChunkServiceService.readChunk, {});
    mute.end();
    expect(await new Promise((resolve) => mute.onEnd(resolve))).toMatchObject({ code: "invalid_argument" });
    const greedy = channel.duplex(ChunkServiceService.readChunk, {});
    greedy.write(requestOf());
    greedy.write(requestOf());
    const end = await new Promise<Error | undefined>((resolve) => greedy.onEnd(resolve));
    // There is no error if the response arrived first.
    if (end) expect(end).toMatchObject({ code: "invalid_argument" });
  });
});

describe.each([
  { transport: "gRPC", isBulk: false },
  { transport: "a bulk connection", isBulk: true },
])("a slow write over $transport", ({ isBulk }) => {
  async function openWriter(server: Server): Promise<Writer> {
    const channel = connect(server);
    // A channel's first call uses gRPC, and its answer offers bulk connections.
    if (isBulk) await expect(read(channel)).rejects.toMatchObject({ code: "not_found" });
    const writer = new Writer(channel);
    expect(writer.stream.isBulk === true).toBe(isBulk);
    return writer;
  }

  test("discards the draft and frees the reservation when a caller disconnects", async () => {
    const server = await serve();
    const writer = await openWriter(server);
    writer.stream.write(headerOf(bytesOf(1, 4 * 1024 * kib)));
    await writer.step();
    writer.stream.write(dataOf(bytesOf(1, fragmentBytes)));
    await turnUntil(() => server.node.store.incomingBytes > 0);
    writer.stream.cancel();
    await expectNothingLeft(server);
  });

  test("disconnects a sender that is silent or trickles single bytes for 30 s", async () => {
    const server = await serve();
    const silent = await openWriter(server);
    const slow = await openWriter(server);
    for (const writer of [silent, slow]) {
      writer.stream.write(headerOf(bytesOf(1, 4 * 1024 * kib)));
      await writer.step();
    }
    for (let second = 0; second < 29; second += 1) {
      slow.stream.write(dataOf(bytesOf(1, 1)));
      await settle();
      await server.node.clock.advance(1000);
    }
    expect([silent.hasEnded, slow.hasEnded]).toEqual([false, false]);
    await server.node.clock.advance(2000);
    expect(await silent.ended).toMatchObject({ code: "unavailable" });
    expect(await slow.ended).toMatchObject({ code: "unavailable" });
    await expectNothingLeft(server);
  });

  test("keeps a slow sender that is making progress", async () => {
    const server = await serve();
    const writer = await openWriter(server);
    const bytes = bytesOf(1, 640 * kib);
    writer.stream.write(headerOf(bytes));
    await writer.step();
    for (let at = 0; at < bytes.length; at += 64 * kib) {
      await server.node.clock.advance(20_000);
      writer.stream.write(dataOf(bytes.subarray(at, at + 64 * kib)));
      await turnUntil(() => server.node.files.space().freeBytes <= 2 ** 40 - at);
      await settle();
    }
    expect(await writer.ended).toBeUndefined();
    expect(writer.steps).toEqual(["proceed", "stored"]);
  });

  test.each([
    [16, 1],
    [40, 3],
  ])("a chunk that arrives in %i fragments takes %i writes to its file", async (fragments, writes) => {
    const server = await serve();
    const { files, store } = server.node;
    const create = files.create.bind(files);
    const draft = create("aa");
    const write = jest.spyOn(draft, "write");
    files.create = () => draft;
    const bytes = bytesOf(1, fragments * kib);
    const writer = await openWriter(server);
    writer.stream.write(headerOf(bytes));
    await writer.step();
    for (let at = 0; at < bytes.length; at += kib)
      writer.stream.write({ part: { $case: "data", value: bytes.subarray(at, at + kib) } });
    expect(await writer.ended).toBeUndefined();
    expect(write.mock.calls.length).toBeLessThanOrEqual(writes);
    expect(await store.verify(keyOf(1, 0))).toBe("intact");
  });

  test("a slow disk applies backpressure to senders", async () => {
    const server = await serve();
    const { files } = server.node;
    const waiting: (() => void)[] = [];
    let taken = 0;
    const create = files.create.bind(files);
    files.create = (name) => {
      const draft = create(name);
      return {
        ...draft,
        write: async (...fragments) => {
          const bytes = Buffer.concat(fragments);
          await new Promise<void>((resolve) => waiting.push(resolve));
          taken += bytes.byteLength;
          await draft.write(bytes);
        },
      };
    };
    const bytes = bytesOf(1, 4 * 1024 * kib);
    const writer = await openWriter(server);
    writer.stream.write(headerOf(bytes));
    await writer.step();
    writer.sendAll(bytes);
    await turnUntil(() => waiting.length === 1);
    // The wait must not count as a stall of the sender.
    await server.node.clock.advance(60_000);
    expect([taken, writer.hasEnded]).toEqual([0, false]);
    while (!writer.hasEnded) {
      waiting.shift()?.();
      await settle();
    }
    expect(await writer.ended).toBeUndefined();
    expect(await server.node.store.verify(keyOf(1, 0))).toBe("intact");
  });

  test("does not time out the sender when an fsync takes minutes", async () => {
    const server = await serve();
    server.node.disk.hold();
    const writer = await openWriter(server);
    const bytes = bytesOf(1, 1024 * kib);
    writer.stream.write(headerOf(bytes));
    await writer.step();
    writer.sendAll(bytes);
    await turnUntil(() => server.node.disk.heldCommits > 0);
    await server.node.clock.advance(120_000);
    expect(writer.hasEnded).toBe(false);
    server.node.disk.release();
    expect(await writer.ended).toBeUndefined();
    expect(writer.steps).toEqual(["proceed", "stored"]);
  });
});

describe("stalled callers", () => {
  test("disconnects a caller that never sends anything", async () => {
    const server = await serve();
    const channel = connect(server);
    await write(channel, bytesOf(1, 10));
    // The server does not see a stream until its headers or first message arrive.
    const mute = channel.duplex(ChunkServiceService.readChunk, {});
    const idle = new Writer(channel);
    await read(channel);
    await turnUntil(() => server.node.clock.timers >= 3);
    await server.node.clock.advance(31_000);
    expect(await idle.ended).toMatchObject({ code: "unavailable" });
    expect(await new Promise((resolve) => mute.onEnd(resolve))).toMatchObject({ code: "unavailable" });
  });

  test("a stalled reader holds at most 3 MiB, and is disconnected after 30 s", async () => {
    const server = await serve();
    const channel = connect(server);
    const size = 4 * 1024 * kib;
    for (let index = 0; index < 4; index += 1) await write(channel, bytesOf(index, size), { index });
    let readBytes = 0;
    const { files } = server.node;
    const readAsIs = files.read.bind(files);
    files.read = (place, offset, target) => {
      readBytes += target.byteLength;
      return readAsIs(place, offset, target);
    };
    const streams = [0, 1, 2, 3].map((index) => {
      // A deadline selects gRPC. On a bulk connection, the kernel's buffers would take a whole chunk.
      const stream = channel.duplex(ChunkServiceService.readChunk, { timeoutMs: 600_000 });
      stream.onMessage(() => undefined);
      stream.pause();
      stream.write(requestOf({ index }));
      return stream;
    });
    let before = -1;
    await turnUntil(() => {
      const moved = readBytes !== before;
      before = readBytes;
      return !moved && readBytes > 0;
    });
    for (let turn = 0; turn < 20; turn += 1) await settle();
    // The server has read only what the connection buffers, plus the read-ahead.
    expect(readBytes).toBeLessThan(4 * size);
    const ended = streams.map((stream) => new Promise<Error | undefined>((resolve) => stream.onEnd(resolve)));
    await server.node.clock.advance(31_000);
    for (const stream of streams) stream.resume();
    const errors = await Promise.all(ended);
    expect(errors.some((error) => error instanceof QuorumError && error.code === "unavailable")).toBe(true);
    files.read = readAsIs;
    // Other readers are still served.
    expect((await read(channel)).length).toBeGreaterThan(0);
  });

  test("reused buffers never mix up data among fast, slow and disconnecting readers", async () => {
    const server = await serve();
    const channels = Array.from({ length: 3 }, () => connect(server));
    const size = 2 * 1024 * kib + 1000;
    const stored = [0, 1, 2, 3].map((index) => bytesOf(index, size));
    for (const [index, bytes] of stored.entries()) await write(connect(server), bytes, { index });
    const readOne = async (turn: number): Promise<void> => {
      const index = turn % stored.length;
      const stream = channels[turn % channels.length]?.duplex(ChunkServiceService.readChunk, {});
      if (!stream) throw new Error("no channel");
      const ended = new Promise<Error | undefined>((resolve) => stream.onEnd(resolve));
      let at = 0;
      stream.onMessage(({ data, offset }) => {
        expect(offset).toBe(at);
        expect(Buffer.compare(data, stored[index]?.subarray(at, at + data.length) ?? data)).toBe(0);
        at += data.length;
        if (turn % 3 === 1) stream.cancel();
        if (turn % 3 !== 2) return;
        stream.pause();
        void settle().then(() => stream.resume());
      });
      stream.write(requestOf({ index }));
      stream.end();
      const error = await ended;
      if (turn % 3 === 1) return;
      expect([error, at]).toEqual([undefined, size]);
    };
    for (let round = 0; round < 2; round += 1) {
      await Promise.all(Array.from({ length: 24 }, (_, turn) => readOne(round * 24 + turn)));
    }
    expect(server.node.damaged).toEqual([]);
  });

  test("serves 200 concurrent writers while reserving at most 32 MiB", async () => {
    const server = await serve();
    const channels = Array.from({ length: 5 }, () => connect(server));
    // Connect first: on a busy machine, opening all the streams would exceed the connect timeout.
    for (const channel of channels) {
      const empty = new Writer(channel);
      empty.stream.end();
      await empty.ended;
    }
    const bytes = bytesOf(1, 200 * kib);
    let most = 0;
    const writing = Array.from({ length: 200 }, async (_, index) => {
      const channel = channels[index % channels.length];
      if (!channel) throw new Error("no channel");
      // A deadline selects gRPC, which reuses the open connections.
      const writer = new Writer(channel, { timeoutMs: 600_000 });
      writer.stream.write(headerOf(bytes, { index }));
      await writer.step();
      most = Math.max(most, server.node.store.incomingBytes);
      writer.sendAll(bytes);
      return (await writer.ended) ?? writer.steps;
    });
    for (const outcome of await Promise.all(writing)) expect(outcome).toEqual(["proceed", "stored"]);
    expect(most).toBeLessThanOrEqual(32 * 1024 * kib);
    expect(server.node.store.usage().chunks).toBe(200);
  });

  test("slow writers let a waiting one pass, and can still finish", async () => {
    const server = await serve();
    const channel = connect(server);
    const bytes = new Uint8Array(4 * 1024 * kib);
    const slow = Array.from({ length: 8 }, () => new Writer(channel));
    for (const [index, writer] of slow.entries()) writer.stream.write(headerOf(bytes, { index }));
    for (const writer of slow) await writer.step();
    await server.node.clock.advance(1000);
    expect(await write(channel, bytesOf(1, 1000), { index: 8 })).toEqual(["proceed", "stored"]);
    slow[0].sendAll(bytes);
    expect(await slow[0].step(2)).toBe("stored");
  });

  test("removes waiting writers from the queue when they disconnect", async () => {
    const server = await serve();
    const channel = connect(server);
    const bytes = new Uint8Array(4 * 1024 * kib);
    const holding = Array.from({ length: 8 }, () => new Writer(channel));
    for (const [index, writer] of holding.entries()) writer.stream.write(headerOf(bytes, { index }));
    for (const writer of holding) await writer.step();
    const waiting = Array.from({ length: 100 }, () => new Writer(channel));
    for (const [index, writer] of waiting.entries()) {
      writer.stream.write(headerOf(bytes, { index: 100 + index }));
    }
    await turnUntil(() => server.node.store.waitingWrites === 100);
    for (const writer of waiting) writer.stream.cancel();
    await turnUntil(() => server.node.store.waitingWrites === 0);
    for (const writer of holding) writer.stream.cancel();
    await expectNothingLeft(server);
  });
});

describe("disk failures", () => {
  test("ENOSPC while writing fails as resource_exhausted, and the node keeps running", async () => {
    const files = new MemoryContentFiles({ totalBytes: 8 * 1024 * kib });
    const server = await serve({ files });
    const create = files.create.bind(files);
    files.create = (name) => ({
      ...create(name),
      write: () =>
        Promise.reject(new QuorumError({ code: "resource_exhausted", message: "the disk is full (ENOSPC)" })),
    });
    const channel = connect(server);
    await expect(write(channel, bytesOf(1, 1000))).rejects.toMatchObject({ code: "resource_exhausted" });
    await expectNothingLeft(server);
    files.create = create;
    expect(await write(channel, bytesOf(1, 1000))).toEqual(["proceed", "stored"]);
  });

  test("a failed fsync acknowledges nothing and stops the process", async () => {
    const server = await serve();
    const channel = connect(server);
    server.node.files.fail();
    await expect(write(channel, bytesOf(1, 1000))).rejects.toMatchObject({ code: "unavailable" });
    expect(server.node.failures).toHaveLength(1);
    await expect(write(channel, bytesOf(1, 1000))).rejects.toMatchObject({ code: "unavailable" });
  });
});

describe("StatChunks and KeepChunks", () => {
  test("reports the stored chunks in request order", async () => {
    const server = await serve();
    const channel = connect(server);
    for (const index of [0, 2]) await write(channel, bytesOf(index, 1000 + index), { index });
    const { chunks } = await channel.unary(
      ChunkServiceService.statChunks,
      { owner: { ...owner }, ranges: [range(1, 1, 2), range(1, 0, 1), range(2, 0, 1)], renew: true, forVote: false },
      { timeoutMs: 5000 },
    );
    expect(chunks.map(({ size }) => size)).toEqual([0, 1002, 1000, 0]);
    expect(chunks[1]?.crc32c).toBe(contentOf(bytesOf(2, 1002)).checksum);
    const tooMany = { owner: { ...owner }, ranges: [range(1, 0, 65_537)], renew: false, forVote: false };
    await expect(channel.unary(ChunkServiceService.statChunks, tooMany, { timeoutMs: 5000 })).rejects.toMatchObject({
      code: "invalid_argument",
    });
  });

  test("accepts notices only from DataNodes of this cluster", async () => {
    const server = await serve();
    await write(connect(server), bytesOf(1, 1000));
    const notice = { owner: { ...owner }, version: { counter: 1, node: 1, incarnation: 1 }, ranges: [range(1, 0, 1)] };
    const keep = (identity: Record<string, string>, request = notice) =>
      connect(server, identity).unary(ChunkServiceService.keepChunks, request, { timeoutMs: 5000 });
    for (const identity of [{}, { ...member, "quorumfs-node": "9" }, { ...member, "quorumfs-node": "0" }]) {
      await expect(keep(identity)).rejects.toMatchObject({ code: "permission_denied" });
    }
    await expect(keep({ ...member, "quorumfs-cluster": "other" })).rejects.toMatchObject({ code: "permission_denied" });
    expect(server.node.store.usage()).toMatchObject({ uploadingBytes: 1000 });
    await keep(member);
    expect(server.node.store.usage()).toMatchObject({ uploadingBytes: 0, reclaimableBytes: 0 });
    await expect(keep(member, { ...notice, owner: { bucket: bucketId(1), path: "\0" } })).rejects.toMatchObject({
      code: "invalid_argument",
    });
  });
});

test("at most sixteen concurrent reads get large fragments", async () => {
  const readers = 18;
  const firstFragmentsKib: number[] = [];
  class SlowFiles extends MemoryContentFiles {
    override async read(place: string, offset: number, target: Uint8Array) {
      if (offset === 0) {
        firstFragmentsKib.push(target.length / kib);
        await turnUntil(() => firstFragmentsKib.length === readers);
      }
      return super.read(place, offset, target);
    }
  }
  const channel = connect(await serve({ files: new SlowFiles() }));
  const bytes = bytesOf(1, 1024 * kib);
  await write(channel, bytes, { index: 1 });
  const reads = await Promise.all(
    Array.from({ length: readers }, () => read(channel, { index: 1, largePieces: true })),
  );
  // A whole chunk is read together with the page of its footer.
  expect(firstFragmentsKib.sort((a, b) => a - b)).toEqual([256, 256, ...Array.from({ length: 16 }, () => 1024 + 4)]);
  for (const messages of reads) {
    expect(Buffer.concat(messages.map(({ data }) => data)).equals(bytes)).toBe(true);
  }
});

test("a bucket at its quota takes chunks from a DataNode, but not from a client that claims to be one", async () => {
  const full = { bucket: (id) => ({ ...context.bucket(id), full: true }) };
  const bytes = new Uint8Array(kib);
  const writeAs = async (principal) => write(connect(await serve({ context: full, principal }), member), bytes);
  expect(await writeAs({ kind: "datanode", node: 2 })).toContain("stored");
  const key = { kind: "key", name: "app", rules: [{ rights: ["write"], bucket: "*", prefix: "" }] };
  await expect(writeAs(key)).rejects.toMatchObject({ details: { quotaExceeded: true } });
});
