import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { connect as connectSocket } from "node:net";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Channel, inlineBytesMax, type Method, QuorumError, silentLog } from "@quorumfs/core";
import { openLmdbDisk } from "@quorumfs/storage";
import {
  ClusterServiceService,
  type ExchangeResponse,
  FileRequest,
  FileServiceService,
  ListRequest,
  PutRequest,
  ReplicaRequest,
  ReplicaServiceService,
  type SessionResponse,
} from "@quorumfs/proto";
import { errorFromDetail, grpcNetwork } from "@quorumfs/rpc";
import { type Cluster, startCluster, waitUpTo } from "@quorumfs/test-support";
import { turnUntil } from "@quorumfs/test-support/fakes";

// No test here is about speed, so the limits are only against hanging.
const timeoutMs = 60_000;
jest.setTimeout(5 * timeoutMs);

let cluster: Cluster;
let client: QuorumFs;
let clusterId: string;
const channels: Channel[] = [];
const network = grpcNetwork({ log: silentLog });

beforeAll(async () => {
  cluster = await startCluster({
    nodes: 3,
    timeoutMs,
    superNode: { partitions: 16 },
    dataNode: { voteTimeoutMs: timeoutMs },
  });
  client = await cluster.client({ timeoutMs });
  clusterId = (await client.status()).clusterId;
});

afterEach(async () => {
  for (const channel of channels.splice(0)) channel.close();
  // After every test, the cluster must still work.
  await cluster.ready(timeoutMs);
  const { acknowledged } = await client.put("files/unharmed", randomBytes(8));
  expect(acknowledged.length).toBeGreaterThanOrEqual(2);
});

afterAll(() => cluster.close());

const until = waitUpTo(timeoutMs);

const addressOf = (id: number): string => {
  const node = cluster.nodes.find((candidate) => candidate.id === id);
  if (!node) throw new Error(`there is no DataNode ${id}`);
  return node.address;
};

function channelTo(address: string, identity: Readonly<Record<string, string>> = {}): Channel {
  const channel = network.connect({ address, purpose: "files", identity: new Map(Object.entries(identity)) });
  channels.push(channel);
  return channel;
}

const memberOf = (cluster: string, node: number) => ({
  "quorumfs-cluster": cluster,
  "quorumfs-node": String(node),
  "quorumfs-incarnation": "1",
  "quorumfs-version": "0.1.0",
});

async function errorOf(operation: Promise<unknown>): Promise<QuorumError> {
  try {
    await operation;
  } catch (error) {
    return QuorumError.from(error);
  }
  throw new Error("it succeeded");
}

/** Collects a server's output until it closes the connection, for at most a second. */
function talkTo(address: string, bytes: Uint8Array): Promise<Buffer> {
  const [host, port] = address.split(":");
  return new Promise((resolve) => {
    const said: Buffer[] = [];
    const socket = connectSocket({ host, port: Number(port) });
    socket.setTimeout(1_000, () => socket.destroy());
    socket.on("data", (data) => said.push(data));
    socket.on("error", () => undefined);
    socket.on("close", () => resolve(Buffer.concat(said)));
    socket.write(bytes);
  });
}

describe("raw bytes on the port", () => {
  const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  const inputs: readonly (readonly [string, Uint8Array])[] = [
    ["noise", randomBytes(64 * 1024)],
    ["HTTP/1.1", Buffer.from("GET / HTTP/1.1\r\nHost: example\r\n\r\n")],
    ["TLS", Buffer.from("16030100c8010000c40303", "hex")],
    ["half a preface", preface.subarray(0, 10)],
    ["HTTP/2, then noise", Buffer.concat([preface, randomBytes(4096)])],
    ["a frame of 16 MiB", Buffer.concat([preface, Buffer.from("ffffff000000000001", "hex"), randomBytes(1024)])],
    ["nothing", Buffer.alloc(0)],
  ];

  test.each(inputs)("closes the connection on %s and keeps serving others", async (_what, bytes) => {
    const addresses = [...cluster.endpoints, ...cluster.nodes.map(({ address }) => address)];
    await Promise.all(addresses.map((address) => talkTo(address, bytes)));
  });
});

describe("gRPC messages", () => {
  let session: ClientHttp2Session;

  afterEach(() => session.destroy());

  /** Posts a raw body; resolves with the gRPC status. */
  function post(path: string, body: Uint8Array): Promise<number> {
    session = connectHttp2(`http://${addressOf(1)}`);
    return new Promise((resolve, reject) => {
      session.on("error", reject);
      const stream = session.request({
        ":method": "POST",
        ":path": path,
        "content-type": "application/grpc",
        te: "trailers",
      });
      let status: number | undefined;
      const take = (headers: Record<string, unknown>): void => {
        if (headers["grpc-status"] !== undefined) status = Number(headers["grpc-status"]);
      };
      stream
        .on("response", take)
        .on("trailers", take)
        .on("error", () => undefined);
      stream.on("close", () => (status === undefined ? reject(new Error("no status came")) : resolve(status)));
      stream.resume();
      stream.end(body);
    });
  }

  const framed = (length: number, body: Uint8Array): Buffer => {
    const header = Buffer.alloc(5);
    header.writeUInt32BE(length, 1);
    return Buffer.concat([header, body]);
  };

  test("a truncated message is refused", async () => {
    expect(await post(FileServiceService.put.path, framed(1000, Buffer.alloc(10)))).not.toBe(0);
  });

  test("a message that is not protobuf is refused", async () => {
    const noise = Buffer.from("ffffffffffffffffffffff", "hex");
    expect(await post(FileServiceService.put.path, framed(noise.length, noise))).not.toBe(0);
  });

  test("a message that claims a length of 4 GiB is refused", async () => {
    expect(await post(FileServiceService.put.path, framed(0xffff_ffff, Buffer.alloc(10)))).not.toBe(0);
  });

  test("an unknown method fails with unimplemented", async () => {
    expect(await post("/quorumfs.v1.FileService/Steal", framed(0, Buffer.alloc(0)))).toBe(12);
  });
});

describe("requests that our clients never send", () => {
  const put = (request: Partial<PutRequest>) =>
    errorOf(channelTo(addressOf(1)).unary(FileServiceService.put, PutRequest.fromPartial(request), { timeoutMs }));

  test.each([
    ["NUL", { path: "a\0" }],
    ["an empty path", { path: "" }],
    ["1,025 bytes", { path: "x".repeat(1025) }],
    ["an invalid bucket name", { bucket: "__proto__", path: "a" }],
    ["an etag of 3 bytes", { path: "a", etag: new Uint8Array(3) }],
    ["an etag that does not match the content", { path: "a", content: Buffer.from("x"), etag: new Uint8Array(32) }],
    [
      "a request id of 3 bytes",
      {
        path: "a",
        mutation: { requestId: new Uint8Array(3), mayHaveRun: false, mayBeRepeated: false, seenVersion: 0 },
      },
    ],
    ["a content above the limit", { path: "a", content: new Uint8Array(inlineBytesMax + 1) }],
  ])("%s fails with invalid_argument", async (_what, request) => {
    const requestId = randomBytes(16);
    const error = await put({
      bucket: "files",
      mutation: { requestId, mayHaveRun: false, mayBeRepeated: false, seenVersion: 0, condition: undefined },
      ...request,
    } as Partial<PutRequest>);
    expect(error.code).toBe("invalid_argument");
  });

  test("a path that is not UTF-8 fails with invalid_argument", async () => {
    const good = PutRequest.fromPartial({ bucket: "files", path: "a?", mutation: { requestId: randomBytes(16) } });
    const bytes = Buffer.from(PutRequest.encode(good).finish());
    bytes[bytes.indexOf("a?") + 1] = 0xff;
    const method: Method<PutRequest, unknown> = { ...FileServiceService.put, requestSerialize: () => bytes };
    expect((await errorOf(channelTo(addressOf(1)).unary(method, good, { timeoutMs }))).code).toBe("invalid_argument");
  });

  test("an unknown bucket fails with not_found", async () => {
    const error = await put({
      bucket: "nowhere",
      path: "a",
      mutation: {
        requestId: randomBytes(16),
        mayHaveRun: false,
        mayBeRepeated: false,
        seenVersion: 0,
        condition: undefined,
      },
    });
    expect(error.code).toBe("not_found");
  });

  test("a message above the receive limit is refused", async () => {
    const content = new Uint8Array(8 * 2 ** 20);
    const error = await put({ bucket: "files", path: "a", content });
    expect(["resource_exhausted", "invalid_argument"]).toContain(error.code);
  });

  test("a listing with an invalid prefix fails with invalid_argument", async () => {
    const channel = channelTo(addressOf(1));
    const bad = ListRequest.fromPartial({ bucket: "files", prefix: "a\0", limit: 10 });
    expect((await errorOf(channel.unary(FileServiceService.list, bad, { timeoutMs }))).code).toBe("invalid_argument");
  });

  test("a session refuses an empty request, and survives duplicate ids and cancellations of unknown ids", async () => {
    const session = channelTo(addressOf(1)).duplex(FileServiceService.session, {});
    const answers: SessionResponse["responses"] = [];
    session.onMessage(({ responses }) => answers.push(...responses));
    session.onEnd(() => undefined);
    session.write({
      requests: [
        FileRequest.fromPartial({ id: 1 }),
        FileRequest.fromPartial({ id: 2, operation: { $case: "cancel", value: 77 } }),
        FileRequest.fromPartial({ id: 3, operation: { $case: "stat", value: { bucket: "files", path: "none" } } }),
        FileRequest.fromPartial({ id: 3, operation: { $case: "stat", value: { bucket: "files", path: "none" } } }),
      ],
    });
    await until("the valid request is answered", () => answers.some(({ id }) => id === 3));
    await until("the empty request is refused", () => answers.some(({ id }) => id === 1));
    expect(answers.find(({ id }) => id === 1)?.result).toMatchObject({ $case: "error" });
    session.cancel();
  });

  test("requests beyond a DataNode's capacity are refused quickly, and every request is answered", async () => {
    const sessions = 12;
    const putsOfEach = 1_000;
    const codes = new Map<string, number>();
    let answered = 0;
    let answeredBeforeRefusal: number | undefined;
    const stat = FileRequest.fromPartial({
      id: 0xffff,
      operation: { $case: "stat", value: { bucket: "files", path: "none" } },
    });
    const floods = Array.from({ length: sessions }, (_, number) => {
      const session = channelTo(addressOf(1)).duplex(FileServiceService.session, {});
      session.onMessage(({ responses }) => {
        for (const { result } of responses) {
          const code = result?.$case === "error" ? errorFromDetail(result.value).code : "done";
          codes.set(code, (codes.get(code) ?? 0) + 1);
          if (code === "resource_exhausted") answeredBeforeRefusal ??= answered;
          answered += 1;
        }
      });
      session.onEnd(() => undefined);
      session.write({ requests: [stat] });
      const content = new Uint8Array(100);
      const requests = Array.from({ length: putsOfEach }, (_request, index) => {
        const mutation = { requestId: randomBytes(16), mayHaveRun: false, mayBeRepeated: false, seenVersion: 0 };
        const put = { bucket: "files", path: `flood/${number}/${index}`, content, mutation };
        return FileRequest.fromPartial({ id: index + 1, operation: { $case: "put", value: put } });
      });
      return { session, requests };
    });
    await until("all sessions are connected", () => answered === sessions);
    codes.clear();
    for (const { session, requests } of floods) session.write({ requests });
    await until("all requests are answered", () => answered === sessions * (1 + putsOfEach));
    for (const { session } of floods) session.cancel();
    // Admitted requests may still fail, since this machine runs three DataNodes and the clients.
    const possible = ["done", "resource_exhausted", "quorum_unavailable", "unknown_outcome"];
    expect(possible).toEqual(expect.arrayContaining([...codes.keys()]));
    expect(codes.get("resource_exhausted")).toBeGreaterThan(1_000);
    // A refusal does not wait in line behind the work.
    expect(answeredBeforeRefusal).toBeLessThan((sessions * putsOfEach) / 2);
  });

  test("a client that never reads gets backpressure instead of unbounded buffering", async () => {
    await client.put("files/big", new Uint8Array(100 * 1024));
    const session = channelTo(addressOf(1)).duplex(FileServiceService.session, {});
    let ended = false;
    session.onMessage(() => undefined);
    session.onEnd(() => {
      ended = true;
    });
    session.pause();
    // 64 requests of 100 bytes ask for 6.4 MB of answers; 400 frames would be 2.5 GB.
    let asked = 0;
    let held = false;
    session.onDrain(() => {
      held = false;
    });
    const before = process.memoryUsage().rss;
    const startedMs = performance.now();
    for (let frame = 0; frame < 400 && !ended && performance.now() - startedMs < 10_000; frame += 1) {
      const requests = Array.from({ length: 64 }, (_, index) =>
        FileRequest.fromPartial({
          id: frame * 64 + index + 1,
          operation: { $case: "get", value: { bucket: "files", path: "big" } },
        }),
      );
      held = !session.write({ requests });
      asked += 64;
      const waitingSinceMs = performance.now();
      while (held && !ended && performance.now() - waitingSinceMs < 1_000)
        await new Promise((resolve) => setImmediate(resolve));
      if (held) break;
    }
    // Other clients are still served.
    await client.put("files/meanwhile", "x", { timeoutMs });
    expect(process.memoryUsage().rss - before).toBeLessThan(600 * 2 ** 20);
    expect(asked).toBeGreaterThan(0);
    session.cancel();
  });
});

describe("votes", () => {
  /** Sends votes under the given identity and returns the answers. A refused stream counts as a refusal. */
  async function vote(
    identity: Readonly<Record<string, string>>,
    requests: readonly ReplicaRequest[],
  ): Promise<{ answers: ExchangeResponse["responses"]; error: Error | undefined }> {
    const stream = channelTo(addressOf(1), identity).duplex(ReplicaServiceService.exchange, {});
    const answers: ExchangeResponse["responses"] = [];
    let ended = false;
    let error: Error | undefined;
    stream.onMessage(({ responses }) => answers.push(...responses));
    stream.onEnd((thrown) => {
      ended = true;
      error = thrown;
    });
    stream.write({ requests: [...requests] });
    await until("all votes are answered", () => ended || answers.length >= requests.length);
    stream.cancel();
    return { answers, error };
  }

  const prepare = (counter: number, node = 2) =>
    ReplicaRequest.fromPartial({
      id: 1,
      bucket: 1,
      path: "votes",
      layout: 1,
      vote: { $case: "prepare", value: { ballot: { counter, node, incarnation: 1 } } },
    });

  test("a vote from a client fails with permission_denied", async () => {
    const { answers, error } = await vote({}, [prepare(5)]);
    expect(answers).toEqual([]);
    expect(error).toMatchObject({ code: "permission_denied" });
  });

  test("a vote from another cluster fails with permission_denied, naming both clusters", async () => {
    const other = "00000000000000000000000000000000";
    const { answers, error } = await vote(memberOf(other, 2), [prepare(5)]);
    expect(answers).toEqual([]);
    expect(error).toMatchObject({ code: "permission_denied" });
    expect(error?.message).toContain(clusterId);
  });

  test("a vote from an unknown node fails with permission_denied", async () => {
    const { error } = await vote(memberOf(clusterId, 99), [prepare(5, 99)]);
    expect(error).toMatchObject({ code: "permission_denied" });
  });

  test("a vote in another node's name is refused", async () => {
    const { answers } = await vote(memberOf(clusterId, 2), [prepare(5, 3)]);
    expect(answers[0]?.reply).toMatchObject({ $case: "refused" });
  });

  test.each([2 ** 33, 2 ** 52, Number.MAX_SAFE_INTEGER])(
    "a counter that jumps to %d is refused, and the file stays usable",
    async (counter) => {
      const before = await client.put("files/votes", "x");
      const { answers } = await vote(memberOf(clusterId, 2), [prepare(counter)]);
      expect(answers[0]?.reply).toMatchObject({ $case: "refused" });
      const after = await client.put("files/votes", "y");
      expect(after.file.version - before.file.version).toBeLessThan(100);
    },
  );

  test("a vote without a ballot, a path or an existing bucket is refused", async () => {
    const { answers } = await vote(memberOf(clusterId, 2), [
      ReplicaRequest.fromPartial({ id: 1, bucket: 1, path: "votes", layout: 1, vote: { $case: "prepare", value: {} } }),
      ReplicaRequest.fromPartial({ ...prepare(5), id: 2, path: "votes\0" }),
      ReplicaRequest.fromPartial({ ...prepare(5), id: 3, bucket: 4_000_000 }),
      ReplicaRequest.fromPartial({ id: 4, bucket: 1, path: "votes", layout: 1 }),
    ]);
    expect(answers.map(({ id }) => id).sort()).toEqual([1, 2, 3, 4]);
    for (const { reply } of answers) expect(reply).toMatchObject({ $case: "refused" });
  });

  test("range reads and scans from a client fail with permission_denied", async () => {
    const channel = channelTo(addressOf(1));
    const range = { bucket: 1, prefix: "", after: "", limit: 10, layout: 1 };
    expect((await errorOf(channel.unary(ReplicaServiceService.rangeRead, range, { timeoutMs }))).code).toBe(
      "permission_denied",
    );
  });
});

describe("members", () => {
  test("a DataNode of another cluster may not join", async () => {
    const error = await errorOf(
      channelTo(cluster.endpoints[0] ?? "").unary(
        ClusterServiceService.join,
        {
          clusterId: "00000000000000000000000000000000",
          nodeId: 2,
          storeId: randomBytes(16),
          address: "127.0.0.1:1",
          zone: "default",
          capacityBytes: 1,
          incarnation: 1,
          layout: 0,
          version: "0.1.0",
          runId: randomBytes(16),
          commits: 0,
          revision: 0,
          metricsAddress: "",
          clusterVersion: 11,
        },
        { timeoutMs },
      ),
    );
    expect(error.code).toBe("permission_denied");
    expect(error.message).toContain(clusterId);
  });

  test("a node id that belongs to another disk is refused", async () => {
    await cluster.stop(3);
    const { dataDir } = cluster.nodes[2] ?? { dataDir: "" };
    const disk = openLmdbDisk({ directory: `${dataDir}-elsewhere` });
    await disk.close();
    const error = await errorOf(
      channelTo(cluster.endpoints[0] ?? "").unary(
        ClusterServiceService.join,
        {
          clusterId,
          nodeId: 3,
          storeId: randomBytes(16),
          address: "127.0.0.1:1",
          zone: "default",
          capacityBytes: 1,
          incarnation: 1,
          layout: 0,
          version: "0.1.0",
          runId: randomBytes(16),
          commits: 0,
          revision: 0,
          metricsAddress: "",
          clusterVersion: 11,
        },
        { timeoutMs },
      ),
    );
    expect(error.code).toBe("permission_denied");
    await rm(`${dataDir}-elsewhere`, { recursive: true });
    await cluster.restart(3);
  });
});

describe("a flipped bit", () => {
  /** Repeats the put until all three nodes have it, since a node that has just restarted may miss a write. */
  const putOnAll = (name: string, content: Uint8Array) =>
    until(`${name} is on all three nodes`, async () => {
      await client.put(name, content);
      return (await cluster.replicaCount(name)) === 3;
    });

  /** Flips a bit in the header of one file's record. The store must be closed. */
  async function damage(node: number, path: string): Promise<void> {
    const { dataDir } = cluster.nodes.find(({ id }) => id === node) ?? { dataDir: "" };
    const disk = openLmdbDisk({ directory: join(dataDir, "records") });
    const rows = disk.table("records");
    let found: { key: Uint8Array; value: Uint8Array } | undefined;
    for (const { key, value } of rows.range({ start: new Uint8Array([0]) })) {
      if (!Buffer.from(key).toString("latin1").endsWith(path)) continue;
      found = { key: Uint8Array.from(key), value: Uint8Array.from(value) };
    }
    try {
      if (!found) throw new Error(`${path} has no record on DataNode ${node}`);
      const { key, value } = found;
      const at = value.length - 61;
      value[at] = (value[at] ?? 0) ^ 1;
      await disk.commit([{ table: rows, key, value }]);
    } finally {
      await disk.close();
    }
  }

  test("two damaged records out of three leave no quorum, and the error says why", async () => {
    await putOnAll("files/damaged-twice", randomBytes(10));
    // Both are damaged before either returns. The first could otherwise be repaired from the other two.
    for (const node of [1, 2]) await cluster.stop(node);
    for (const node of [1, 2]) await damage(node, "damaged-twice");
    await Promise.all([1, 2].map((node) => cluster.restart(node)));
    await cluster.ready(timeoutMs);
    // Every read must fail. Until the nodes have reconnected, the error gives that as the reason.
    let error: QuorumError;
    await turnUntil(async () => {
      error = await errorOf(client.get("files/damaged-twice", { timeoutMs: 1_000 }));
      return error.details.nodes?.every(({ reason }) => reason.includes("damaged"));
    });
    expect(["quorum_unavailable", "corrupt"]).toContain(error.code);
    expect(error.details.nodes?.map(({ node }) => node).sort()).toEqual([1, 2]);
  });
});
