/** Tests clients that describe chunks falsely, or stop in the middle of one. */
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import {
  type Channel,
  bulkFragmentBytesMax,
  chunkBytesMax,
  fragmentBytesMax,
  QuorumError,
  silentLog,
} from "@quorumfs/core";
import { grpcNetwork } from "@quorumfs/rpc";
import { type Cluster, mebibyte, same, sample, startCluster } from "@quorumfs/test-support";
import { ChunkCaller } from "@quorumfs/test-support/chunk-caller";
import { chunkFiles } from "@quorumfs/test-support/disks";

const network = grpcNetwork({ log: silentLog });

let cluster: Cluster;
let client: QuorumFs;
let bucket: number;
const channels: Channel[] = [];

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
  client = await cluster.client();
  bucket = (await client.buckets.info("files")).id;
});

afterEach(async () => {
  for (const channel of channels.splice(0)) channel.close();
  // After every test, no draft may remain and other clients must still be served.
  await cluster.waitUntil("no draft is left", () => allHaveFooters().catch(() => false));
  const content = sample(300_000, 1);
  await client.put("files/unharmed", content, { timeoutMs: 60_000 });
  expect(same((await client.get("files/unharmed", { timeoutMs: 60_000 })).content, content)).toBe("same");
});

afterAll(() => cluster.close());

/** Throws if a file is deleted meanwhile. */
async function allHaveFooters(): Promise<boolean> {
  const paths = await Promise.all(cluster.nodes.map(({ dataDir }) => chunkFiles(dataDir)));
  for (const path of paths.flat()) if (!(await readFile(path)).includes("QFSCHUNK", -8)) return false;
  return true;
}

function openChannel(): Channel {
  const [{ address }] = cluster.nodes;
  const channel = network.connect({ address, purpose: "bulk", identity: new Map() });
  channels.push(channel);
  return channel;
}

const newCaller = (): ChunkCaller => new ChunkCaller({ channel: openChannel(), bucket, path: "hostile" });

describe.each([
  { transport: "gRPC", isBulk: false, eager: undefined },
  { transport: "a bulk connection", isBulk: true, eager: undefined },
  { transport: "a bulk connection, without waiting for proceed", isBulk: true, eager: true },
])("a chunk over $transport", ({ isBulk, eager }) => {
  const connect = async () => (isBulk ? newCaller().useBulkConnections() : newCaller());
  const messageBytesMax = isBulk ? bulkFragmentBytesMax : fragmentBytesMax;
  const content = sample(mebibyte + 5, 2);
  const halves = [content.subarray(0, 256 * 1024), content.subarray(256 * 1024)];
  const fragments = [
    halves[0],
    ...[0, 1, 2, 3].map((at) => halves[1]?.subarray(at * 200_000, (at + 1) * 200_000)),
  ].filter((fragment) => fragment !== undefined);

  test("is stored if valid, and reported as already held when sent again", async () => {
    const caller = await connect();
    const upload = randomBytes(16);
    const header = caller.header(upload, 0, content);
    expect(await caller.write({ ...header, eager }, fragments)).toBe("stored");
    expect(await (await connect()).write(header, [])).toBe("held");
    expect(await caller.sizes(upload, 2)).toEqual([content.length, 0]);
    expect(same(await caller.read(upload, 0), content)).toBe("same");
  });

  const faults = [
    ["its checksum is wrong", { crc32c: 1 }, fragments],
    ["a bit was flipped in transit", {}, [Buffer.from(fragments[0] ?? []).fill(0, 100, 101), ...fragments.slice(1)]],
    ["it is shorter than declared", { size: content.length + 1 }, fragments],
    ["it is longer than declared", { size: content.length - 1 }, fragments],
    ["it is far longer than declared", { size: 10 }, Array.from({ length: 64 }, () => Buffer.alloc(256 * 1024))],
    ["its declared size is 0", { size: 0 }, []],
    ["its declared size is huge", { size: chunkBytesMax + 1 }, fragments],
    ["its upload id is invalid", { upload: randomBytes(5) }, fragments],
    ["it has no owner", { owner: undefined }, fragments],
    ["its owner's path is invalid", { owner: { bucket: 1, path: "a\0b" } }, fragments],
    [
      "a message is larger than allowed",
      {},
      [content.subarray(0, messageBytesMax + 1), content.subarray(messageBytesMax + 1)],
    ],
  ] as const;
  // Every fault is tried over one transport, and over the others those that depend on how messages arrive.
  const triesAll = isBulk && !eager;
  const tried = faults.filter(([what]) => triesAll || /flipped|far longer|larger than allowed/.test(what));

  test.each(tried)("is refused and leaves nothing behind: %s", async (_what, change, sent) => {
    const caller = await connect();
    const upload = randomBytes(16);
    const answer = await caller.write({ ...caller.header(upload, 0, content), eager, ...change }, sent);
    expect(answer).toBeInstanceOf(QuorumError);
    // The server hangs up on a client that keeps sending, which may then miss the reason.
    expect(answer).toMatchObject({ code: expect.stringMatching(/^(invalid_argument|corrupt|unavailable)$/) });
    expect(await caller.sizes(upload, 1)).toEqual([0]);
  });

  test("is refused if a chunk of that name has different content, which stays unchanged", async () => {
    const caller = await connect();
    const upload = randomBytes(16);
    expect(await caller.write(caller.header(upload, 0, content), fragments)).toBe("stored");
    const other = sample(mebibyte, 3);
    const second = await connect();
    expect(await second.write({ ...caller.header(upload, 0, other), eager }, [other.subarray(0, 1000)])).toMatchObject({
      code: "invalid_argument",
    });
    expect(same(await caller.read(upload, 0), content)).toBe("same");
  });

  test("leaves nothing behind when several clients disconnect midway", async () => {
    for (let round = 0; round < 5; round += 1) {
      const caller = await connect();
      const writing = caller.begin(caller.header(randomBytes(16), 0, content));
      expect(writing.isBulk).toBe(isBulk);
      expect(await writing.next()).toBe("proceed");
      writing.send({ part: { $case: "data", value: fragments[0] ?? content } });
      caller.channel.close();
    }
  });

  test("is stored once when four clients send it concurrently", async () => {
    const upload = randomBytes(16);
    const callers = await Promise.all(Array.from({ length: 4 }, connect));
    const answers = await Promise.all(
      callers.map((caller) => caller.write({ ...caller.header(upload, 0, content), eager }, fragments)),
    );
    for (const answer of answers) expect(["stored", "held"]).toContain(answer);
    expect(same((await callers[0]?.read(upload, 0)) ?? Buffer.alloc(0), content)).toBe("same");
  });
});
