import { Socket } from "node:net";
import { Server, ServerCredentials, credentials, type handleUnaryCall } from "@grpc/grpc-js";
import { afterEach, beforeEach, expect, jest, test } from "@jest/globals";
import { type Channel, type Listener, QuorumError, unaryRoute } from "@quorumfs/core";
import { ChunkServiceClient, ChunkServiceService, StatChunksRequest, type StatChunksResponse } from "@quorumfs/proto";
import { grpcNetwork } from "../../src/index.js";
import { recordingLog } from "../support/systems.js";

const network = grpcNetwork({ log: recordingLog() });
const { statChunks } = ChunkServiceService;
const request = StatChunksRequest.create();
const response = { chunks: [{ size: 5, crc32c: 7 }] };
const connect = (address: string) => network.connect({ address, purpose: "bulk", identity: new Map() });
const never = () => new Promise<never>(() => undefined);

let answer: () => Promise<StatChunksResponse>;
let listener: Listener;
let channel: Channel;

beforeEach(async () => {
  answer = async () => response;
  listener = await network.listen({ host: "127.0.0.1", port: 0, routes: [unaryRoute(statChunks, () => answer())] });
  channel = connect(listener.address);
});

afterEach(async () => {
  channel.close();
  await listener.close(0);
});

test("a direct call returns the handler's answer or its error", async () => {
  expect(await channel.unary(statChunks, request, {})).toEqual(response);
  answer = () => Promise.reject(new QuorumError({ code: "not_found", message: "no such bucket" }));
  await expect(channel.unary(statChunks, request, {})).rejects.toMatchObject({
    code: "not_found",
    message: "no such bucket",
  });
});

test("a direct call can time out or be cancelled", async () => {
  answer = never;
  await expect(channel.unary(statChunks, request, { timeoutMs: 20 })).rejects.toMatchObject({ code: "unavailable" });
  await expect(channel.unary(statChunks, request, { signal: AbortSignal.abort() })).rejects.toMatchObject({
    code: "cancelled",
  });
  const caller = new AbortController();
  answer = () => {
    caller.abort();
    return never();
  };
  await expect(channel.unary(statChunks, request, { signal: caller.signal })).rejects.toMatchObject({
    code: "cancelled",
  });
});

test("many calls that fail with their connection leave no listeners on it, of which Node.js would warn", async () => {
  await listener.close(0);
  using refs = jest.spyOn(Socket.prototype, "ref");
  const calls = await Promise.allSettled(Array.from({ length: 20 }, () => channel.unary(statChunks, request, {})));
  await new Promise((resolve) => setTimeout(resolve, 10));
  expect(calls.filter(({ status }) => status === "rejected")).toHaveLength(20);
  expect(refs.mock.contexts[0].listenerCount("connect")).toBeLessThan(10);
});

test("thousands of cancelled calls do not disturb the others on their connection", async () => {
  for (let round = 0; round < 20; round += 1) {
    const callers = Array.from({ length: 100 }, () => new AbortController());
    const cancelled = Promise.allSettled(callers.map(({ signal }) => channel.unary(statChunks, request, { signal })));
    await new Promise(setImmediate);
    for (const caller of callers) caller.abort();
    expect(await channel.unary(statChunks, request, {})).toEqual(response);
    await cancelled;
  }
});

test.each([0, 2])("a direct call that carries %i requests is refused", async (count) => {
  answer = never;
  const stream = channel.duplex(statChunks, {});
  for (let sent = 0; sent < count; sent += 1) stream.write(request);
  stream.end();
  expect(await new Promise((resolve) => stream.onEnd(resolve))).toMatchObject({ code: "invalid_argument" });
});

test("a grpc-js client can call a direct route", async () => {
  const client = new ChunkServiceClient(listener.address, credentials.createInsecure(), {
    "grpc.enable_http_proxy": 0,
  });
  const got = await new Promise((resolve) => client.statChunks(request, (error, message) => resolve(error ?? message)));
  client.close();
  expect(got).toEqual(response);
});

test("a direct call can reach a grpc-js server, which release 0.1.0 uses", async () => {
  const server = new Server();
  const handle: handleUnaryCall<StatChunksRequest, StatChunksResponse> = (_call, reply) => reply(null, response);
  server.addService({ statChunks }, { statChunks: handle });
  const port = await new Promise<number>((resolve) =>
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (_error, bound) => resolve(bound)),
  );
  const other = connect(`127.0.0.1:${port}`);
  const got = await other.unary(statChunks, request, {}).catch((error: unknown) => error);
  other.close();
  server.forceShutdown();
  expect(got).toEqual(response);
});
